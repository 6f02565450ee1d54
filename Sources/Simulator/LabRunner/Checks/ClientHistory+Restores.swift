import APIDocuments
import Simulation

/// The data that restores, copies and releases give up. simulations/real-zones.md gives the rules.
extension ClientHistory {
  /// The containers' clock counts hundredths of a second.
  static let clockStep = 0.01

  var dataChecks: DataChecks {
    let accepted = acceptedLosses
    let rows = writes.map { write in
      let isGivenUp = write.database == database && accepted.contains { $0.contains(write.answered) }
      return DataChecks.Write(
        store: write.database, items: write.rows, session: write.sent, sent: write.sent,
        acknowledged: write.timeline == nil || isGivenUp ? nil : write.answered)
    }
    return DataChecks(
      writes: rows + files, replacements: restoredDatabases + restoredVolumes + releasedVolumes)
  }

  var restoredDatabases: [DataChecks.Replacement] {
    log.runs.compactMap { run in
      guard let (database, time) = log.opening(by: run) else { return nil }
      let source = run.kind == .copy ? run.other : run.kind == .jointRestore ? database : run.subject
      let point = run.kind == .jointRestore ? newestBackup(before: run) : point(of: run, in: source)
      return .init(store: database, time: time, source: (source, point))
    }
  }

  private func point(of run: DataRun, in source: String) -> ClosedRange<Double> {
    let end = run.done[.working] ?? run.began
    let requests = requests(of: run)
    let targets = requests.compactMap(\.order?.point)
    if let first = targets.min(), let last = targets.max() {
      return first - Self.clockStep...(targets.count == requests.count ? last + Self.clockStep : end)
    }
    // A copy has the newest commits only from a complete server on its own node.
    let modes = log.modes.filter { $0.database == source && $0.time <= end }
    let isComplete = modes.last.map { $0.name == Scenario.ModeName.sync.rawValue && $0.time <= run.began }
    guard run.mayEndEarly || run.kind == .copy && isComplete == false else { return run.began...end }
    return (backups(of: source, before: run).last { $0.succeeded != nil }?.began ?? run.began)...end
  }

  /// The request that began the run, or else those without an answer that may have.
  private func requests(of run: DataRun) -> [Call] {
    let possible = calls.filter {
      $0.order?.subject == run.subject && $0.called <= run.began + Self.clockStep
    }
    return possible.first { $0.index == run.id }.map { [$0] } ?? possible.filter { $0.result == .unknown }
  }

  private func backups(of subject: String, before run: DataRun) -> [DataRun] {
    log.runs.filter { $0.kind == .backup && $0.subject == subject && $0.id < run.id }
  }

  /// The last pass of the volume's newest good backup. One that failed later may be complete in the repository.
  private func newestBackup(before run: DataRun) -> ClosedRange<Double> {
    let backups = backups(of: run.subject, before: run).filter { $0.done[.lastPass] ?? $0.succeeded != nil }
    let good = backups.last { $0.succeeded != nil } ?? backups.first
    let end = backups.last.flatMap { $0.done[.lastPass] ?? $0.succeeded }
    return (good.map { $0.done[.stopping] ?? $0.began } ?? 0)...(end ?? run.began)
  }

  private var restoredVolumes: [DataChecks.Replacement] {
    log.runs.filter(\.subject.namesVolume).compactMap { run in
      let source = (run.subject, newestBackup(before: run))
      if run.kind == .restoreBeside, let time = run.succeeded {
        return .init(store: "\(run.subject).\(run.other)", time: time...time, source: source)
      }
      guard run.kind != .backup, let stopped = run.done[.stopping] else { return nil }
      // A volume has one run at a time, and a restore can take the place of one that is stuck.
      let end =
        run.succeeded ?? run.failed ?? log.runs.first { $0.subject == run.subject && $0.id > run.id }?.began
      return .init(
        store: run.subject, time: stopped...(end ?? .infinity), source: source,
        hasFailed: run.succeeded == nil)
    }
  }

  private var releasedVolumes: [DataChecks.Replacement] {
    var released: [(volumes: [String], time: Double)] = log.releases.map { release in
      // A node is forgotten only with volumes that no service mounts, and the store always mounts its own.
      let unmounted = volumeGroups.values.joined().filter { $0.hasPrefix(VolumeLayout.stackName + "/") }
      return (release.service.map { volumeGroups[$0] ?? [] } ?? unmounted, release.time)
    }
    for call in calls where call.result != .refused {
      guard let order = call.order, !order.abandoned.isEmpty else { continue }
      let run = log.runs.first {
        $0.kind == .restore && $0.subject == order.subject && $0.began >= call.called - Self.clockStep
      }
      if let time = run?.succeeded { released.append((order.abandoned, time)) }
    }
    return released.flatMap { volumes, time in Set(volumes).map { .init(store: $0, time: time...time) } }
  }
}
