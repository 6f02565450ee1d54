import Cluster
import Timing

// The modes `waiting` and `initializing`: a new database gets its first server.

extension DatabaseDecision {
  mutating func whileWaiting() -> Ruling {
    // Restored data starts on the node that has it.
    if let node = database.backups.seed?.node { return initialize(on: node) }
    guard database.parameterChange == nil else { return .wait }
    let zones = database.specification.zones
    if let node = zones.lazy.compactMap(input.state.nodes.databaseHost).first { return initialize(on: node) }
    note(.databaseUnplaceable, ": no node of zone \(zones[0]) runs databases")
    return .wait
  }

  private func initialize(on node: String) -> Ruling {
    hasFreeDirectory(node) ? .step(to: .initializing(primary: node)) : .wait
  }

  /// Whether the node no longer has the data of a removed database of this name. A node whose driver has not reported
  /// may still have it, and gets no server.
  func hasFreeDirectory(_ node: String) -> Bool {
    guard let seen = lastSeen(on: node) else { return false }
    guard let removed = input.state.removedDatabases[name] else { return true }
    return !removed.isPresent(in: seen)
  }

  /// No other node takes over from a silent one, because clients may have written there already.
  mutating func whileInitializing(on primary: String) -> Ruling {
    if hasStarted(on: primary) { return .step(to: .solo(primary: primary)) }
    if isLost(primary) {
      note(
        .databasePrimaryLost, on: primary,
        " was being created on \(primary), which is lost; waiting for that node, because clients may have written there"
      )
    } else {
      noteForeignData(on: primary)
    }
    return .wait
  }

  private func hasStarted(on primary: String) -> Bool {
    guard let seen = copies[primary] else { return false }
    // A server of an earlier cluster may still run there, under another epoch.
    if seen.primary != nil, seen.epoch == database.epoch { return true }
    // A recovery has lost the entries under which this data began to serve.
    return database.isInDoubt && seen.contents != nil && seen.epoch > database.epoch
  }

  mutating func noteForeignData(on node: String) {
    guard let seen = copies[node], seen.contents != nil, seen.epoch != database.epoch else { return }
    let doubt = database.expected?.doubt(about: seen).map { " (\($0))" } ?? ""
    let mayAdopt = input.state.nodes.hasOneDatabaseHost && ExpectedDatabase.present.doubt(about: seen) == nil
    let adoption = mayAdopt ? "go on with that by `tercet db adopt \(name)`, or " : ""
    note(
      .databaseDirectoryInUse, on: node,
      ": its directory on \(node) holds other data\(doubt); \(adoption)stop its server and move it away")
  }

  /// Returns whether a database that is being created takes up the data that its node has, as a recovery or an operator
  /// has asked. That needs the node's report.
  mutating func decideAdoption() -> Bool {
    guard let expected = database.expected, case .initializing(let node) = database.mode,
      let seen = copies[node]
    else { return false }
    // Data of the present epoch is the new, empty database.
    guard seen.epoch != database.epoch, let identifier = seen.systemIdentifier,
      expected.doubt(about: seen) == nil
    else { return false }
    let found = SoleCopies.DatabaseCopy(
      name: name, systemIdentifier: identifier, epoch: seen.epoch, reaching: seen.position)
    pass.propose(.adoption(.database(found, epoch: database.epoch)))
    return true
  }
}
