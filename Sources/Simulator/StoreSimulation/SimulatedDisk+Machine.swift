import Simulation

/// Faults of the process and the machine.
extension SimulatedDisk {
  /// In an order that is the same in every process.
  private var files: [(name: String, node: Inode)] {
    names.map { (name: $0.key, node: $0.value) }.sorted { $0.name < $1.name }
  }

  /// Whether all files were closed.
  var isLeft: Bool { descriptors.allSatisfy { $0 == nil } }

  /// The process is killed, or the power cut, between two calls.
  package func stop(_ kind: DiskFault.Kind) {
    injected = kind
    isDead = true
  }

  /// The process has ended, in whatever way; after a power cut the machine has started again.
  package func endProcess() {
    if injected == .powerCut { cutPower() }
    isDead = false
    failing = nil
    isFull = false
    injected = nil
    injectedCall = nil
    fault = nil
    descriptors = []
  }

  /// The power was lost: each name that was made or removed since the directory was synced is there or not.
  package func cutPower() {
    for name in Set(names.keys).union(syncedNames.keys).sorted() where names[name] !== syncedNames[name] {
      if random.chance(50) { names[name] = syncedNames[name] }
    }
    for (_, node) in files { node.content.cutPower(&random) }
    syncedNames = names
  }

  /// Evicts pages, as under memory pressure.
  func evict() {
    for (_, node) in files { node.content.evict(&random) }
  }

  /// The files and their bytes, as a program reads them. Setting it makes them durable.
  package var image: [String: [UInt8]] {
    get { names.mapValues { $0.content.written } }
    set {
      names = [:]
      for (name, bytes) in newValue {
        let node = Inode(name)
        node.content = FileContent(bytes)
        names[name] = node
      }
      syncedNames = names
    }
  }
}
