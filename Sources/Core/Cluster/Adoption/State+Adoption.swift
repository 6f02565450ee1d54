import Raft

extension State {
  mutating func change(_ change: AdoptionChange, time: Int64) -> Outcome {
    switch change {
    case .expect(let copies):
      let before = (databases, volumes)
      for copy in copies.databases {
        databases.update(copy.name) {
          if $0.isUnopened, $0.expected != .present { $0.expected = .exported(copy) }
        }
      }
      storage.expect(copies)
      return before == (databases, volumes) ? .unchanged : .accepted
    case .vouch(let name): return databases.vouch(for: name, among: nodes)
    case .database(let found, let epoch):
      return databases.adopt(found, in: epoch, at: appliedIndex, time: time)
    case .volume(let name, let isFound): return storage.endSearch(for: name, isFound: isFound, time: time)
    }
  }
}

extension Database {
  /// Whether it has had no data in this log, and no restored data is on its way.
  fileprivate var isUnopened: Bool { systemIdentifier == nil && backups.seed == nil }
}

extension NodeMap {
  /// Whether no other node can have a copy of a database.
  public var hasOneDatabaseHost: Bool { values.count(where: \.description.runsDatabases) == 1 }
}

extension DatabaseMap {
  fileprivate mutating func vouch(for name: String, among nodes: NodeMap) -> Outcome {
    guard let database = self[name] else {
      return .refused(reason: "there is no database \(name.prefix(63)); deploy its stack first")
    }
    guard database.isUnopened else {
      return database.backups.adoptedAt > 0
        ? .unchanged
        : .refused(reason: "database \(name) has data of its own; it is \(database.mode.summary)")
    }
    guard nodes.hasOneDatabaseHost else {
      return .refused(
        reason:
          "database \(name): with several data nodes nothing proves which copy is complete; restore a backup")
    }
    update(name) { $0.expected = .present }
    return database.expected == .present ? .unchanged : .accepted
  }

  fileprivate mutating func adopt(
    _ found: SoleCopies.DatabaseCopy, in epoch: UInt64, at index: Index, time: Int64
  )
    -> Outcome
  {
    guard var database = self[found.name], database.epoch == epoch, database.expected != nil,
      case .initializing(let node) = database.mode, found.epoch < 1 << 62
    else { return .refused(reason: "database \(found.name) has moved on") }
    // The node refuses steps below the epoch that it has seen.
    database.epoch = Swift.max(epoch, found.epoch) + 1
    database.mode = .solo(primary: node)
    database.systemIdentifier = found.systemIdentifier
    database.expected = nil
    database.lineage.begin(at: database.epoch)
    database.backups.adoptedAt = index
    if database.specification.backup != nil { database.backups.becomeGuest(found.name, on: node, time: time) }
    self[found.name] = database
    return .accepted
  }
}

extension Storage {
  fileprivate mutating func expect(_ copies: SoleCopies) {
    // A worker is not told of a volume that it does not have.
    let hosts = nodes.values.filter { $0.description.runsContainers && $0.description.isManager }.map(\.name)
    guard let node = hosts.first(where: { $0 == copies.node || hosts.count == 1 }) else { return }
    for copy in copies.volumes {
      guard let volume = volumes[copy.name], isUnopened(volume) else { continue }
      let key = VolumeProof.key(of: volume.specification.source, on: copies.node, in: copies.cluster)
      let isSameNode = (copies.cluster, copies.node) == (log.cluster, node)
      volumes.update(copy.name) {
        $0.expected = ExpectedVolume(
          node: node, key: key, oldest: copy.epoch, isSameNode: isSameNode,
          backupMilliseconds: copy.backupMilliseconds)
      }
    }
  }

  fileprivate mutating func endSearch(for name: String, isFound: Bool, time: Int64) -> Outcome {
    guard var volume = volumes[name], let node = volume.expected?.node else { return .unchanged }
    volume.expected = nil
    if isFound, isUnopened(volume), nodes.has(node) {
      volume.awaitsRestore = false
      volume.backups.adoptedAt = log.index
      volume.backups.becomeGuest(name, on: node, time: time)
      relocate(restored: volume.specification.source, from: nodes(losing: volume, to: node), to: node)
    }
    volumes[name] = volume
    return .accepted
  }

  /// Whether it has had no data in this log, and no restored data is on its way.
  private func isUnopened(_ volume: VolumeState) -> Bool {
    volume.awaitsRestore && volume.backups.run?.request.isInPlace != true
      && !wasWritten(volume.specification.source)
  }
}

extension Backups {
  /// Adopted data gives no right to its repository: a staging system that was cloned from the machine has it too.
  fileprivate mutating func becomeGuest(_ name: String, on node: String, time: Int64) {
    isGuest = true
    suspend(
      "its data was adopted. To resume its backups, run `tercet backup create \(name)`", on: node, time: time)
  }
}

extension State {
  /// The names under which a key from the authority's directory is not an admin's. A new log under the same authority
  /// would not know that. Empty if the cluster has several managers, whose logs repair each other.
  public var restrictedOperators: [String] {
    guard nodes.values.count(where: { $0.description.isManager && $0.isRemovedManager != true }) == 1 else {
      return []
    }
    return access.operators.filter { $0.1.wasRevoked || $0.1.grant != .admin }.map(\.0)
  }
}
