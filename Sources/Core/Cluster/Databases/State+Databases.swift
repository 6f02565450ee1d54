import Raft

extension State {
  func refusal(of specification: DatabaseSpecification, of stack: String) -> String? {
    let name = specification.name
    guard isValidName(name) else { return "\(name) is not a valid name for a database" }
    guard (1...2).contains(specification.zones.count),
      Set(specification.zones).count == specification.zones.count
    else { return "database \(name) needs one or two different zones" }
    guard (1...65_535).contains(specification.port) else {
      return "database \(name): port \(specification.port) is not from 1 to 65535"
    }
    if let diagnostic = specification.diagnostic { return "database \(name): \(diagnostic)" }
    if let known = databases[name] {
      guard known.stack == stack else { return "database \(name) belongs to stack \(known.stack)" }
      guard known.specification.port == specification.port, known.specification.owner == specification.owner
      else { return "database \(name): its port and owner cannot be changed" }
      if featureLevel < .verifiedEffects,
        let diagnostic = specification.diagnostic(asSuccessorOf: known.specification)
      {
        return "database \(name): \(diagnostic)"
      }
    }
    let holder = databases.values.first {
      $0.specification.name != name && $0.specification.port == specification.port
    }
    if let holder {
      return "port \(specification.port) of database \(name) is used by \(holder.specification.name)"
    }
    if Self.managerPorts.contains(specification.port) {
      return "port \(specification.port) of database \(name) is used by the managers"
    }
    return publisher(ofPort: specification.port, besides: stack).map {
      "port \(specification.port) of database \(name) is published by \($0)"
    }
  }

  /// The managers' default ports: operator API, peers and zone endpoint.
  static let managerPorts = [7443, 7444, 7480]

  /// Each database of a stack has a name and a port of its own.
  func databaseConflict(in stack: Stack) -> String? {
    for (place, first) in stack.databases.enumerated() {
      for second in stack.databases.dropFirst(place + 1) {
        if first.name == second.name { return "database \(first.name) appears twice in stack \(stack.name)" }
        if first.port == second.port {
          return "port \(second.port) of database \(second.name) is used by \(first.name)"
        }
      }
    }
    return nil
  }

  /// Starts a planned switchover to the secondary.
  mutating func promote(_ name: String) -> Outcome {
    guard let database = databases[name] else { return .refused(reason: "there is no database \(name)") }
    if let reason = database.refusalWhilePaused { return .refused(reason: "database \(name): \(reason)") }
    guard case .sync(let primary, let secondary) = database.mode else {
      return .refused(
        reason: "database \(name) is \(database.mode.summary): its secondary does not hold every commit")
    }
    return take(
      DatabaseStep(
        database: name, expectedEpoch: database.epoch, mode: .switching(from: primary, to: secondary)))
  }

  /// Makes a node's copy the primary even if it lacks commits, provided that all complete copies are lost or
  /// have failed. If one of them returns, its server is stopped and its data is preserved in full before it
  /// follows.
  mutating func takeOver(_ name: String, on node: String) -> Outcome {
    guard var database = databases[name] else { return .refused(reason: "there is no database \(name)") }
    if let reason = database.refusalWhilePaused { return .refused(reason: "database \(name): \(reason)") }
    guard database.members.first != node, database.systemIdentifier != nil else {
      return .refused(reason: "database \(name) is \(database.mode.summary)")
    }
    let reachableCopy = database.completeCopies.first { $0 != node && nodes[$0]?.health == .ready }
    if let reachableCopy, !database.hasFailed {
      return .refused(reason: "node \(reachableCopy) is reachable and holds every commit of database \(name)")
    }
    guard nodes[node]?.description.runsDatabases == true else {
      return .refused(reason: "node \(node) runs no databases")
    }
    database.epoch += 1
    let staysInDoubt = featureLevel >= .namesCompleteCopies && database.isInDoubt
    let abandoned = database.completeCopies.contains(node) ? [] : database.completeCopies
    database.lacksCommits = !abandoned.isEmpty
    if staysInDoubt {
      database.lacksCommits = true
    } else if featureLevel >= .namesCompleteCopies {
      database.formerCopies.removeAll { $0 == node || abandoned.contains($0) }
      database.formerCopies += abandoned
      database.lacksCommits = !database.formerCopies.isEmpty
    }
    database.mode = .solo(primary: node)
    databases[name] = database
    return .accepted
  }

  /// Applies one transition of the database's state machine, if the current mode allows it.
  mutating func take(_ step: DatabaseStep) -> Outcome {
    guard var database = databases[step.database] else {
      return .refused(reason: "there is no database \(step.database)")
    }
    guard database.epoch == step.expectedEpoch else {
      return .refused(
        reason: "database \(step.database) is at epoch \(database.epoch), not \(step.expectedEpoch)")
    }
    let isAllowed =
      step.reason == .promotionAbandoned
      ? database.mayAbandonPromotion(for: step.mode) : database.mode.maySucceed(to: step.mode)
    guard isAllowed else {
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
    if case .syncing = step.mode { database.incarnation = database.epoch }
    // An abandoned switchover does not prove that the secondary has caught up.
    if case .sync(_, let secondary) = step.mode, database.primary != nil {
      database.formerCopies.removeAll { $0 == secondary }
      database.lacksCommits = !database.formerCopies.isEmpty
    }
    database.mode = step.mode
    database.systemIdentifier = step.systemIdentifier ?? database.systemIdentifier
    databases[step.database] = database
    return .accepted
  }
}

extension Database {
  /// A promotion is abandoned in two steps. The first only raises the epoch, under which the new primary stops. The
  /// second returns to the old primary, once the new one has reported that it never left recovery.
  fileprivate func mayAbandonPromotion(for next: Mode) -> Bool {
    guard case .promoting(_, let from) = mode else { return false }
    return next == (isAbandoningPromotion ? .solo(primary: from) : mode)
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
    default: false
    }
  }

  /// For messages. The history stores this text.
  public var summary: String {
    switch self {
    case .waiting: "waiting for a node"
    case .initializing(let primary): "being made on \(primary)"
    case .solo(let primary): "alone on \(primary)"
    case .syncing(let primary, let secondary): "on \(primary), \(secondary) catching up"
    case .sync(let primary, let secondary): "on \(primary), replicated to \(secondary)"
    case .switching(let from, let to): "switching from \(from) to \(to)"
    case .stopped(let from, let to, _): "switching from \(from), stopped, to \(to)"
    case .promoting(let primary, _): "being promoted on \(primary)"
    }
  }
}
