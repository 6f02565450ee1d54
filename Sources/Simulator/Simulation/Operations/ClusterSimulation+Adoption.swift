import Cluster
import Timing

// MARK: The data of a lost cluster with one machine

extension ClusterSimulation {
  /// Puts the stack `lost`'s data on the first data machine, unless a recovery has begun without it. The volume `index`
  /// is an outdated copy, which needs its restore.
  mutating func leaveSoleCopies() {
    guard volumes.isActive, !backups.stanzas.has(ExampleStack.lost),
      let index = machines.firstIndex(where: \.node.runsDatabases)
    else { return }
    let stack = ExampleStack.lostStack(zones: dataZones)
    var copies = SoleCopies(
      cluster: ExampleStack.lost, node: machines[index].name, databases: [], volumes: [])
    for name in stack.databases.map(\.name) {
      var data = DatabaseModel()
      data.identifier = 1
      data.epoch = 7
      machines[index].databases[name] = data
      let end = observation(of: name, on: index).position
      copies.databases.append(.init(name: name, systemIdentifier: 1, epoch: data.epoch, reaching: end))
    }
    for volume in stack.volumes ?? [] {
      let content = volumes.newContent()
      let isOutdated = volume.name == "index"
      volumes.hosts[index].directories[volume.source] = .init(content: content, mark: isOutdated ? 1 : 2)
      volumes[volume.source].newest = isOutdated ? [] : [content]
      copies.volumes.append(.init(name: "\(stack.name)/\(volume.name)", epoch: 2))
    }
    desk.soleCopies = copies
  }

  /// No node overwrites data that a recovery has not adopted. The operator moves it away, as the status says.
  mutating func moveAbandonedCopiesAway() {
    guard let copies = desk.soleCopies, let index = machine(named: copies.node) else { return }
    let inTheWay = reportedProblems.filter { $0.code == .databaseDirectoryInUse }.compactMap(\.subject)
    for copy in copies.databases where inTheWay.contains(copy.name) {
      machines[index].databases[copy.name]?.revert(to: DatabaseModel())
      fences[copy.name]?[index] = nil
      // The operator waits for the restore and its secondary.
      run(within: .seconds(30)) { $0.meets(.onePrimary) }
    }
  }

  /// Whether a database or a volume of the stack `lost` goes on with the data that was left for it.
  func isAdopted(_ name: String, in state: State) -> Bool {
    guard desk.soleCopies != nil else { return false }
    return state.databases[name].map { $0.systemIdentifier == 1 && $0.backups.adoptedAt > 0 }
      ?? !volumes.holders(of: name).isEmpty
  }
}
