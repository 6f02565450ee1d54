import Cluster
import Raft

extension Controllers {
  /// Moves each database's machine one step, when its nodes report that the last one is done.
  ///
  /// `Database.Mode.maySucceed`, which every manager checks, ensures that no commit is lost. This decides
  /// only the timing.
  mutating func decideDatabases(_ input: ControllerInput, _ pass: inout ControllerPass) {
    flapDampers.removeAll { name, _ in !input.state.databases.has(name) }
    outsideMoves.removeAll { name, _ in !input.state.databases.has(name) }
    for (name, database) in input.state.databases {
      if !flapDampers.has(name) { flapDampers[name] = FlapDamper() }
      flapDampers.update(name) { $0.observe(database, at: input.now) }
      decideParameters(of: database, input, &pass)
      decideRequest(of: database, input, &pass)
      noteUnreachablePrimary(database, input, &pass)
      decideVacuum(of: database, input, &pass)
      if decideUpgrade(of: database, input, &pass) { continue }
      guard let next = next(for: name, database, input, &pass) else {
        offerTakeover(of: database, input, &pass)
        continue
      }
      var step = DatabaseStep(database: name, expectedEpoch: database.epoch, mode: next)
      if case (.initializing(let node), .solo) = (database.mode, next),
        case .present(let identifier, _, _, _)? = input.database(name, on: node)?.data
      {
        step.systemIdentifier = identifier
      }
      if input.state.featureLevel >= .operatesDatabases {
        step.reason = reason(for: next, of: database, input, &pass)
      }
      check(step, of: database, input, &pass)
      pass.propose(.database(step))
    }
  }

  private func check(
    _ step: DatabaseStep, of database: Database, _ input: ControllerInput, _ pass: inout ControllerPass
  ) {
    pass.check(
      database.isPaused || input.state.accepts(.database(step)),
      "a database's next step is one that its state allows")
    switch step.mode {
    case .initializing(let node) where database.backups.seed == nil, .syncing(_, let node):
      pass.check(
        input.state.nodes[node, { $0.availability == .active && $0.health == .ready }] == true,
        "a new copy of a database goes to an active, ready node")
    case .switching(_, let node):
      pass.check(
        input.state.nodes[node, \.availability] == .active, "no primary switches over to a drained node")
    default:
      break
    }
  }

  private mutating func next(
    for name: String, _ database: Database, _ input: ControllerInput, _ pass: inout ControllerPass
  ) -> Database.Mode? {
    switch database.mode {
    case .waiting:
      if let node = database.backups.seed?.node {
        return isFree(name, on: node, input) ? .initializing(primary: node) : nil
      }
      guard database.parameterChange == nil else { return nil }
      return firstPrimary(of: name, database, input, &pass).map { .initializing(primary: $0) }
    case .initializing(let primary):
      return afterInitializing(name, database, primary, input, &pass)
    case .solo(let primary):
      return secondary(for: name, database, primary, input, &pass)
        .map { .syncing(primary: primary, secondary: $0) }
    case .syncing(let primary, let secondary):
      return afterSyncing(name, database, primary, secondary, input, &pass)
    case .sync(let primary, let secondary):
      return afterSync(name, database, primary, secondary, input, &pass)
    case .switching(let from, let to):
      return afterSwitching(name, database, from, to, input, &pass)
    case .stopped(let from, let to, let position):
      return afterStopped(name, database, from, to, position, input, &pass)
    case .promoting(let primary, let from):
      if input.silence(of: primary) >= settings.nodeLostAfter {
        pass.note(
          .databasePrimaryLost, "database \(name) is being promoted on \(primary), which is lost",
          subject: name, node: primary)
      }
      if isPrimary(name, on: primary, input) { return .solo(primary: primary) }
      return whilePromotionIsUnfinished(of: database, primary, from, input, &pass)
    }
  }

  // MARK: Making copies

  private func firstPrimary(
    of name: String, _ database: Database, _ input: ControllerInput, _ pass: inout ControllerPass
  ) -> String? {
    // Use the first preferred zone that has a ready node, and wait for that node's driver to report.
    for zone in database.specification.zones {
      guard let node = host(in: zone, input) else { continue }
      return isFree(name, on: node, input) ? node : nil
    }
    pass.note(
      .databaseUnplaceable,
      "database \(name): no node of zone \(database.specification.zones[0]) runs databases", subject: name)
    return nil
  }

  /// Whether a node's driver has reported, and holds no data of a removed database of that name.
  private func isFree(_ name: String, on node: String, _ input: ControllerInput) -> Bool {
    guard let seen = input.database(name, on: node) else { return false }
    return input.state.removedDatabases[name]?.isPresent(in: seen) != true
  }

  private func afterInitializing(
    _ name: String, _ database: Database, _ primary: String, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> Database.Mode? {
    let seen = input.database(name, on: primary)
    // A server of an earlier cluster may still run there.
    if isPrimary(name, on: primary, input), seen?.epoch == database.epoch {
      return .solo(primary: primary)
    }
    if input.silence(of: primary) >= settings.nodeLostAfter {
      pass.note(
        .databasePrimaryLost,
        "database \(name) was being created on \(primary), which is lost; waiting for that node, because clients may have written there",
        subject: name, node: primary)
    } else if case .present? = seen?.data, seen?.epoch != database.epoch {
      pass.note(
        .databaseDirectoryInUse,
        "database \(name): its directory on \(primary) holds other data; stop its server and move it away",
        subject: name, node: primary)
    }
    return nil
  }

  private mutating func secondary(
    for name: String, _ database: Database, _ primary: String, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> String? {
    guard !database.isPaused else { return nil }
    guard isPrimary(name, on: primary, input) else {
      pass.note(
        .databaseNotWritable, "database \(name): its only server, on \(primary), is not up", subject: name,
        node: primary)
      return nil
    }
    // While the primary still waits for a standby, a new epoch would only delay the step that releases it.
    guard case .primary(_, nil, _)? = input.database(name, on: primary)?.server else { return nil }
    let primaryZone = input.state.nodes[primary, \.zone]
    for zone in database.specification.zones where zone != primaryZone {
      guard let node = host(in: zone, input), isFree(name, on: node, input) else { continue }
      let limit = settings.databaseFlapHoldLimit
      guard let hold = flapDampers[name]?.hold(of: node, limit: limit, at: input.now) else { return node }
      pass.note(
        .databaseHeldBack,
        "database \(name): \(node) is held back after dropping out \(hold.dropOuts) times in a row",
        subject: name, node: node)
      pass.wait(until: hold.until)
      return nil
    }
    if database.specification.zones.count > 1 {
      pass.note(.databaseNotReplicated, "database \(name) has no secondary: it runs alone", subject: name)
    }
    return nil
  }

  private func host(in zone: String, _ input: ControllerInput) -> String? {
    input.state.nodes.values.first { node in
      node.zone == zone && node.description.runsDatabases && node.health == .ready
        && node.availability == .active
    }?.name
  }

  private mutating func afterSyncing(
    _ name: String, _ database: Database, _ primary: String, _ secondary: String, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> Database.Mode? {
    guard input.silence(of: primary) < settings.nodeLostAfter else {
      pass.note(
        .databasePrimaryLost,
        "database \(name): its only complete copy is on \(primary), which is lost. If that is for good: "
          + "`tercet promote \(name) --on \(secondary) --accept-lost-commits`", subject: name, node: primary)
      return nil
    }
    let copying = input.state.nodes[secondary]
    if copying.map({ $0.availability == .drained }) ?? true { return .solo(primary: primary) }
    if copying?.health == .lost {
      // A copy may take hours, so it continues as long as the primary's server still lists it.
      guard case .primary(_, nil, let standbys)? = input.database(name, on: primary)?.server,
        standbys.contains(where: { $0.name == Database.copyName })
      else { return .solo(primary: primary) }
    }
    let standby = Database.standbyName(node: secondary, epoch: database.incarnation)
    guard isInStep(standby, of: name, primary, secondary, input) else {
      pass.note(
        .databaseNotReplicated, "database \(name): the copy on \(secondary) is catching up", subject: name,
        node: secondary)
      // Commits may wait for it already.
      guard case .primary(_, .some, _)? = input.database(name, on: primary)?.server else { return nil }
      return withoutSecondary(name, database, primary, standby, input, &pass)
    }
    return .sync(primary: primary, secondary: secondary)
  }

  // MARK: Losing one of two

  private mutating func afterSync(
    _ name: String, _ database: Database, _ primary: String, _ secondary: String, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> Database.Mode? {
    let standby = Database.standbyName(node: secondary, epoch: database.incarnation)
    let secondaryIsThere = input.silence(of: secondary) < settings.nodeLostAfter
    guard !database.isPaused else {
      return withoutSecondary(name, database, primary, standby, input, &pass)
    }
    let failure = failure(of: primary, database, secondary, input, &pass)
    let isLost = failure == .primaryLost || failure == .primaryManagerLost
    if isLost, hasDoubts(name, database, primary, secondary, &pass) { return nil }
    if isLost, awaitsWitness(name, toHear: primary, input, &pass) { return nil }
    if failure != nil {
      guard canTakeOver(name, on: secondary, input, &pass), isHeard(secondary, input, &pass) else {
        pass.note(
          .databasePrimaryLost,
          "database \(name): \(primary) does not answer, and \(secondary) cannot take over", subject: name,
          node: primary)
        return nil
      }
      return .promoting(primary: secondary, from: primary)
    }
    // Its last report says nothing about the present.
    guard input.silenceAsLeader(of: primary) < settings.databaseFailoverAfter else { return nil }
    if database.isInDoubt, isInStep(standby, of: name, primary, secondary, input) {
      return .sync(primary: primary, secondary: secondary)
    }
    if mustReplaceDamaged(secondary, of: database, primary, input, &pass) {
      return .solo(primary: primary)
    }
    // A drained primary switches over, provided that the secondary can take over.
    if input.state.nodes[primary, \.availability] == .drained, secondaryIsThere,
      input.state.nodes[secondary, \.availability] == .active,
      input.database(name, on: secondary)?.allowsSwitchover != false,
      hasFollower(standby, of: name, on: primary, input) == true
    {
      return .switching(from: primary, to: secondary)
    }
    let alone = withoutSecondary(name, database, primary, standby, input, &pass)
    guard let isFollowed = hasFollower(standby, of: name, on: primary, input) else { return alone }
    let follows = isFollowed && input.database(name, on: primary)?.standbySilence == nil
    return switch decideOutside(of: database, primary, secondary, follows: follows, input, &pass) {
    case .none: alone
    case .wait: nil
    case .move(let mode): mode
    }
  }

  /// Whether automatic failover is unsafe after a recovery: the primary may have run alone before it, and its
  /// server still takes commits if only its manager is lost.
  private func hasDoubts(
    _ name: String, _ database: Database, _ primary: String, _ secondary: String, _ pass: inout ControllerPass
  ) -> Bool {
    guard database.isInDoubt else { return false }
    pass.note(
      .databasePrimaryLost,
      "database \(name): \(primary) is lost, and since the recovery nobody knows whether \(secondary) has all its "
        + "commits. If it is lost for good: `tercet promote \(name) --on \(secondary) --accept-lost-commits`",
      subject: name, node: primary)
    return true
  }

  /// Whether a node's server can be promoted. A starting standby usually accepts connections soon, but never
  /// does without its primary if that was in a transaction with many savepoints.
  private mutating func canTakeOver(
    _ name: String, on node: String, _ input: ControllerInput, _ pass: inout ControllerPass
  ) -> Bool {
    guard let seen = input.database(name, on: node), seen.health != .hung, !seen.isDamaged else {
      return false
    }
    if case .standby = seen.server { return true }
    guard seen.isRecovering else { return false }
    return timers.hasHeld(.secondaryStarting(database: name), for: settings.databaseStartWithin, &pass)
  }

  /// Whether a node was heard very recently. A secondary that fell silent together with the primary must not
  /// be promoted: that cannot be undone, and a primary that returns alone would have to wait for it.
  func isHeard(_ node: String, _ input: ControllerInput, _ pass: inout ControllerPass) -> Bool {
    let silence = input.silence(of: node)
    if silence.nanoseconds < settings.databaseFailoverAfter.nanoseconds / 2 { return true }
    if silence < settings.nodeLostAfter { pass.wait(until: input.now + .milliseconds(50)) }
    return false
  }

  private mutating func withoutSecondary(
    _ name: String, _ database: Database, _ primary: String, _ standby: String, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> Database.Mode? {
    // Postgres lists a silent standby until `wal_sender_timeout`; commits have waited since its last reply.
    let silence = input.database(name, on: primary)?.standbySilence
    guard silence != nil || hasFollower(standby, of: name, on: primary, input) == false else {
      return nil
    }
    guard let patience = database.specification.relaxAfter else {
      let data = database.members.last.flatMap { input.database(name, on: $0)?.data }
      let fate = data == .absent ? "has lost its data" : "does not answer"
      let remedy =
        "; deploy it with a time for relax_after to have it "
        + (data == .absent || database.isInDoubt ? "copied anew" : "go on alone")
      pass.note(
        .databaseWritesBlocked,
        "database \(name): its secondary \(fate), writes wait for it (relax_after: never)\(remedy)",
        subject: name, node: database.members.last)
      return nil
    }
    // A drained secondary was probably switched off; allow only for a brief loss of connection.
    let secondary = database.members.last.flatMap { input.state.nodes[$0] }
    let usual = secondary?.availability == .drained ? min(patience, .seconds(1)) : patience
    let wait = max(usual, leastPatience(of: database, input))
    let missing = Condition.secondaryMissing(database: name)
    guard timers.hasHeld(missing, for: wait, &pass) || (silence ?? .zero) >= wait else { return nil }
    return .solo(primary: primary)
  }

  // MARK: Switchover

  private mutating func afterSwitching(
    _ name: String, _ database: Database, _ from: String, _ to: String, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> Database.Mode? {
    // The secondary cannot take over, so stopping the primary would leave the database without one.
    let standby = Database.standbyName(node: to, epoch: database.incarnation)
    if hasFollower(standby, of: name, on: from, input) == false {
      return .sync(primary: from, secondary: to)
    }
    // The primary's node sees the same report, and has not stopped its server.
    if input.database(name, on: to)?.allowsSwitchover == false, isPrimary(name, on: from, input) {
      return .sync(primary: from, secondary: to)
    }
    // A primary that waits for its clients' requests is replaced as quickly as in `sync`.
    let isLost =
      input.silence(of: from) >= settings.nodeLostAfter
      || input.awaitsHolds(name, on: from) && failure(of: from, database, to, input, &pass) == .primaryLost
    if isLost, hasDoubts(name, database, from, to, &pass) { return nil }
    if isLost, isHeard(to, input, &pass),
      case .standby? = input.database(name, on: to)?.server
    {
      // Until the primary stopped, every commit waited for the secondary, which therefore has them all.
      return .promoting(primary: to, from: from)
    }
    if input.awaitsHolds(name, on: from), input.silence(of: to) >= settings.nodeLostAfter, !isLost {
      return .sync(primary: from, secondary: to)
    }
    if let seen = input.database(name, on: from), seen.server == .stopped || seen.isStopping {
      // After its shutdown checkpoint a server writes nothing more, however long its archiver runs on.
      if case .present(_, _, _, let position?) = seen.data {
        return .stopped(from: from, to: to, at: position)
      }
      let isSlow = timers.hasHeld(
        .shuttingDown(database: name), for: settings.shutdownCheckpointWithin, &pass)
      if isSlow, !database.isInDoubt, case .standby? = input.database(name, on: to)?.server,
        isHeard(to, input, &pass)
      {
        return .promoting(primary: to, from: from)
      }
    }
    if timers.hasHeld(.switching(database: name), for: settings.switchoverWithin, &pass) {
      return .sync(primary: from, secondary: to)
    }
    return nil
  }

  private mutating func afterStopped(
    _ name: String, _ database: Database, _ from: String, _ to: String, _ position: LSN,
    _ input: ControllerInput, _ pass: inout ControllerPass
  ) -> Database.Mode? {
    // The shutdown checkpoint ends at `position`. A secondary that has received it has all WAL.
    if case .standby(let received, _, _, _, _)? = input.database(name, on: to)?.server,
      received >= position, isHeard(to, input, &pass)
    {
      return .promoting(primary: to, from: from)
    }
    if finishesForOutside(database, from, to, input, &pass) { return .promoting(primary: to, from: from) }
    // A lost secondary cannot take over.
    let isOver = timers.hasHeld(.stoppedForSwitchover(database: name), for: settings.switchoverWithin, &pass)
    guard isOver || input.silence(of: to) >= settings.nodeLostAfter else { return nil }
    // Return to the old primary unless it is lost. The secondary lacks only unacknowledged writes.
    let mayGoOnAlone = database.specification.relaxAfter != nil
    if mayGoOnAlone, isHeard(from, input, &pass) { return .solo(primary: from) }
    if !mayGoOnAlone || input.silence(of: from) >= settings.nodeLostAfter, isHeard(to, input, &pass),
      case .standby? = input.database(name, on: to)?.server
    {
      return .promoting(primary: to, from: from)
    }
    if !mayGoOnAlone {
      pass.note(
        .databaseWritesBlocked,
        "database \(name): it is stopped until its copy on \(to) is there (relax_after: never); "
          + "deploy it with a time for relax_after to have it go on without", subject: name, node: to)
    }
    return nil
  }

  /// Whether both servers report synchronous replication, and the secondary can be promoted.
  private func isInStep(
    _ standby: String, of name: String, _ primary: String, _ secondary: String, _ input: ControllerInput
  ) -> Bool {
    guard case .primary(_, standby, let standbys)? = input.database(name, on: primary)?.server,
      case .standby(_, _, true, standby, _)? = input.database(name, on: secondary)?.server,
      input.database(name, on: secondary)?.promotionObstacle == nil
    else { return false }
    return standbys.contains { $0.name == standby && $0.isStreaming && $0.isSynchronous }
  }

  /// Whether a primary says that the secondary of that name follows it; nil while it is not up.
  private func hasFollower(_ standby: String, of name: String, on primary: String, _ input: ControllerInput)
    -> Bool?
  {
    guard case .primary(_, _, let standbys)? = input.database(name, on: primary)?.server else {
      return nil
    }
    return standbys.contains { $0.name == standby && $0.isStreaming }
  }

  /// Whether a node reports that its server takes writes.
  private func isPrimary(_ name: String, on node: String, _ input: ControllerInput) -> Bool {
    guard case .primary? = input.database(name, on: node)?.server else { return false }
    return input.silence(of: node) < settings.nodeLostAfter
  }
}

extension State {
  /// Applies the intent to a copy.
  fileprivate func accepts(_ intent: Intent) -> Bool {
    var copy = self
    let proposal = Proposal(request: nil, origin: "controller/", wallClockMilliseconds: 0, intent: intent)
    return !copy.apply(proposal, at: appliedIndex + 1).outcome.isRefused
  }
}
