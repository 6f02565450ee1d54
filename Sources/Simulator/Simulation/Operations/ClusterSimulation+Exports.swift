import APIDocuments
import Cluster
import Manager
import Raft
import ServerSupport

/// An admin's request about the cluster's own backup.
public enum ExportRequest: String, Hashable, Sendable, CaseIterable {
  /// With a repository that begins empty.
  case enable
  /// Enables it with a repository that has another cluster's export: by mistake, with `--start-over`, or as a recovery
  /// from that export does.
  case misdirect
  case startOver = "start-over"
  case inherit
  case backup, drill, disable
}

/// The repositories of the cluster's exports.
struct ExportModel: Sendable {
  struct Export: Sendable {
    let record: ExportRecord
    /// The recoveries and the index of the state that it was made from.
    let origin: (UInt64, Index)
    /// Nil for the other cluster's.
    let content: ClusterExport?
  }

  static let own = "/exports"
  static let shared = "/shared"
  static let foreign = ExportRecord(
    label: "last", cluster: ExampleStack.lost, history: ExampleStack.lost,
    position: ExportPosition(epoch: 1, number: 900), token: "", startedMilliseconds: 0)

  /// Each in the order of its positions. Looked up only.
  var repositories = [shared: [Export(record: foreign, origin: (0, 0), content: nil)]]
  var isUsed = false
  /// An admin has allowed the cluster to follow the other one.
  var mayTakeOver = false
  /// The last entry for which the newest export was compared with the state.
  var comparedAt: Index = 0
  /// Since when the log has awaited the export after this one.
  var awaited: (since: Instant, after: Index?)?
}

// MARK: Requests, and the driver's work as in `ExportRun`

extension ClusterSimulation {
  mutating func operate(_ request: ExportRequest, via index: Int) -> [UInt64] {
    guard let yearly = try? Schedule("@yearly") else { return [] }
    var settings = BackupSettings(
      repository: request == .enable ? ExportModel.own : ExportModel.shared, schedule: yearly)
    settings.passphrase = "of the admins"
    settings.retention = 2
    settings.isRetentionInDays = false
    exports.isUsed = true
    if request == .startOver || request == .inherit { exports.mayTakeOver = true }
    let change: ClusterBackupChange =
      switch request {
      case .enable, .misdirect, .startOver: .enable(settings, startsOver: request == .startOver)
      case .inherit: .inherit(settings, after: ExportModel.foreign.name)
      case .backup: .run(.begin(BackupRequest(.backup)))
      case .drill: .run(.begin(BackupRequest(.drill)))
      case .disable: .disable
      }
    return [submit(.clusterBackup(change), to: index)]
  }

  mutating func perform(_ job: ExportJob, on index: Int) -> BackupOutcome {
    guard !backups.isDown else { return Self.repositoryDown }
    let records = exports.repositories[job.settings.repository, default: []].map(\.record)
    func success(_ record: ExportRecord) -> BackupOutcome {
      var outcome = BackupOutcome(.succeeded, "export \(record.label)")
      outcome.label = record.label
      return outcome
    }
    guard job.run.request.kind == .backup else {
      guard let newest = records.last, !job.lacksLastExport(among: records) else {
        return BackupOutcome(.damaged, "the newest export is missing")
      }
      return success(newest)
    }
    switch job.admission(among: records, hasUnreadable: false, label: job.run.token) {
    case .refused(let outcome): return outcome
    case .stored(let record): return success(record)
    case .store(let record):
      guard let state = machines[index].process?.read({ $0.state }),
        state.clusterBackup.backups.run?.token == job.run.token
      else { return BackupOutcome(.failed, "the run has ended meanwhile") }
      store(.init(record: record, origin: state.origin, content: state.comparableExport), by: job)
      return success(record)
    }
  }

  private mutating func store(_ export: ExportModel.Export, by job: ExportJob) {
    noteOutsideEffect("stores an export")
    let before = exports.repositories[job.settings.repository, default: []]
    var after = (before + [export]).sorted { $0.record.position < $1.record.position }
    let expired = job.expired(among: after.map(\.record), after: export.record)
    after.removeAll { expired.contains($0.record) }
    exports.repositories[job.settings.repository] = after
    counters[.exports] += 1
    if expired.contains(ExportModel.foreign)
      || before.last?.record == ExportModel.foreign && !exports.mayTakeOver
    {
      violate(.exportsMoveForward, "export \(export.record.label) displaces another cluster's")
    }
    if let former = before.last, (after.last?.origin ?? (0, 0)) < former.origin, !job.run.request.startsOver {
      violate(.exportsMoveForward, "export \(export.record.label) displaces that of a later state")
    }
  }
}

// MARK: Checks

extension ClusterSimulation {
  /// `Invariant.exportIsCurrent`. Call it once a second.
  mutating func checkExport() {
    guard exports.isUsed, let state = newestState else { return }
    let backups = state.clusterBackup.backups
    let isAwaited =
      backups.run != nil
      || state.clusterBackup.settings != nil && backups.lacksBackup && !backups.isSuspended
        && !state.isRehearsal
    if !isAwaited || !state.nodes.values.contains(where: \.canStoreExports) {
      exports.awaited = nil
    } else if exports.awaited == nil || exports.awaited?.after != backups.lastGoodBackup?.id {
      exports.awaited = (now, backups.lastGoodBackup?.id)
    }
    guard let settings = state.clusterBackup.settings, !backups.lacksBackup,
      exports.comparedAt != state.appliedIndex
    else { return }
    exports.comparedAt = state.appliedIndex
    let newest = exports.repositories[settings.repository]?.last
    // The managers that run may lack entries which the export has.
    if let newest, newest.origin > state.origin { return }
    guard newest?.content != state.comparableExport else { return }
    violate(
      .exportIsCurrent,
      "no export is due at entry \(state.appliedIndex), but that of entry \(newest?.origin.1 ?? 0) differs")
  }

  /// Nil unless an export is later than the delay that follows every change.
  var exportShortfall: String? {
    guard let awaited = exports.awaited, now - awaited.since > .seconds(10) else { return nil }
    return "the cluster's latest changes are in no export"
  }
}

extension State {
  fileprivate var origin: (UInt64, Index) { (recoveries, appliedIndex) }

  /// The real export, without the parts that change by themselves.
  fileprivate var comparableExport: ClusterExport {
    var view = ClusterView.stopped(node: "")
    view.state = self
    var export = ViewReader(view).export
    export.appliedIndex = 0
    export.omissions = nil
    export.soleCopies = export.soleCopies?.withoutPositions
    return export
  }
}
