import Timing
public import WireFormat

/// The cluster's backup of itself: a manager stores an export in a repository after each change.
///
/// No stack or secret holds its settings, and workers do not get it, so a deployer can neither read nor change them.
public struct ClusterBackup: Hashable, Sendable {
  /// The cluster backup's name in problems, and its directory in the repository. No database or volume can
  /// have this name.
  public static let name = "_cluster"

  /// The settings, or nil while the cluster backup is disabled.
  public internal(set) var settings: BackupSettings?
  /// The settings that the run is trying. They replace `settings` only if it succeeds.
  public internal(set) var candidate: BackupSettings?
  /// The last run whose `candidate` was dropped.
  public internal(set) var rejection: BackupResult?
  /// The state of the backups. Its `awaitedSinceMilliseconds` is the time of the oldest change that no export
  /// has.
  public internal(set) var backups = Backups()
  /// The time of the first change after the running export began.
  var changedMilliseconds: Int64?
  /// A name that tells this cluster's exports from those of others, which may have the same name. It is set
  /// once.
  public internal(set) var history = ""
  /// The `ExportRecord.name` of the newest export when the cluster was recovered, until its own first export follows that.
  public internal(set) var predecessor: String?
  /// The token of the first attempt since the last success. A failed attempt may have stored its export.
  var series: String?
  /// The `ExportPosition.number` of the last attempt, and of the last that succeeded in this repository.
  var lastNumber: UInt64 = 0
  var storedNumber: UInt64 = 0

  public init() {}
}

/// An intent about the cluster's backup. Only admins and the leader submit one.
public enum ClusterBackupChange: Hashable, Sendable {
  /// Stores an export with these settings, and keeps them if that succeeds.
  case enable(BackupSettings, startsOver: Bool)
  /// The cluster is being recovered. Once that is confirmed, it writes after this export, if that is still the newest.
  case inherit(BackupSettings, after: String)
  case disable
  /// Begins a backup or a drill, for an operator or when one is due; or cancels it.
  case run(BackupChange)
  // MARK: Decisions of the leader
  /// The run's node does not work on it, so another begins it again.
  case reassign(token: String, node: String)
  case finish(token: String, BackupOutcome)

  var summary: String {
    switch self {
    case .enable(let settings, let startsOver):
      "back the cluster up to \(settings.location.prefix(300))" + (startsOver ? ", starting over" : "")
    case .inherit(let settings, _): "continue the cluster's backups in \(settings.location.prefix(300))"
    case .disable: "stop backing the cluster up"
    case .run(.begin(let request)) where request.startsOver: "the cluster's backup: start over"
    case .run(let change): "the cluster's backup: \(change.summary)"
    case .reassign(let token, let node): "\(node) takes over run \(token) of the cluster's backup"
    case .finish(let token, let outcome):
      "run \(token) of the cluster's backup \(outcome.verdict == .succeeded ? "succeeded" : "failed")"
    }
  }
}

extension Node {
  /// A worker has only a part of the state, and a node without containers has no driver for restic.
  public var canStoreExports: Bool {
    description.isManager && description.runsContainers && isRemovedManager != true
  }
}

// MARK: Coding

extension ClusterBackup: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &settings)
    coder.field(2, &candidate)
    coder.field(3, &rejection)
    coder.field(4, &backups, unless: .blank)
    coder.field(5, &changedMilliseconds)
    coder.field(6, &history)
    coder.field(7, &predecessor)
    coder.field(8, &lastNumber)
    coder.field(9, &storedNumber)
    coder.field(10, &series)
  }
}

extension ClusterBackupChange: WireRecord {
  public static let blank = disable

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a change of the cluster's backup") {
      $0.add(1, at: 1, 2, Self.enable) {
        if case .enable(let settings, let startsOver) = $0 { (settings, startsOver) } else { nil }
      }
      $0.add(2, at: 1, 2, Self.inherit) {
        if case .inherit(let settings, let export) = $0 { (settings, export) } else { nil }
      }
      $0.add(3, .disable)
      $0.add(4, Self.run) { if case .run(let change) = $0 { change } else { nil } }
      $0.add(5, at: 1, 2, Self.reassign) {
        if case .reassign(let token, let node) = $0 { (token, node) } else { nil }
      }
      $0.add(6, at: 1, 2, Self.finish) {
        if case .finish(let token, let outcome) = $0 { (token, outcome) } else { nil }
      }
    }
  }
}
