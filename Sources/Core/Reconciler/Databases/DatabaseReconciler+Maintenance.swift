import Cluster
import Timing

/// The results of this process's maintenance steps. After a restart the steps are simply taken again.
struct MaintenanceMemory: Hashable, Sendable {
  var verdict: MaintenanceObservation.Verdict?
  var vacuumed: Int64 = 0
  var tunedAt: Instant?
}

extension DatabaseReconciler {
  /// How soon a table that was created later gets its settings.
  private static let tuningInterval = Duration.seconds(30)
  /// Attempts at a check or a conversion that ended without a result.
  private static let mostAttempts = 3

  /// Adds the steps of an upgrade and a vacuum. Returns whether the server is theirs, so that replication must wait.
  mutating func maintain(
    _ database: Database, _ seen: DatabaseObservation, _ state: State, others: [Report], at now: Instant,
    _ desired: inout [Action]
  ) -> Bool {
    guard database.upgrade != nil || database.vacuum != nil || database.specification.profile != nil else {
      return false
    }
    let name = database.specification.name
    let memory = databaseMemories[name]?.maintenance ?? MaintenanceMemory()
    let converts = database.isConverting(on: node)
    let exclusive = converts ? conversion(database, seen, memory) : aftermath(database, seen)
    let background = backgroundSteps(database, seen, memory, others: others, at: now)
    for step in [exclusive].compactMap(\.self) + background {
      desired.append(.database(action(.maintain(step), of: database, state)))
    }
    // A step that is no longer needed is no longer a problem.
    let needed = background.map { $0.target(of: name) }
    attempts.forgetFailures {
      $0.name == name && MaintenanceStep.kinds.contains($0.kind) && !needed.contains($0)
    }
    return converts || exclusive != nil
  }

  private func conversion(_ database: Database, _ seen: DatabaseObservation, _ memory: MaintenanceMemory)
    -> MaintenanceStep?
  {
    guard let upgrade = database.upgrade, seen.maintenance.convertedFor != upgrade.id else { return nil }
    let hasFailed = memory.verdict?.upgrade == upgrade.id && memory.verdict?.failure != nil
    return hasFailed ? nil : .convert(upgrade.id, version: upgrade.to)
  }

  /// Brings the node's directories in line with a conversion that was committed, rolled back or abandoned.
  private func aftermath(_ database: Database, _ seen: DatabaseObservation) -> MaintenanceStep? {
    let hasSuccessor = seen.keeps(database.systemIdentifier)
    if let replaced = database.replacedIdentifier {
      // A secondary gets a copy. A primary without the converted data keeps its old data, for a rollback.
      let mustYield = seen.systemIdentifier == replaced && (hasSuccessor || database.primary != node)
      if mustYield || seen.data == .absent && hasSuccessor { return .exchange(retiring: replaced) }
    }
    var isConverting = false
    if case .database(let action)? = attempts.action(on: .database(seen.database)) {
      if case .maintain(.convert) = action.step { isConverting = true }
    }
    let isNeeded = seen.maintenance.converted?.systemIdentifier == database.systemIdentifier
    return isConverting || seen.maintenance.hasConversion && !isNeeded ? .cleanUp : nil
  }

  private func backgroundSteps(
    _ database: Database, _ seen: DatabaseObservation, _ memory: MaintenanceMemory, others: [Report],
    at now: Instant
  ) -> [MaintenanceStep] {
    var steps: [MaintenanceStep] = []
    if let upgrade = database.activeUpgrade, upgrade.phase == .checking, database.members.contains(node),
      memory.verdict?.upgrade != upgrade.id, seen.maintenance.installed.contains(upgrade.to)
    {
      steps.append(.check(upgrade.id, version: upgrade.to))
    } else if database.upgrade?.phase == .finished, let replaced = database.replacedIdentifier,
      seen.maintenance.kept.contains(where: { $0.systemIdentifier == replaced }),
      servesPresentData(of: database, own: seen, others: others)
    {
      steps.append(.discard(replaced))
    }
    guard database.primary == node, case .primary = seen.server, !database.isPaused,
      database.activeUpgrade == nil
    else { return steps }
    if database.specification.profile != nil, now.isDue(every: Self.tuningInterval, last: memory.tunedAt) {
      steps.append(.tuneTables)
    }
    if let run = database.vacuum, run.finishedAt == nil, run.startedAt != memory.vacuumed,
      database.specification.vacuumSchedule != nil
    {
      steps.append(.vacuum(startedAt: run.startedAt))
    }
    return steps
  }

  /// Whether the primary is heard to run on the database's present data, and that data is intact.
  private func servesPresentData(of database: Database, own: DatabaseObservation, others: [Report]) -> Bool {
    var copies = DatabaseCopies(database)
    for report in others { copies.add(report, isFresh: true) }
    copies.add(own, on: node)
    guard let seen = database.primary.flatMap({ copies[$0] }) else { return false }
    return seen.isIntactPrimary && seen.systemIdentifier == database.systemIdentifier
  }

  mutating func didEnd(
    _ step: MaintenanceStep, _ action: DatabaseAction, _ result: ActionResult, at now: Instant
  ) {
    var memory = databaseMemories[action.specification.name] ?? DatabaseMemory()
    defer { databaseMemories[action.specification.name] = memory }
    // The driver is sure of a refusal. Another failure may be this manager's own shutdown.
    var isFinal = true
    if case .failed = result { isFinal = attempts.failureCount(of: .database(action)) >= Self.mostAttempts }
    switch step {
    case .check(let id, _) where isFinal:
      memory.maintenance.verdict = .init(upgrade: id, phase: .checking, failure: result.failure)
    case .convert(let id, _) where isFinal && result.failure != nil:
      memory.maintenance.verdict = .init(upgrade: id, phase: .converting, failure: result.failure)
    case .exchange:
      memory.configured = nil
      memory.synchrony = .off
      memory.maintenance.tunedAt = nil
    // A stop does not depend on it, so a failure ends the wait too.
    case .checkpoint: plannedStops.update(action.specification.name) { $0.hasCheckpoint = true }
    case .tuneTables where result.failure == nil: memory.maintenance.tunedAt = now
    case .vacuum(let startedAt) where result.failure == nil: memory.maintenance.vacuumed = startedAt
    default: break
    }
  }
}

extension MaintenanceStep {
  fileprivate static let kinds: [ResourceID.Kind] = [.databaseUpgrade, .databaseTables, .databaseVacuum]

  /// Steps on the same resource wait for each other.
  func target(of database: String) -> ResourceID {
    switch self {
    case .convert, .cleanUp, .exchange: .database(database)
    case .check, .discard: .maintenance(.databaseUpgrade, of: database)
    case .tuneTables: .maintenance(.databaseTables, of: database)
    case .vacuum: .maintenance(.databaseVacuum, of: database)
    case .checkpoint: .maintenance(.databaseCheckpoint, of: database)
    case .endBlockingReaders: .maintenance(.databaseReaders, of: database)
    }
  }
}

extension Database {
  /// Whether an upgrade is converting the data on this node.
  fileprivate func isConverting(on node: String) -> Bool {
    guard let upgrade = activeUpgrade else { return false }
    return upgrade.phase == .converting && upgrade.node == node
  }
}
