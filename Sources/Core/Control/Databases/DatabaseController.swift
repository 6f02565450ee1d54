import Cluster
import Raft

extension Controllers {
  /// Moves each database's machine one step, when its nodes report that the last one is done.
  ///
  /// `Database.Mode.maySucceed` and `DatabaseCopies.verdict` ensure that no commit is lost. This decides only the timing.
  mutating func decideDatabases(_ input: ControllerInput, _ pass: inout ControllerPass) {
    flapDampers.removeAll { name, _ in !input.state.databases.has(name) }
    outsideMoves.removeAll { name, _ in !input.state.databases.has(name) }
    for (name, database) in input.state.databases {
      flapDampers[name, default: FlapDamper()].observe(database, at: input.now)
      decideParameters(of: database, input, &pass)
      decideRequest(of: database, input, &pass)
      noteUnreachablePrimary(database, input, &pass)
      decideVacuum(of: database, input, &pass)
      if decideUpgrade(of: database, input, &pass) { continue }
      let copies = input.copies(of: database, within: settings.nodeLostAfter)
      if decideAdoption(of: copies, &pass) || decideConflict(of: copies, input, &pass) { continue }
      guard let next = next(for: copies, input, &pass) else {
        recordPosition(of: copies, input, &pass)
        offerTakeover(of: copies, input, &pass)
        continue
      }
      var step = DatabaseStep(database: name, expectedEpoch: database.epoch, mode: next)
      if case .initializing(let node) = database.mode {
        step.systemIdentifier = copies[node]?.systemIdentifier
      }
      if input.state.featureLevel >= .recordsTransitions {
        step.reason = reason(for: next, of: copies, input, &pass)
      }
      if input.state.featureLevel >= .recordsCommitPositions { copies.addEvidence(to: &step) }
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
        input.state.nodes[node].map({ $0.availability == .active && $0.health == .ready }) == true,
        "a new copy of a database goes to an active, ready node")
    case .switching(_, let node):
      pass.check(
        input.state.nodes[node]?.availability == .active, "no primary switches over to a drained node")
    case .promoting(let node, _):
      pass.check(
        step.acknowledged.flatMap { input.database(step.database, on: node)?.position?.reaches($0) } != false,
        "a copy is promoted only if it reaches the acknowledged position")
    default:
      break
    }
  }

  private mutating func next(
    for copies: DatabaseCopies, _ input: ControllerInput, _ pass: inout ControllerPass
  )
    -> Database.Mode?
  {
    switch copies.database.mode {
    case .waiting: firstPrimary(of: copies, input, &pass).map { .initializing(primary: $0) }
    case .initializing(let primary): afterInitializing(copies, primary, input, &pass)
    case .solo(let primary):
      secondary(for: copies, primary, input, &pass).map { .syncing(primary: primary, secondary: $0) }
    case .syncing(let primary, let secondary): afterSyncing(copies, primary, secondary, input, &pass)
    case .sync(let primary, let secondary): afterSync(copies, primary, secondary, input, &pass)
    case .switching(let from, let to): afterSwitching(copies, from, to, input, &pass)
    case .stopped(let from, let to, let position): afterStopped(copies, from, to, position, input, &pass)
    case .promoting(let primary, let from), .abandoning(let primary, let from):
      afterPromoting(copies, primary, from, input, &pass)
    }
  }

  // MARK: Losing one of two

  private mutating func afterSync(
    _ copies: DatabaseCopies, _ primary: String, _ secondary: String, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> Database.Mode? {
    let (database, name) = (copies.database, copies.name)
    let isFollowed = copies.isFollowed(primary, by: secondary)
    if releasesSecondary(copies, of: primary, input) { return .solo(primary: primary) }
    guard !database.isPaused else {
      return withoutSecondary(copies, primary, secondary, input, &pass)
    }
    let failure = failure(of: primary, copies, secondary, input, &pass)
    let isLost = failure == .primaryLost || failure == .primaryManagerLost
    if isLost, hasDoubts(copies, primary, secondary, &pass) { return nil }
    if isLost, awaitsMediator(database, toReach: primary, input, &pass) { return nil }
    if failure != nil {
      if canTakeOver(copies, on: secondary, input, &pass) {
        return .promoting(primary: secondary, from: primary)
      }
      // `offerTakeover` explains a copy that lacks commits.
      guard failure != .primaryBehind, copies.lack(of: secondary, as: .successor) == nil else { return nil }
      let reason = copies.verdict(on: secondary, as: .successor).obstacle.map { ": \($0)" } ?? ""
      pass.note(
        .databasePrimaryLost,
        "database \(name): \(primary) does not answer, and \(secondary) cannot take over\(reason)",
        subject: name, node: primary)
      return nil
    }
    // Its last report says nothing about the present.
    guard input.silenceAsLeader(of: primary) < settings.suspectAfter else { return nil }
    if database.isInDoubt, copies.areInStep(primary, secondary) { return database.mode }
    if mustReplaceDamaged(secondary, of: copies, primary, &pass) { return .solo(primary: primary) }
    // A drained or misplaced primary switches over, provided that the secondary can take over.
    let isMisplaced =
      database.relocation(among: input.state.nodes, at: input.state.featureLevel) == .switchOver
      && !input.onlyOutsideReaches(primary, not: secondary)
    if input.state.nodes[primary]?.availability == .drained || isMisplaced,
      input.silence(of: secondary) < settings.nodeLostAfter,
      input.state.nodes[secondary]?.availability == .active, copies[secondary]?.allowsSwitchover != false,
      copies[secondary]?.delaysSwitchover != true,
      !copies.needsFailoverRules(primary: primary, secondary: secondary),
      isFollowed == true,
      // A machine that shuts down ends the other operation, and hands the database over, anyway.
      input.state.nodes[primary]?.isDrainedForShutdown == true
        || input.state.obstacle(to: .promote(database: name), isScheduled: true) == nil
          && copies[secondary]?.missingDependencies(unlike: copies[primary]).isEmpty != false
    {
      return .switching(from: primary, to: secondary)
    }
    let alone = withoutSecondary(copies, primary, secondary, input, &pass)
    guard let isFollowed else {
      return alone == nil ? nil : survivor(of: copies, primary, secondary, input, &pass)
    }
    let follows = isFollowed && copies[primary]?.primary?.standbySilence == nil
    return switch decideOutside(of: copies, primary, secondary, follows: follows, input, &pass) {
    case .none: alone == nil ? nil : survivor(of: copies, primary, secondary, input, &pass)
    case .wait: nil
    case .move(let mode): mode
    }
  }

  /// A secondary that is to leave stays while a failover may need it.
  func releasesSecondary(_ copies: DatabaseCopies, of primary: String, _ input: ControllerInput) -> Bool {
    copies.database.relocation(among: input.state.nodes, at: input.state.featureLevel) == .release
      && copies.serves(on: primary)
      && copies.lack(of: primary) == nil && input.age(of: primary) < settings.suspectAfter
  }

  /// Whether automatic failover is unsafe after a recovery: the primary may have run alone before it, and its
  /// server still takes commits if only its manager is lost.
  func hasDoubts(
    _ copies: DatabaseCopies, _ primary: String, _ secondary: String, _ pass: inout ControllerPass
  ) -> Bool {
    guard copies.database.isInDoubt else { return false }
    pass.note(
      .databasePrimaryLost,
      "database \(copies.name): \(primary) is lost, and since the recovery nobody knows whether \(secondary) has all its "
        + "commits. If it is lost for good: \(copies.takeover(on: secondary))", subject: copies.name,
      node: primary)
    return true
  }

  /// Whether a node's server can be promoted now. A starting standby usually accepts connections soon, but never
  /// does without its primary if that was in a transaction with many savepoints.
  mutating func canTakeOver(
    _ copies: DatabaseCopies, on node: String, _ input: ControllerInput, _ pass: inout ControllerPass
  ) -> Bool {
    let (name, verdict) = (copies.name, copies.verdict(on: node, as: .successor))
    let runs =
      copies[node]?.follower != nil
      || copies[node]?.isRecovering == true
        && timers.hasHeld(.secondaryStarting(database: name), for: settings.databaseStartWithin, &pass)
    // After a power cut the primary may be only seconds behind.
    let mayServe =
      verdict == .serve
      || verdict.obstacle == nil
        && timers.hasHeld(.successorUncompared(database: name), for: settings.databaseRestartWithin, &pass)
    return runs && mayServe && isHeard(node, input, &pass)
  }

  /// Whether a node was heard very recently. A secondary that fell silent together with the primary must not
  /// be promoted: that cannot be undone, and a primary that returns alone would have to wait for it.
  /// A pause of this manager excuses the silence, but is no sign of life.
  func isHeard(_ node: String, _ input: ControllerInput, _ pass: inout ControllerPass) -> Bool {
    if input.age(of: node).nanoseconds < settings.suspectAfter.nanoseconds / 2 { return true }
    if input.silence(of: node) < settings.nodeLostAfter { pass.wait(until: input.now + .milliseconds(50)) }
    return false
  }

  mutating func withoutSecondary(
    _ copies: DatabaseCopies, _ primary: String, _ secondary: String, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> Database.Mode? {
    let (database, name) = (copies.database, copies.name)
    // Postgres lists a silent standby until `wal_sender_timeout`; commits have waited since its last reply.
    let silence = copies[primary]?.primary?.standbySilence
    guard
      silence != nil || copies.isFollowed(primary, by: secondary) == false || copies.awaitsComparison(primary)
    else { return nil }
    guard let relaxAfter = database.specification.relaxAfter else {
      let isEmpty = copies[secondary]?.data == .absent
      pass.note(
        .databaseWritesBlocked,
        "database \(name): its secondary \(isEmpty ? "has lost its data" : "does not answer"), writes wait for it "
          + "(relax_after: never); deploy it with a time for relax_after to have it "
          + (isEmpty || database.isInDoubt ? "copied anew" : "go on alone"), subject: name, node: secondary)
      return nil
    }
    let usual = input.patience(with: secondary, relaxAfter: relaxAfter, settings)
    let wait = max(usual, leastPatience(of: database, input))
    if timers.hasHeld(.secondaryMissing(database: name), for: wait, &pass) || (silence ?? .zero) >= wait {
      return .solo(primary: primary)
    }
    noteComparison(of: copies, primary, secondary, within: wait, &pass)
    return nil
  }

  func noteComparison(
    of copies: DatabaseCopies, _ primary: String, _ secondary: String, within wait: Duration,
    _ pass: inout ControllerPass
  ) {
    guard copies.awaitsComparison(primary) else { return }
    let name = copies.name
    pass.note(
      .databaseWritesBlocked,
      "database \(name): \(primary) waits \(wait.milliseconds / 1_000) s to compare its data with that of \(secondary)",
      subject: name, node: secondary)
  }
}

extension ControllerInput {
  /// A standby needs up to this long to stream again over a healed link.
  private static let reconnectTime = Duration.seconds(2)

  /// How long a primary waits for its secondary before it goes on alone.
  func patience(with secondary: String, relaxAfter: Duration, _ settings: ControlSettings) -> Duration {
    // A drained secondary was probably switched off; allow only for a brief loss of connection.
    if state.nodes[secondary]?.availability == .drained { return min(relaxAfter, .seconds(1)) }
    guard settings.tolerance > .shortest else { return relaxAfter }
    let mayBeBack = silence(of: secondary) < settings.nodeHeardWithin
    return max(relaxAfter, settings.tolerance.duration + (mayBeBack ? Self.reconnectTime : .zero))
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
