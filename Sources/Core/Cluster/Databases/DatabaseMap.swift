extension DatabaseMap {
  public func using(_ id: SecretID) -> [String] {
    filter { $0.1.specification.secretSettings.contains { $0.id == id } }.map(\.0)
  }

  func refusal(
    of specification: DatabaseSpecification, of stack: String, beside services: ServiceMap,
    at level: FeatureLevel
  ) -> String? {
    let name = specification.name
    guard isValidName(name) else { return "\(name) is not a valid name for a database" }
    guard (1...2).contains(specification.zones.count),
      Set(specification.zones).count == specification.zones.count
    else { return "database \(name) needs one or two different zones" }
    guard (1...65_535).contains(specification.port) else {
      return "database \(name): port \(specification.port) is not from 1 to 65535"
    }
    if let diagnostic = specification.diagnostic { return "database \(name): \(diagnostic)" }
    if let known = self[name] {
      guard known.stack == stack else { return "database \(name) belongs to stack \(known.stack)" }
      guard known.specification.port == specification.port, known.specification.owner == specification.owner
      else { return "database \(name): its port and owner cannot be changed" }
      if known.specification.locale != specification.locale,
        known.systemIdentifier != nil || known.backups.seed != nil
      {
        return
          "database \(name): its locale stays \(known.specification.locale ?? "C.UTF-8"); for another, dump "
          + "it, run `tercet db remove \(name)`, deploy it again and import the dump"
      }
      if let reason = known.releasedRefusal(of: specification, at: level) { return reason }
    }
    let holder = values.first {
      $0.specification.name != name && $0.specification.port == specification.port
    }
    if let holder {
      return "port \(specification.port) of database \(name) is used by \(holder.specification.name)"
    }
    if PublishedPorts.ofManagers.contains(specification.port) {
      return "port \(specification.port) of database \(name) is used by the managers"
    }
    return services.publisher(ofPort: specification.port, besides: stack).map {
      "port \(specification.port) of database \(name) is published by \($0)"
    }
  }

  /// Puts a specification in force, except for changed parameters, which wait for Postgres to validate them.
  mutating func deploy(
    _ specification: DatabaseSpecification, of stack: String, firstEpoch epoch: UInt64, in log: LogContext
  ) {
    let name = specification.name
    let known = self[name]
    var database = known ?? Database(specification: specification, stack: stack, epoch: epoch, mode: .waiting)
    let inForce = known?.specification.parameters ?? []
    let desired = specification.parameters
    database.specification = specification.settlingClients(after: known?.specification)
    database.specification.fileStores = known?.specification.fileStores
    if log.level < .validatesParameters || desired == inForce || desired.isEmpty {
      database.parameterChange = nil
    } else {
      database.specification.parameters = inForce
      // Rejected parameters are validated again: a missing library may have been installed.
      if database.parameterChange?.parameters != desired || database.parameterChange?.rejection != nil {
        database.parameterChange = ParameterChange(id: log.index, parameters: desired)
      }
    }
    self[name] = database
  }

  /// Starts a planned switchover to the secondary.
  mutating func promote(_ name: String, at level: FeatureLevel) -> Outcome {
    guard let database = self[name] else { return .refused(reason: "there is no database \(name)") }
    if let reason = database.refusalWhilePaused { return .refused(reason: "database \(name): \(reason)") }
    guard case .sync(let primary, let secondary) = database.mode else {
      return .refused(
        reason: "database \(name) is \(database.mode.summary): its secondary does not hold every commit")
    }
    return take(
      DatabaseStep(
        database: name, expectedEpoch: database.epoch, mode: .switching(from: primary, to: secondary)),
      at: level)
  }

  /// Makes a node's copy the primary even if it lacks commits, provided that all complete copies are lost or
  /// have failed. If one of them returns, its server is stopped and its data is preserved in full before it
  /// follows.
  mutating func takeOver(_ name: String, on node: String, among nodes: NodeMap, at level: FeatureLevel)
    -> Outcome
  {
    guard var database = self[name] else { return .refused(reason: "there is no database \(name)") }
    if let reason = database.refusalWhilePaused { return .refused(reason: "database \(name): \(reason)") }
    // The primary's own copy may be the one that lacks commits.
    guard database.members.first != node || level >= .recordsCommitPositions && database.condition != .normal,
      database.systemIdentifier != nil
    else { return .refused(reason: "database \(name) is \(database.mode.summary)") }
    let reachableCopy = database.completeCopies.first { $0 != node && nodes[$0]?.health == .ready }
    if let reachableCopy, database.condition == .normal {
      return .refused(reason: "node \(reachableCopy) is reachable and holds every commit of database \(name)")
    }
    guard nodes[node]?.description.runsDatabases == true else {
      return .refused(reason: "node \(node) runs no databases")
    }
    // The mode does not show which copies are complete once one has been reverted.
    let abandoned = possibleCopies(of: database).filter { $0 != node && nodes.has($0) }
    // The other copy may have seen epochs that this log has lost, and would refuse its steps.
    if case .conflict = database.condition { database.epoch += 1_000 } else { database.epoch += 1 }
    if level >= .recordsCommitPositions {
      if database.isInDoubt { database.lineage.completeness = .complete }
      database.lineage.giveUp(abandoned, for: node)
      database.lineage.begin(at: database.epoch)
    } else {
      database.recordReleasedTakeover(on: node, at: level)
    }
    database.mode = .solo(primary: node)
    self[name] = database
    return .accepted
  }

  /// The members, and the nodes that were members last.
  private func possibleCopies(of database: Database) -> [String] {
    var copies = database.members
    if copies.count < 2, let pair = database.transitions.last(where: { $0.mode.members.count == 2 }) {
      copies += pair.mode.members
    }
    if case .conflict(let node) = database.condition { copies.append(node) }
    if let uncompared = database.lineage.uncompared { copies.append(uncompared.node) }
    return Set(copies).sorted()
  }

  /// Applies one transition of the database's state machine, if the current mode allows it.
  mutating func take(_ step: DatabaseStep, at level: FeatureLevel) -> Outcome {
    guard var database = self[step.database] else {
      return .refused(reason: "there is no database \(step.database)")
    }
    guard database.epoch == step.expectedEpoch else {
      return .refused(
        reason: "database \(step.database) is at epoch \(database.epoch), not \(step.expectedEpoch)")
    }
    // The reason tells a stored `abandoning` from `promoting`.
    let abandons = database.mode.isPromotion && step.mode != .solo(primary: database.members[0])
    guard database.mode.maySucceed(to: step.mode), abandons == (step.reason == .promotionAbandoned) else {
      return .refused(
        reason: "database \(step.database) cannot go from \(database.mode.summary) to \(step.mode.summary)")
    }
    // The leader may have decided before the pause was applied.
    if database.isPaused, step.mode.primary != database.primary {
      return .refused(reason: "database \(step.database) is paused")
    }
    if let known = database.systemIdentifier, let claimed = step.systemIdentifier, known != claimed {
      return .refused(reason: "database \(step.database) has another system identifier")
    }
    database.epoch += 1
    // The jump that `compensateLostEntries` has put off.
    if case .initializing = database.mode, database.isInDoubt { database.epoch += 1_000 }
    if case .initializing = database.mode { database.expected = nil }
    if case .syncing = step.mode { database.incarnation = database.epoch }
    if level >= .recordsCommitPositions { database.recordHistory(of: step) }
    // An abandoned switchover does not prove that the secondary has caught up.
    if case .sync(_, let secondary) = step.mode, database.primary != nil {
      database.lineage.completeness = .init(
        lackingCommitsOf: database.lineage.formerCopies.filter { $0 != secondary })
    }
    database.mode = step.mode
    database.systemIdentifier = step.systemIdentifier ?? database.systemIdentifier
    self[step.database] = database
    return .accepted
  }
}

extension Stack {
  /// Each database of a stack has a name and a port of its own.
  var databaseConflict: String? {
    for (place, first) in databases.enumerated() {
      for second in databases.dropFirst(place + 1) {
        if first.name == second.name { return "database \(first.name) appears twice in stack \(name)" }
        if first.port == second.port {
          return "port \(second.port) of database \(second.name) is used by \(first.name)"
        }
      }
    }
    return nil
  }
}

extension Database {
  /// Call in the step's epoch, before its mode is set.
  fileprivate mutating func recordHistory(of step: DatabaseStep) {
    if case .initializing = mode { lineage.begin(at: epoch) }
    lineage.acknowledge(step.acknowledged)
    if let known = lineage.uncompared, step.mode.members.contains(known.node) { lineage.uncompared = nil }
    switch (step.mode, step.uncompared) {
    case (.solo, let uncompared?): lineage.uncompared = uncompared
    case (.syncing(let primary, _), let uncompared?):
      lineage.giveUp([uncompared.node], for: primary)
      lineage.since = epoch
    default: break
    }
  }
}

extension Database.Mode {
  /// The allowed transitions. Every manager enforces the safety rule here: a secondary becomes the primary
  /// only if it holds every acknowledged commit. That holds in `sync`, where each commit waited for it, and
  /// in `stopped`, where it has received all of the old primary's WAL.
  func maySucceed(to next: Database.Mode) -> Bool {
    switch (self, next) {
    case (.waiting, .initializing): true
    // No other node may initialize meanwhile: this one may be partitioned, and may already have accepted
    // commits.
    case (.initializing(let node), .solo(let primary)): node == primary
    case (.solo(let before), .syncing(let primary, let secondary)): before == primary && primary != secondary
    case (.syncing(let before, _), .solo(let primary)): before == primary
    case (.syncing(let before, let follower), .sync(let primary, let secondary)):
      before == primary && follower == secondary
    case (.sync(let before, _), .solo(let primary)): before == primary
    // Confirms a mode that a recovery left in doubt.
    case (.sync, .sync): self == next
    case (.sync(let primary, let secondary), .switching(let from, let to)): primary == from && secondary == to
    case (.sync(let before, let secondary), .promoting(let primary, let from)):
      secondary == primary && before == from
    case (.switching(let from, let to), .stopped(let stopped, let next, _)): from == stopped && to == next
    // Abandoned before the stop was recorded: the old primary continues with the same secondary.
    case (.switching(let from, let to), .sync(let primary, let secondary)): from == primary && to == secondary
    case (.switching(let before, let to), .promoting(let primary, let from)): before == from && to == primary
    case (.stopped(let before, let to, _), .promoting(let primary, let from)): before == from && to == primary
    case (.stopped(let before, _, _), .solo(let primary)): before == primary
    case (.promoting(let before, _), .solo(let primary)): before == primary
    case (.promoting(let before, let old), .abandoning(let primary, let from)):
      before == primary && old == from
    // Back to the old primary, once the new one has reported that it never left recovery.
    case (.abandoning(let before, let from), .solo(let primary)): primary == before || primary == from
    default: false
    }
  }

  /// A summary for messages. The history stores this text.
  public var summary: String {
    switch self {
    case .waiting: "waiting for a node"
    case .initializing(let primary): "being made on \(primary)"
    case .solo(let primary): "alone on \(primary)"
    case .syncing(let primary, let secondary): "on \(primary), \(secondary) catching up"
    case .sync(let primary, let secondary): "on \(primary), replicated to \(secondary)"
    case .switching(let from, let to): "switching from \(from) to \(to)"
    case .stopped(let from, let to, _): "switching from \(from), stopped, to \(to)"
    case .promoting(let primary, _), .abandoning(let primary, _): "being promoted on \(primary)"
    }
  }
}
