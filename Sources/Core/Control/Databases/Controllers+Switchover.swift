import Cluster
import Raft

extension Controllers {
  /// How long a switchover that has begun waits for the secondary's replay. It leaves time to drain and to stop.
  private static let replayWithin = Duration.seconds(10)

  mutating func afterSwitching(
    _ copies: DatabaseCopies, _ from: String, _ to: String, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> Database.Mode? {
    let name = copies.name
    let (back, forward) = (
      Database.Mode.sync(primary: from, secondary: to), Database.Mode.promoting(primary: to, from: from)
    )
    // The secondary cannot take over, so stopping the primary would leave the database without one.
    if copies.isFollowed(from, by: to) == false { return back }
    // The primary's node sees the same report, and has not stopped its server.
    if copies[to]?.allowsSwitchover == false, copies[from]?.primary != nil { return back }
    // It has not stopped for a lagging one either: see `ReplayWait`.
    if copies[to]?.follower?.lags == true, copies[from]?.primary != nil,
      timers.hasHeld(.switching(database: name), for: Self.replayWithin, &pass)
    {
      return back
    }
    // The rules of `sync` restart a failed primary first, which is quicker than a promotion that has WAL to replay.
    if copies.needsFailoverRules(primary: from, secondary: to) { return back }
    // A primary that waits for its clients' requests is replaced as quickly as in `sync`.
    let isLost =
      input.silence(of: from) >= settings.nodeLostAfter
      || input.awaitsHolds(name, on: from) && failure(of: from, copies, to, input, &pass) == .primaryLost
    if isLost, hasDoubts(copies, from, to, &pass) { return nil }
    if isLost, awaitsMediator(copies.database, toReach: from, input, &pass) { return nil }
    // Until the primary stopped, every commit waited for the secondary, which therefore has them all.
    if isLost, canTakeOver(copies, on: to, input, &pass) { return forward }
    if input.awaitsHolds(name, on: from), input.silence(of: to) >= settings.nodeLostAfter, !isLost {
      return back
    }
    if let seen = input.database(name, on: from), seen.server == .stopped || seen.isStopping {
      // After its shutdown checkpoint a server writes nothing more, however long its archiver runs on.
      if let position = seen.contents?.shutdown { return .stopped(from: from, to: to, at: position) }
      let isSlow = timers.hasHeld(
        .shuttingDown(database: name), for: settings.shutdownCheckpointWithin, &pass)
      if isSlow, !copies.database.isInDoubt, canTakeOver(copies, on: to, input, &pass) { return forward }
      // It has crashed, and nothing takes its place.
      if seen.server == .stopped, !isLost,
        timers.hasHeld(.shuttingDown(database: name), for: settings.databaseRestartWithin, &pass)
      {
        return back
      }
    }
    return timers.hasHeld(.switching(database: name), for: settings.switchoverWithin, &pass) ? back : nil
  }

  mutating func afterStopped(
    _ copies: DatabaseCopies, _ from: String, _ to: String, _ position: LSN, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> Database.Mode? {
    let name = copies.name
    // During a cut the last WAL will not arrive, and the site may be served without the secondary's zone.
    let isCutOff =
      copies.database.specification.relaxAfter != nil
      && copies.verdict(on: from, as: .primary).obstacle == nil
      && input.site(of: copies.database.stack).map { $0.other.zone == input.state.nodes[to]?.zone } == true
    let forward =
      canTakeOver(copies, on: to, input, &pass) && !isCutOff
      ? Database.Mode.promoting(primary: to, from: from) : nil
    // The shutdown checkpoint ends at `position`. A secondary that has received it has all WAL.
    if let forward, let received = copies[to]?.follower?.received, received >= position { return forward }
    if finishesForVisitors(copies, from, to, input, &pass), let forward { return forward }
    // A stopped server accepts no new stream, so the rest can arrive only on one that is still open.
    let patience =
      copies[to]?.follower?.isStreaming == true ? settings.switchoverWithin : settings.databaseRestartWithin
    let isOver = timers.hasHeld(.stoppedForSwitchover(database: name), for: patience, &pass)
    if awaitsMediator(copies.database, toReach: to, input, &pass) { return nil }
    guard isOver || isCutOff || input.silence(of: to) >= settings.nodeLostAfter else { return nil }
    // Return to the old primary unless it is lost. The secondary lacks only unacknowledged writes.
    // A secondary that is there, and restarted without the last WAL, can get it only from a running primary.
    let needsPrimary = copies.lack(of: to, as: .successor) == .behindCopy(on: from)
    guard copies.database.specification.relaxAfter != nil || needsPrimary else {
      guard forward == nil else { return forward }
      pass.note(
        .databaseWritesBlocked,
        "database \(name): it is stopped until its copy on \(to) is there (relax_after: never); "
          + "deploy it with a time for relax_after to have it go on without", subject: name, node: to)
      return nil
    }
    guard copies.verdict(on: from, as: .primary).obstacle == nil else {
      return copies[from]?.isSettled == false ? nil : forward
    }
    return isHeard(from, input, &pass) ? .solo(primary: from) : nil
  }
}

extension DatabaseCopies {
  /// Whether the primary has failed while its secondary has WAL to replay.
  func needsFailoverRules(primary: String, secondary: String) -> Bool {
    self[primary]?.hasFailedAsPrimary == true && self[secondary]?.follower?.backlogBytes ?? 0 > 0
  }
}

extension DatabaseObservation {
  /// Whether the server has crashed or cannot commit. A stop with a shutdown checkpoint is no failure.
  fileprivate var hasFailedAsPrimary: Bool {
    guard contents?.shutdown == nil, !isStopping else { return false }
    return server == .stopped || health != .healthy && health != .overloaded
  }
}
