import Cluster
import Raft

/// Brings the node's database servers to the roles that the log gives them.
struct DatabaseReconciler: Sendable {
  let node: String
  /// The driver's last observations; empty while it cannot see the servers.
  var databases = SortedMap<String, DatabaseObservation>()
  var databaseMemories = SortedMap<String, DatabaseMemory>()
  /// The last plan that the backup driver received.
  var backupPlan = BackupPlan()
  var plannedStops = SortedMap<String, StopProgress>()
  /// About the last stop that did not wait for all requests.
  var stopWarnings = SortedMap<String, StopWarning>()
  /// Not yet passed on to the manager.
  var events: [ClusterEvent] = []
  var attempts = Attempts()
  var outages = Outages()
  private let anchor = Anchor()

  init(node: String) { self.node = node }

  private static let nearlyThereBytes: UInt64 = 16 << 20

  /// A failover comes first, if one is possible.
  private static let restartHungAfter = Duration.seconds(5)

  /// The least time between two corrections of a server's settings.
  private static let reconfigureAfter = Duration.seconds(1)

  mutating func reconcileDatabases(
    _ state: State, others: [Report], at now: Instant, _ desired: inout [Action]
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
    for (name, database) in state.databases {
      guard let seen = databases[name], state.removedDatabases[name]?.isPresent(in: seen) != true else {
        continue
      }
      if database.isValidated(on: own) { validateParameters(of: database, &desired) }
      if maintain(database, seen, state, at: now, &desired) { continue }
      reconcile(database, seen, state, others: others, at: now, &desired)
    }
  }

  private mutating func validateParameters(of database: Database, _ desired: inout [Action]) {
    var specification = database.specification
    guard let change = database.parameterChange, change.rejection == nil,
      databaseMemories[specification.name]?.verdict?.change != change.id
    else { return attempts.forgetFailures(of: .databaseParameters(specification.name)) }
    specification.parameters = change.parameters
    desired.append(.validateParameters(specification, change: change.id))
  }

  private mutating func reconcile(
    _ database: Database, _ seen: DatabaseObservation, _ state: State, others: [Report], at now: Instant,
    _ desired: inout [Action]
  ) {
    let name = database.specification.name
    var memory = databaseMemories[name] ?? DatabaseMemory()
    defer { databaseMemories[name] = memory }
    memory.hungSince = seen.health == .hung ? memory.hungSince ?? now : nil
    let isHung = memory.hungSince.map { now - $0 >= Self.restartHungAfter } ?? false
    let request = database.request.flatMap {
      $0.nodes.first == node && $0.id != seen.completedRequest && database.primary != nil ? $0 : nil
    }
    let mustStop =
      isHung && !database.isPaused || request?.kind == .restart || isReplaced(database, seen)
      || mustWithdraw(database, seen)
    guard seen.server != .busy || mustStop || isToTakeOver(database, seen) else { return }
    if memory.epoch != database.epoch {
      memory.begin(epoch: database.epoch)
      attempts.forgetFailures(of: .database(name))
    }
    func server(on other: String) -> DatabaseObservation? {
      others.first { $0.description.name == other }?.databases.first { $0.database == name }
    }
    // The leader abandons the switchover on the same report.
    if case .switching(node, let target) = database.mode, !mustStop,
      server(on: target)?.allowsSwitchover == false, case .primary = seen.server
    {
      return
    }
    var source: DatabaseObservation?
    if let primary = database.primary, primary != node {
      source = server(on: primary)
      if memory.notePrimary(isHeard: source != nil, at: now) { attempts.forgetFailures(of: .database(name)) }
      memory.progress.judge(
        seen, as: Database.standbyName(node: node, epoch: database.incarnation), of: source, at: now)
    }
    let primaryVersion = source?.maintenance.version
    if memory.isDamaged, source?.health == .healthy { memory.needsCopy = true }
    if seen.needsConfiguration, memory.configuredAt.map({ now - $0 >= Self.reconfigureAfter }) ?? true {
      memory.configured = nil
    }
    if request?.kind == .reinit { memory.needsCopy = true }
    // A step of a later epoch cancels an abandoned stop.
    if attempts.isStopping(name, before: database.epoch) { memory.configured = nil }
    let step =
      mustStop
      ? .stop : next(for: database, seen, &memory, state) ?? configuring(database, seen, memory, state)
    guard let step, !database.isPaused || step.isAllowedWhilePaused || isReplaced(database, seen) else {
      return attempts.forgetFailures(of: .database(name))
    }
    if step == .stop, awaitsHolds(name), !isReplaced(database, seen) { return }
    if case .clone = step, let failed = memory.failedCopies, now < failed.at + failed.delay { return }
    // The data here may be the only intact copy.
    if case .clone = step, source?.isDamaged == true, seen.data != .absent { return }
    var action = action(step, of: database, state)
    if action.majorVersion == nil, primaryVersion != 0 { action.majorVersion = primaryVersion }
    action.seed = database.backups.seed?.token
    switch (step, request?.kind) {
    case (.stop, .restart?), (.clone, .reinit?): action.request = request?.id
    default: break
    }
    action.isUrgent =
      step == .stop && (seen.health == .hung || isReplaced(database, seen) || mustWithdraw(database, seen))
    desired.append(.database(action))
  }

  func action(_ step: DatabaseAction.Step, of database: Database, _ state: State) -> DatabaseAction {
    let members = database.members.compactMap { member in
      state.nodes[member].map { DatabaseAction.Member(node: member, address: $0.description.address) }
    }
    var action = DatabaseAction(
      specification: database.effectiveSpecification, epoch: database.epoch,
      systemIdentifier: database.systemIdentifier, step: step, members: members,
      keepsFormerData: database.mayHoldLostCommits(on: node))
    action.majorVersion = database.majorVersion
    return action
  }

  /// Whether a server runs here on a primary's data while another node has that role. It may be too hung or too busy to
  /// say so itself.
  private func isReplaced(_ database: Database, _ seen: DatabaseObservation) -> Bool {
    guard database.mode != .waiting, !database.mayServe(on: node) else { return false }
    switch (seen.server, seen.data) {
    case (.primary, _), (.busy, .present(_, _, standby: false, _)): return true
    default: return false
    }
  }

  /// Whether this node's promotion is being abandoned, and it has not stopped under that epoch yet.
  private func mustWithdraw(_ database: Database, _ seen: DatabaseObservation) -> Bool {
    guard database.isAbandoningPromotion, database.mayServe(on: node) else { return false }
    if case .primary = seen.server { return false }
    return seen.server != .stopped || seen.epoch < database.epoch
  }

  var databaseProblems: [Problem] {
    databaseMemories.compactMap { name, memory in
      memory.failedCopies.map {
        Problem(
          .databaseCopyFailed,
          "database \(name): the copy from the primary has failed \($0.count == 1 ? "once" : "\($0.count) times") "
            + "and is retried after \($0.delay.milliseconds / 1_000) s: \($0.reason)"
            + ($0.isRequested ? ". To keep the old data: `tercet db reinit \(name) \(node) --cancel`" : ""),
          subject: name)
      }
    }
  }

  /// A standby may take no connections without its primary, and is promoted all the same.
  private func isToTakeOver(_ database: Database, _ seen: DatabaseObservation) -> Bool {
    guard seen.isRecovering else { return false }
    return switch database.mode {
    case .promoting(node, _), .solo(node): true
    default: false
    }
  }

  private func next(
    for database: Database, _ seen: DatabaseObservation, _ memory: inout DatabaseMemory, _ state: State
  ) -> DatabaseAction.Step? {
    switch database.mode {
    case .waiting:
      return nil
    case .initializing(node):
      return whileInitializing(database, seen)
    case .solo(node):
      return asPrimary(seen, synchronousTo: nil, &memory)
    case .syncing(node, let secondary):
      let standby = Database.standbyName(node: secondary, epoch: database.incarnation)
      return whileSyncing(seen, standby, &memory)
    case .sync(node, let secondary):
      let standby = Database.standbyName(node: secondary, epoch: database.incarnation)
      return asPrimary(seen, synchronousTo: standby, &memory)
    case .syncing(let primary, node):
      return asSecondary(of: primary, database, seen, mayCopy: true, memory, state)
    case .sync(let primary, node), .switching(let primary, node), .stopped(let primary, node, _):
      return asSecondary(of: primary, database, seen, mayCopy: false, memory, state)
    case .promoting(node, _):
      if case .primary = seen.server { return nil }
      return database.isAbandoningPromotion ? nil : .promote
    case .switching, .stopped, .promoting:
      return seen.server == .stopped ? nil : .stop
    case .initializing, .solo, .syncing, .sync:
      // This node has no role, so a server that takes writes is an old primary. A standby may keep running:
      // its data is useful if it rejoins.
      if case .primary = seen.server { return .stop }
      return nil
    }
  }

  /// When nothing else is to be done: the specification may have changed since the server was last told.
  private func configuring(
    _ database: Database, _ seen: DatabaseObservation, _ memory: DatabaseMemory, _ state: State
  ) -> DatabaseAction.Step? {
    let isPrimary = database.primary == node
    guard memory.configured != .init(specification: database.effectiveSpecification, isPrimary: isPrimary)
    else {
      return nil
    }
    switch (database.mode, seen.server) {
    case (_, .primary) where isPrimary:
      return .configure(following: nil)
    case (.syncing(let primary, node), .standby), (.sync(let primary, node), .standby):
      return upstream(primary, database, state).map { .configure(following: $0) }
    default:
      return nil
    }
  }

  private func upstream(
    _ primary: String, _ database: Database, _ state: State
  ) -> DatabaseAction.Upstream? {
    state.nodes[primary].map {
      DatabaseAction.Upstream(
        address: $0.description.address, port: database.specification.port,
        standbyName: Database.standbyName(node: node, epoch: database.incarnation))
    }
  }

  private func whileInitializing(_ database: Database, _ seen: DatabaseObservation) -> DatabaseAction.Step? {
    switch (seen.data, seen.server) {
    case (_, .primary), (_, .standby), (_, .busy): nil
    case (.absent, .stopped): .initialize
    // The data is from an unconfirmed attempt in this epoch. Any other data must be left alone.
    case (.present, .stopped) where seen.epoch == database.epoch: .startPrimary(synchronousStandby: nil)
    case (.present, .stopped): nil
    }
  }

  private func asPrimary(
    _ seen: DatabaseObservation, synchronousTo standby: String?, _ memory: inout DatabaseMemory
  ) -> DatabaseAction.Step? {
    switch seen.server {
    case .stopped:
      // An interrupted promotion may leave a promoted server's data marked as a standby's.
      if case .present(_, _, standby: true, _) = seen.data { return .promote }
      return seen.data == .absent ? nil : .startPrimary(synchronousStandby: standby)
    case .primary(_, let synchronous, _):
      if synchronous == standby, standby == nil || memory.synchronized == standby { return nil }
      return .synchronize(standby: standby)
    case .busy where !seen.isRecovering:
      return nil
    // Its promotion was recorded and then undone by a restart in the middle of it.
    case .standby, .busy:
      return .promote
    }
  }

  private func whileSyncing(
    _ seen: DatabaseObservation, _ standby: String, _ memory: inout DatabaseMemory
  ) -> DatabaseAction.Step? {
    guard case .primary(let position, let synchronous, let standbys) = seen.server else {
      return asPrimary(seen, synchronousTo: memory.committedTo == standby ? standby : nil, &memory)
    }
    if memory.admitted != standby || seen.hasLostSlot { return .admit(standby: standby) }
    if synchronous == standby, memory.synchronized == standby { return nil }
    guard let follower = standbys.first(where: { $0.name == standby && $0.isStreaming }) else { return nil }
    // Commits wait for the standby from here on, so it must have nearly caught up.
    let missing = position.rawValue - min(position.rawValue, follower.flushed.rawValue)
    guard missing < Self.nearlyThereBytes else { return nil }
    return .synchronize(standby: standby)
  }

  private func asSecondary(
    of primary: String, _ database: Database, _ seen: DatabaseObservation, mayCopy: Bool,
    _ memory: DatabaseMemory, _ state: State
  ) -> DatabaseAction.Step? {
    guard let upstream = upstream(primary, database, state) else { return nil }
    if case .primary = seen.server { return .stop }
    guard mayCopy else {
      // The real secondary's data records a step of this incarnation. Other data, such as that of a disk
      // which was unmounted meanwhile, may lack commits and must not count.
      return seen.epoch < database.incarnation ? nil : follow(upstream, seen, isStalled: false)
    }
    if case .present(let identifier, _, _, _) = seen.data, identifier == database.systemIdentifier,
      !memory.needsCopy
    {
      return follow(upstream, seen, isStalled: memory.progress.isStalled)
    }
    return seen.server == .stopped ? .clone(from: upstream) : .stop
  }

  private func follow(
    _ upstream: DatabaseAction.Upstream, _ seen: DatabaseObservation, isStalled: Bool
  ) -> DatabaseAction.Step? {
    if case .standby(_, _, _, let name, let host) = seen.server, name == upstream.standbyName,
      host == upstream.address, !isStalled
    {
      return nil
    }
    return seen.data == .absent ? nil : .follow(upstream)
  }

  // MARK: Results and observations

  mutating func didFinish(_ action: DatabaseAction, at now: Instant) {
    var memory = databaseMemories[action.specification.name] ?? DatabaseMemory()
    memory.forgetConfiguration(unlessOf: action.specification)
    switch action.step {
    case .admit(let standby): memory.admitted = standby
    case .synchronize(let standby), .startPrimary(let standby):
      // The driver reported its observation before the step ended, so all asynchronous commits precede the
      // observed position.
      memory.synchronized = standby
      if let standby { memory.committedTo = standby }
      memory.barrier = databases[action.specification.name]?.position(waitingFor: standby)
    case .clone:
      (memory.needsCopy, memory.isDamaged) = (false, false)
      memory.failedCopies = nil
      memory.progress.restart()
    case .follow:
      memory.progress.didExamine()
    case .retire:
      memory = DatabaseMemory()
    case .configure(let upstream):
      memory.configured = .init(specification: action.specification, isPrimary: upstream == nil)
      memory.configuredAt = now
    case .initialize, .stop, .promote, .maintain: break
    }
    databaseMemories[action.specification.name] = memory
  }

  mutating func didFail(_ action: DatabaseAction, _ reason: String, isRefused: Bool, at now: Instant) {
    let name = action.specification.name
    databaseMemories.update(name) { memory in
      memory.forgetConfiguration(unlessOf: action.specification)
      guard memory.epoch == action.epoch else { return }
      switch action.step {
      case .follow where isRefused:
        memory.needsCopy = true
      case .clone:
        memory.failedCopies = .init(
          count: (memory.failedCopies?.count ?? 0) + 1, reason: reason, at: now,
          isRequested: action.request != nil)
      default: break
      }
    }
    // `databaseProblems` reports it, with the delay.
    if case .clone = action.step { attempts.forgetFailures(of: .database(name)) }
  }

  mutating func didValidate(_ specification: DatabaseSpecification, _ verdict: ParameterVerdict) {
    var memory = databaseMemories[specification.name] ?? DatabaseMemory()
    memory.verdict = verdict
    databaseMemories[specification.name] = memory
  }

  mutating func observe(_ seen: DatabaseObservation, at now: Instant) {
    databases[seen.database] = seen
    databaseMemories.update(seen.database) { memory in
      if seen.server != .stopped, seen.server != .busy { memory.isDamaged = seen.isDamaged }
      switch seen.server {
      case .primary:
        if memory.synchronized != nil, memory.barrier == nil {
          memory.barrier = seen.position(waitingFor: memory.synchronized)
        }
        if memory.isCertain(of: seen) { memory.hasCaughtUp = true }
      case .stopped, .standby:
        memory.hasCaughtUp = false
        memory.synchronized = nil
        memory.barrier = nil
      case .busy:
        break
      }
    }
  }

  /// The observation to report. A standby counts as synchronous only once it also holds every commit from
  /// before synchronous replication began.
  func report(_ seen: DatabaseObservation, _ state: State) -> DatabaseObservation {
    let memory = databaseMemories[seen.database]
    var reported = seen
    reported.verdict = memory?.verdict
    if let warning = stopWarnings[seen.database] { reported.warnings.append(warning.message) }
    reported.maintenance.verdict = memory?.maintenance.verdict
    reported.maintenance.vacuumed = memory?.maintenance.vacuumed ?? 0
    guard case .primary(let position, let synchronous?, let standbys) = seen.server else { return reported }
    let isCertain = memory?.isCertain(of: seen) == true
    reported.server = .primary(
      position: position, synchronousStandby: isCertain ? synchronous : "", standbys: standbys)
    // A joining secondary holds nothing up: commits made before it were acknowledged without it.
    if case .sync? = state.databases[seen.database, \.mode] {
      reported.awaitsStandby = !isCertain && memory?.hasCaughtUp != true
    }
    return reported
  }

  func fill(_ report: inout Report, _ state: State, _ facts: LocalFacts) {
    report.databases = databases.values.map {
      let seen = self.report($0, state)
      guard state.featureLevel < .passesOverUnknownFields else { return seen }
      return DatabaseObservation(
        database: seen.database, data: seen.data, server: seen.server, epoch: seen.epoch)
    }
  }
}

extension DatabaseMemory {
  /// Whether commits wait for the standby, and it holds all that were made before they did.
  fileprivate func isCertain(of seen: DatabaseObservation) -> Bool {
    guard case .primary(_, let synchronous?, let standbys) = seen.server, synchronized == synchronous,
      let barrier
    else { return false }
    return standbys.contains { $0.name == synchronous && $0.flushed >= barrier }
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

extension DatabaseObservation {
  func isFollowed(by standby: String) -> Bool {
    guard case .primary(_, _, let standbys) = server else { return false }
    return standbys.contains { $0.name == standby && $0.isStreaming }
  }

  /// The primary's WAL position, if commits already wait for the standby; nil otherwise.
  fileprivate func position(waitingFor standby: String?) -> LSN? {
    if case .primary(let position, standby, _) = server { position } else { nil }
  }
}
