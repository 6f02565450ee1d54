import Cluster
import Raft

extension Controllers {
  /// Why the secondary of a database in `sync` should take over; nil while the primary serves or may soon.
  mutating func failure(
    of primary: String, _ copies: DatabaseCopies, _ secondary: String, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> DatabaseTransition.Reason? {
    let (database, name) = (copies.database, copies.name)
    let follower = input.database(name, on: secondary)
    let silence = input.silenceAsLeader(of: primary)
    let isSilent = silence >= settings.databaseFailoverAfter
    // The secondary's probe fails at the first delay, and the server gets the same time as its manager.
    let isUnreached =
      follower?.reachesPrimary != true
      && timers.hasHeld(.primaryUnreached(database: name), for: settings.suspicionLasts, &pass)
    // Only the manager is away, as in an upgrade.
    if isSilent, !isUnreached {
      if input.state.nodes[primary]?.isRemovedManager == true { return .primaryManagerLost }
      guard silence < settings.databaseManagerGrace else { return .primaryManagerLost }
      guard follower?.reachesPrimary == true else { return nil }
      pass.note(
        .databaseManagerAway,
        "database \(name): the manager on \(primary) is away; its server still streams to \(secondary)",
        subject: name, node: primary)
      return nil
    }
    if isSilent { return .primaryLost }
    pass.wait(
      until: input.now
        + Duration(nanoseconds: settings.databaseFailoverAfter.nanoseconds - silence.nanoseconds))
    if copies.lack(of: primary) != nil { return .primaryBehind }
    // It is stopped only until its secondary reports, or it may go on alone.
    if copies.awaitsComparison(primary) { return nil }

    // A promotion cannot be taken back, and freeing space on the primary would no longer help.
    guard follower?.health != .diskFull, follower?.health != .damaged else { return nil }
    let seen = input.database(name, on: primary)
    let reason: DatabaseTransition.Reason
    switch (seen?.health, seen?.server) {
    case (.hung?, _): return .primaryHung
    case (.diskFull?, _): reason = .primaryDiskFull
    case (.damaged?, _):
      reason = input.state.featureLevel >= .reportsDamagedCopies ? .primaryDamaged : .primaryDown
    case (_, .primary?): return nil
    case (.overloaded?, _): return nil
    default: reason = .primaryDown
    }
    let isRestarting = database.request?.kind == .restart && database.request?.nodes.first == primary
    let patience = isRestarting ? settings.switchoverWithin : settings.databaseRestartWithin
    return timers.hasHeld(.primaryDown(database: name), for: patience, &pass) ? reason : nil
  }

  /// The reason that the history records for a step.
  mutating func reason(
    for next: Database.Mode, of copies: DatabaseCopies, _ input: ControllerInput, _ pass: inout ControllerPass
  ) -> DatabaseTransition.Reason? {
    switch (copies.database.mode, next) {
    case (.sync(let primary, let secondary), .promoting):
      failure(of: primary, copies, secondary, input, &pass) ?? input.reason(toPrefer: secondary, to: primary)
    case (.sync(_, let secondary), .solo)
    where input.state.featureLevel >= .reportsDamagedCopies && copies[secondary]?.health == .damaged:
      .secondaryDamaged
    case (_, .abandoning): .promotionAbandoned
    case (.abandoning(_, let from), .solo(let primary)) where primary == from: .promotionAbandoned
    case (.sync(_, let secondary), .solo), (.syncing(_, let secondary), .solo):
      input.reason(toLeave: secondary, copies.database) ?? .secondaryLost
    case (.sync(let primary, _), .switching):
      input.reason(toLeave: primary, copies.database) ?? .outsideUnreachable
    case (.switching(let from, _), .promoting):
      input.silence(of: from) < settings.nodeLostAfter && !input.awaitsHolds(copies.name, on: from)
        ? .slowShutdown : .primaryLost
    case (.switching, .sync), (.stopped, .solo): .switchoverAbandoned
    default: nil
    }
  }
}

extension ControllerInput {
  /// Nil unless an operator has asked the database to leave the node.
  fileprivate func reason(toLeave name: String, _ database: Database) -> DatabaseTransition.Reason? {
    guard let node = state.nodes[name] else { return nil }
    if state.featureLevel >= .relocatesDatabases, !database.belongs(on: node) {
      return node.isRemovedManager == true ? .nodeRemoved : .zonesChanged
    }
    return node.availability == .drained ? .drained : nil
  }

  /// The reason for replacing a healthy primary.
  fileprivate func reason(toPrefer secondary: String, to primary: String) -> DatabaseTransition.Reason? {
    if onlyOutsideReaches(secondary, not: primary) { return .outsideUnreachable }
    return state.featureLevel >= .gathersSites ? .zonesCut : nil
  }

  /// Whether, by its last report, a node delays the planned stop of its server.
  func awaitsHolds(_ database: String, on node: String) -> Bool {
    reports[node]?.holds.stops.contains { $0.id.database == database && $0.phase != .stopping } == true
  }
}
