import Cluster
import Raft

/// Brings the node's database servers to the roles that the log gives them.
struct DatabaseReconciler: Sendable {
  let node: String
  /// The driver's last observations; empty while it cannot see the servers.
  var databases = SortedMap<String, DatabaseObservation>()
  var databaseMemories = SortedMap<String, DatabaseMemory>()
  /// The highest positions that this manager has seen or heard, also of databases that run elsewhere.
  var acknowledged = SortedMap<String, AcknowledgedPosition>()
  /// The last plan that the backup driver received.
  var backupPlan = BackupPlan()
  var plannedStops = SortedMap<String, StopProgress>()
  var replayWaits = SortedMap<String, ReplayWait>()
  /// The warnings about the last stop that did not wait for all requests.
  var stopWarnings = SortedMap<String, StopWarning>()
  /// The events that are not yet passed on to the manager.
  var events: [ClusterEvent] = []
  var fenceEvents: [ClusterEvent] = []
  /// The last `DatabaseObservation.fenceCount` of each database.
  private var fenceCounts = SortedMap<String, UInt64>()
  var attempts = Attempts()
  var outages = Outages()
  private var assignments = Memo<SharedExcerpt, SortedMap<String, DatabaseAssignment>>()
  private let anchor = Anchor()

  init(node: String) { self.node = node }

  mutating func reconcileDatabases(
    _ state: State, excerpt: SharedExcerpt, others: [Report], at now: Instant, _ desired: inout [Action]
  ) {
    guard let own = state.nodes[node], own.description.runsDatabases else { return }
    for (name, removed) in state.removedDatabases {
      if !state.databases.has(name) { databaseMemories[name] = nil }
      if let seen = databases[name], removed.isPresent(in: seen) {
        let specification = DatabaseSpecification(name: name, zones: [], owner: "removed")
        desired.append(
          .database(
            DatabaseAction(
              specification: specification, epoch: removed.epoch, systemIdentifier: nil, step: .retire,
              members: [])))
      } else if !state.databases.has(name) {
        attempts.forgetFailures(of: .database(name))
        attempts.forgetFailures(of: .databaseParameters(name))
      }
    }
    let assignments = assignments.stableValue(for: excerpt) { [node] excerpt in
      let networks = excerpt.state.ownNetworks
      return excerpt.state.databases.mapValues {
        DatabaseAssignment(
          of: $0, on: node, ownNetworks: networks, reliesOnOpenSegment: excerpt.state.restoresOpenSegments)
      }
    }
    for (database, assignment) in zip(state.databases.values, assignments.values) {
      let name = database.specification.name
      guard let seen = databases[name], !state.hasRemoved(name, observedAs: seen) else {
        continue
      }
      if database.isValidated(on: own) { validateParameters(of: database, &desired) }
      rememberPosition(in: seen, of: database)
      if maintain(database, seen, state, others: others, at: now, &desired) { continue }
      if let action = reconcile(database, assignment, seen, state, others: others, at: now) {
        desired.append(.database(action))
      }
    }
  }

  private mutating func validateParameters(of database: Database, _ desired: inout [Action]) {
    let name = database.specification.name
    guard let change = database.parameterChange, change.rejection == nil,
      databaseMemories[name]?.verdict?.change != change.id
    else { return attempts.forgetFailures(of: .databaseParameters(name)) }
    var specification = database.specification
    specification.parameters = change.parameters
    desired.append(.validateParameters(specification, change: change.id))
  }

  private mutating func reconcile(
    _ database: Database, _ assignment: DatabaseAssignment, _ seen: DatabaseObservation, _ state: State,
    others: [Report], at now: Instant
  ) -> DatabaseAction? {
    let name = database.specification.name
    let turn = update(database, assignment, seen, state, others: others, at: now)
    databaseMemories.update(name) { $0.joining.unheardSource = turn.unheardSource }
    let stop = turn.stop
    // A standby may take no connections without its primary, and is promoted all the same.
    let isToTakeOver =
      seen.isRecovering && (turn.duty == .takeOver || database.mode == .solo(primary: node))
    guard stop != nil || !seen.isBusy || isToTakeOver else { return nil }
    // Another manager may have heard of commits that the log has not recorded.
    if stop == nil, turn.memory.proof != .given, seen.primary == nil, database.mayServe(on: node),
      turn.copies.acknowledged != nil, others.isEmpty, state.nodes.hasReadyManager(besides: node)
    {
      return nil
    }
    guard let step = stop == nil ? turn.step : .stop,
      !database.isPaused || step.isAllowedWhilePaused || stop == .unentitled
    else {
      attempts.forgetFailures(of: .database(name))
      return nil
    }
    if step == .stop, stop == nil, awaitsReplay(name) { return nil }
    if step == .stop, awaitsHolds(name), stop != .unentitled { return nil }
    var action = action(step, of: database, state)
    let primaryVersion = database.primary.flatMap {
      $0 == node ? nil : turn.copies[$0]?.maintenance.version
    }
    if action.majorVersion == nil, primaryVersion != 0 { action.majorVersion = primaryVersion }
    action.seed = database.backups.seed?.token
    switch (step, turn.request?.kind) {
    case (.stop, .restart?), (.clone, .reinit?): action.request = turn.request?.id
    default: break
    }
    if case .clone = step { action.keepsFormerData = turn.verdictAsSecondary == .replace(keepingData: true) }
    action.isUrgent = step == .stop && (seen.health == .hung || stop == .unentitled || stop == .withdrawn)
    return action
  }

  /// Brings the database's memory up to date with the log and the other nodes' reports.
  private mutating func update(
    _ database: Database, _ assignment: DatabaseAssignment, _ seen: DatabaseObservation, _ state: State,
    others: [Report], at now: Instant
  ) -> DatabaseTurn {
    let name = database.specification.name
    var memory = databaseMemories[name] ?? DatabaseMemory()
    var copies = DatabaseCopies(database)
    if let known = acknowledged[name] { copies.add(known) }
    for report in others { copies.add(report, isFresh: true) }
    memory.hungSince = seen.health == .hung ? memory.hungSince ?? now : nil
    if memory.epoch != database.epoch {
      memory.epoch = database.epoch
      memory.admitted = nil
      memory.joining.restart()
      if memory.proof != .given { memory.proof = .missing(target: nil) }
      attempts.forgetFailures(of: .database(name))
    }
    // A step of a later epoch cancels an abandoned stop.
    if attempts.isStopping(name, before: database.epoch) { memory.configured = nil }
    if database.primary == node, seen.isPrimary { memory.proof = .given }
    if let primary = database.primary, primary != node {
      if memory.joining.notePrimary(isHeard: copies[primary] != nil, at: now) {
        attempts.forgetFailures(of: .database(name))
      }
      let following = copies.following(of: primary, by: node)
      if let own = seen.follower { memory.joining.progress.judge(own, following: following, at: now) }
      if case .missing(let known) = memory.proof, let target = known ?? copies[primary]?.primary?.position {
        // The proof needs the word of both servers. While either is silent, the copy stays unproven.
        if following == .follows, let own = seen.follower, own.received >= target {
          memory.proof = .given
        } else {
          memory.proof = .missing(target: target)
        }
      }
    }
    let isUnproven = memory.proof != .given
    memory.unprovenSince = isUnproven ? memory.unprovenSince ?? now : nil
    memory.awaitsReport = isUnproven && database.members.contains(node)
    databaseMemories[name] = memory
    var own = seen
    own.isUnproven = isUnproven
    copies.add(own, on: node)
    return DatabaseTurn(
      node: node, copies: copies, others: others, seen: seen, memory: memory, nodes: state.nodes, now: now,
      assignment: assignment)
  }

  func action(_ step: DatabaseAction.Step, of database: Database, _ state: State) -> DatabaseAction {
    let members = database.members.compactMap { [nodes = state.nodes] member in
      nodes[member].map { DatabaseAction.Member(node: member, address: $0.description.address) }
    }
    var action = DatabaseAction(
      specification: database.effectiveSpecification, epoch: database.epoch,
      systemIdentifier: database.systemIdentifier, step: step, members: members)
    action.majorVersion = database.majorVersion
    action.ownNetworks = state.ownNetworks
    action.reliesOnOpenSegment = state.restoresOpenSegments
    return action
  }

  // MARK: Positions

  /// Takes another node's report. Returns whether a pass is due.
  mutating func hear(_ report: Report, _ state: State) -> Bool {
    for heard in report.acknowledged where heard != acknowledged[heard.database] {
      if let database = state.databases[heard.database] { remember(heard, of: database) }
    }
    return databaseMemories.values.contains(where: \.awaitsReport)
  }

  private mutating func rememberPosition(in seen: DatabaseObservation, of database: Database) {
    guard database.mayServe(on: node),
      seen.systemIdentifier == database.systemIdentifier, let position = seen.acknowledgedPosition
    else { return }
    remember(
      AcknowledgedPosition(database: seen.database, epoch: database.epoch, position: position), of: database)
  }

  private mutating func remember(_ heard: AcknowledgedPosition, of database: Database) {
    guard heard.isNews(for: database) else { return }
    if let known = acknowledged[heard.database], known.isNews(for: database), known.position >= heard.position
    {
      return
    }
    acknowledged[heard.database] = heard
  }

  // MARK: Results and observations

  mutating func didEnd(_ action: DatabaseAction, _ result: ActionResult, at now: Instant) {
    let name = action.specification.name
    var memory = databaseMemories[name] ?? DatabaseMemory()
    defer { databaseMemories[name] = memory }
    memory.forgetConfiguration(unlessOf: action)
    if let reason = result.failure {
      // `problems` reports it, with the delay.
      if case .clone = action.step { attempts.forgetFailures(of: .database(name)) }
      guard memory.epoch == action.epoch else { return }
      if case .follow = action.step, case .refused = result { memory.joining.needsCopy = true }
      guard case .clone = action.step else { return }
      let count = (memory.joining.failedCopies?.count ?? 0) + 1
      memory.joining.failedCopies = .init(
        count: count, reason: reason, at: now, isRequested: action.request != nil)
      return
    }
    switch action.step {
    case .admit(let standby): memory.admitted = standby
    case .synchronize(let standby), .startPrimary(let standby):
      memory.synchrony =
        standby.map { .on($0, barrier: nil, hasCaughtUp: memory.synchrony.hasCaughtUp) } ?? .off
      // The driver reported its observation before the step ended, so all asynchronous commits precede the
      // observed position.
      if let seen = databases[name], seen.primary != nil { memory.synchrony.observe(seen) }
    case .clone:
      memory.joining.restart()
      memory.proof = .missing(target: nil)
      databases.update(name) { $0.findings.removeAll { $0.kind == .damaged } }
    case .follow: memory.joining.progress.didExamine()
    case .retire: memory = DatabaseMemory()
    case .configure(let upstream):
      memory.configured = .init(
        specification: action.specification, ownNetworks: action.ownNetworks,
        reliesOnOpenSegment: action.reliesOnOpenSegment, isPrimary: upstream == nil,
        at: now)
    case .initialize, .stop, .promote, .maintain: break
    }
  }

  /// Takes an observation, and returns whether anything changed.
  mutating func observe(_ observed: DatabaseObservation) -> Bool {
    var seen = observed
    let known = databases[observed.database]
    // Only a running server shows its damage.
    if seen.server == .stopped || seen.isBusy, !seen.isDamaged,
      seen.systemIdentifier == known?.systemIdentifier
    {
      seen.findings += known?.findings.filter { $0.kind == .damaged } ?? []
    }
    databases[seen.database] = seen
    noteFences(in: seen)
    databaseMemories.update(seen.database) { memory in
      memory.synchrony.observe(seen)
      if known == nil || seen.data == .absent { memory.proof = .missing(target: nil) }
    }
    return known != seen
  }

  private mutating func noteFences(in seen: DatabaseObservation) {
    let known = fenceCounts[seen.database] ?? 0
    guard seen.fenceCount != known else { return }
    fenceCounts[seen.database] = seen.fenceCount
    guard seen.fenceCount > known else { return }
    let reason: FailureText =
      "database \(seen.database): the primary on \(node) was fenced and its sessions were ended, because it had "
      + "lost touch with both the leader and its secondary"
    fenceEvents.append(ClusterEvent(.fenced, .database(seen.database), reason: reason))
  }

  /// The observation to report. A standby counts as synchronous only once it also holds every commit from
  /// before synchronous replication began.
  private func report(_ seen: DatabaseObservation, _ state: State) -> DatabaseObservation {
    let memory = databaseMemories[seen.database] ?? DatabaseMemory()
    var reported = seen
    reported.isUnproven = memory.proof != .given
    reported.verdict = memory.verdict
    if let warning = stopWarnings[seen.database] { reported.warnings.append(warning.message) }
    reported.maintenance.verdict = memory.maintenance.verdict
    reported.maintenance.vacuumed = memory.maintenance.vacuumed
    guard let server = seen.primary, server.synchronousStandby != nil else { return reported }
    let isCertain = memory.synchrony.isCertain(of: server)
    if !isCertain { reported.primary?.synchronousStandby = "" }
    // A joining secondary holds nothing up: commits made before it were acknowledged without it.
    if case .sync? = state.databases[seen.database]?.mode {
      reported.primary?.awaitsStandby = !isCertain && !memory.synchrony.hasCaughtUp
    }
    return reported
  }

  mutating func fill(_ report: inout Report, _ state: State, _ facts: LocalFacts) {
    // A restarted manager makes no pass until it hears a leader, and its servers take commits meanwhile.
    for (name, seen) in databases where !databaseMemories.has(name) {
      guard let database = state.databases[name], !state.hasRemoved(name, observedAs: seen)
      else { continue }
      rememberPosition(in: seen, of: database)
    }
    report.acknowledged = acknowledged.values.filter { position in
      guard let database = state.databases[position.database] else { return false }
      return position.isNews(for: database)
    }
    report.databases = databases.values.map { self.report($0, state) }
  }
}

extension DatabaseAction.Step {
  /// Steps that keep a running primary's commits flowing; they start, stop and copy nothing.
  fileprivate var isAllowedWhilePaused: Bool {
    switch self {
    case .admit, .synchronize: true
    case .initialize, .startPrimary, .clone, .follow, .configure, .stop, .promote, .retire, .maintain: false
    }
  }
}

extension State {
  /// Whether the observed data belongs to a removed database, and not to the present database of the same name.
  fileprivate func hasRemoved(_ database: String, observedAs seen: DatabaseObservation) -> Bool {
    guard let removed = removedDatabases[database] else { return false }
    return removed.isPresent(in: seen)
  }
}
