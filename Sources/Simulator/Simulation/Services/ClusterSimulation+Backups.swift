import Cluster
import Manager
import Raft

/// The repository and the nodes' backup drivers. A backup is a copy of the primary's flushed WAL, and a restore goes back
/// to the newest one. The archive is modelled only as far as which history writes into which stanza. A staging system
/// shares the repository, and always has the newest backup.
struct BackupModel: Sendable {
  struct Run: Sendable {
    var token: String
    /// The process generation of the manager whose driver runs it.
    var life: Int
    var endsAt: Instant
    var outcome: BackupOutcome
  }

  var newest: DatabaseModel?
  /// When it was made, in Unix seconds.
  var newestTime: Int64 = 0
  /// The histories of the simulated cluster, oldest first.
  var written: [BackupHistory] = []
  /// By machine.
  var runs: [Int: Run] = [:]
  /// Restored data by machine and token.
  var restored: [Int: [String: DatabaseModel]] = [:]
  /// The `DatabaseModel.history` that each stanza has archived.
  var histories: [String: UInt64] = [:]
}

extension ClusterSimulation {
  private static let backupTime = Duration.seconds(2)

  mutating func apply(_ plan: BackupPlan, on index: Int, life: Int) -> ActionResult {
    // The driver is a part of its manager's process.
    guard isAlive(index, life) else { return .done }
    let tokens = plan.work.map(\.token) + plan.seeds
    backups.restored[index] = backups.restored[index]?.filter { tokens.contains($0.key) }
    guard let work = plan.work.first else {
      backups.runs[index] = nil
      return .done
    }
    if let run = backups.runs[index], run.token == work.token, run.life == life { return .done }
    let outcome = carryOut(work, on: index)
    backups.runs[index] = .init(
      token: work.token, life: life, endsAt: now + Self.backupTime, outcome: outcome)
    schedule(.notice(machine: index), after: Self.backupTime)
    return .done
  }

  private mutating func carryOut(_ work: BackupWork, on index: Int) -> BackupOutcome {
    guard work.request.kind != .backup else {
      guard let server = machines[index].databases[work.specification.name], server.isServing else {
        return BackupOutcome(.failed, "the server does not run as the primary")
      }
      backups.newest = server
      backups.newestTime = wallMilliseconds(of: index) / 1_000
      record(backupFor: work)
      counters[.backups] += 1
      return BackupOutcome(.succeeded, "backed up")
    }
    guard let backup = backups.newest else { return BackupOutcome(.failed, "there is no backup") }
    let staging = BackupHistory(
      stanza: "staging", cluster: "staging", restoredFrom: backups.written.last?.stanza,
      backups: [.init(label: "staging", isFull: true, ended: backups.newestTime + 1)])
    var choice = work.choose(among: backups.written + [staging])
    // The operator follows the refusal's advice.
    if case .onlyEarlier(let stanza) = choice { choice = .history(stanza) }
    guard case .history(let stanza) = choice else { return BackupOutcome(.failed, "no history is its own") }
    if stanza == staging.stanza {
      violate(.restoreIsClean, "\(machines[index].name) restores another cluster's history")
    }
    var outcome = BackupOutcome(.succeeded, "restored")
    guard work.request.kind == .restore else { return outcome }
    backups.restored[index, default: [:]][work.token] = backup
    if work.reportsOrigin {
      outcome.origin = RestoreOrigin(
        cluster: work.owners.first?.cluster ?? "", stanza: stanza, label: work.token)
    }
    return outcome
  }

  private mutating func record(backupFor work: BackupWork) {
    guard let stanza = work.specification.backup?.stanza else { return }
    let earlier = backups.written.first { $0.stanza == stanza }?.backups ?? []
    backups.written.removeAll { $0.stanza == stanza }
    backups.written.append(
      BackupHistory(
        stanza: stanza, cluster: work.owners.first?.cluster,
        backups: earlier + [.init(label: work.token, isFull: true, ended: backups.newestTime)]))
  }

  func backupObservation(on index: Int) -> BackupObservation? {
    guard let run = backups.runs[index], run.life == machines[index].life else { return nil }
    var seen = BackupObservation()
    (seen.token, seen.outcome) = (run.token, now >= run.endsAt ? run.outcome : nil)
    return seen
  }

  /// The restored data begins a new history. From here on, a row that another server acknowledges breaks `oneWriter`.
  mutating func startRestored(_ token: String, _ model: inout DatabaseModel, of name: String, on index: Int)
    -> ActionResult?
  {
    // The step was carried out before.
    if model.history == fnv1a(token.utf8) {
      model.startPrimary()
      return nil
    }
    guard let data = backups.restored[index]?[token] else { return .failed("the restored data is gone") }
    if model.identifier != nil {
      violate(.restoreIsClean, "\(machines[index].name) restored \(name) over data that was not set aside")
    }
    checkTasksStopped(for: name)
    counters[.restores] += 1
    model.copy(data)
    model.history = fnv1a(token.utf8)
    model.timeline += 1
    model.fence = PrimaryFence(at: now)
    model.promote(endOfRecovery: model.history)
    promotions[name] = model.timeline
    acknowledgedRows[name] = Acknowledged(mark: model.wal.mark, machine: index)
    return nil
  }

  private mutating func checkTasksStopped(for name: String) {
    guard let state = newestState, let database = state.databases[name] else { return }
    for machine in machines where machine.isOn && state.nodes[machine.name]?.health == .ready {
      guard
        let old = machine.containers.running.first(where: {
          $0.condition == .running && state.predatesRestore($0.task, ofStack: database.stack)
        })
      else { continue }
      // A node that has just returned stops them at once.
      if now - disturbedAt > .seconds(5) {
        violate(.restoreIsClean, "\(old.name) still runs with what it read from the replaced data")
      }
    }
  }

  mutating func checkFreshBackup(before task: Task) {
    guard let state = newestState, let run = state.run(of: task), backups.newestTime < run.due,
      state.services[task.service]?.specification.labels[Service.backupFirstLabel] != nil
    else { return }
    violate(.backupBeforeJob, "\(task.containerName) starts without a backup made since it was due")
  }

  mutating func checkStanza(of specification: DatabaseSpecification, _ model: DatabaseModel, on index: Int) {
    guard model.server == .primary, let stanza = specification.backup?.stanza else { return }
    if backups.histories[stanza, default: model.history] != model.history {
      violate(.restoreIsClean, "\(machines[index].name) archives a second history into stanza \(stanza)")
    }
    backups.histories[stanza] = model.history
  }

  /// The database's stack with `backup:`. Only a year's first minute is scheduled.
  func stackWithBackups(_ database: Database, in state: State) -> Stack {
    var specification = database.specification
    specification.backup = (try? Schedule("@yearly")).map {
      BackupSettings(repository: "/backups", schedule: $0)
    }
    let services = state.declaredServices(ofStack: database.stack)
    return addingIngress(to: Stack(name: database.stack, services: services, databases: [specification]))
  }
}
