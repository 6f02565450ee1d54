public import Raft

/// One database server of the node, running or not.
public struct DatabaseObservation: Hashable, Sendable {
  /// The content of the data directory.
  public enum Data: Hashable, Sendable {
    /// Nothing, or the remains of an unfinished copy.
    case absent
    /// `standby`: the directory is marked to start as a standby. `shutdown`: the end of the shutdown
    /// checkpoint's record, if the server was stopped cleanly as a primary. A standby that has received the
    /// WAL up to there has all commits.
    case present(systemIdentifier: UInt64, timeline: UInt64, standby: Bool, shutdown: LSN?)
  }

  public enum Server: Hashable, Sendable {
    case stopped
    /// The process runs, but does not accept connections.
    case busy
    /// `synchronousStandby`: the standby that all commits wait for; empty while only some may wait; nil if
    /// none waits.
    case primary(position: LSN, synchronousStandby: String?, standbys: [Standby])
    /// `streaming`: the WAL receiver is connected. `upstream`: its primary_conninfo's host.
    case standby(received: LSN, replayed: LSN, streaming: Bool, name: String, upstream: String)
  }

  /// A connected standby, as the primary sees it.
  public struct Standby: Hashable, Sendable {
    public var name: String
    public var isStreaming: Bool
    public var isSynchronous: Bool
    public var flushed: LSN

    public init(name: String, isStreaming: Bool, isSynchronous: Bool, flushed: LSN) {
      self.name = name
      self.isStreaming = isStreaming
      self.isSynchronous = isSynchronous
      self.flushed = flushed
    }
  }

  public var database: String
  public var data: Data
  public var server: Server
  /// The highest epoch an action was taken under, across restarts.
  public var epoch: UInt64
  /// The server is starting as a standby. It may refuse connections for as long as its primary is down.
  public var isRecovering: Bool
  public var health = Health.healthy
  /// The server is shutting down and takes no more clients.
  public var isStopping = false
  /// The server rejects clients: see `PrimaryFence`.
  public var isFenced = false
  /// A streaming standby's node gets answers from the primary's server.
  public var reachesPrimary = false
  /// How long a primary has had no reply from its synchronous standby; nil while it replies.
  public var standbySilence: Duration?
  /// A primary has started with a synchronous standby, which has not received all of its WAL yet.
  public var awaitsStandby = false
  /// Postgres has invalidated a standby's replication slot.
  public var hasLostSlot = false
  public var maintenance = MaintenanceObservation()
  /// Parameters whose new values need a restart, sorted.
  public var pendingRestart: [String] = []
  /// The last `DatabaseRequest` that the node has carried out; 0 if none.
  public var completedRequest: Index = 0
  /// The node's result for the current `ParameterChange`.
  public var verdict: ParameterVerdict?
  /// Messages for operators, a line each.
  public var warnings: [String] = []
  /// Nil for a database without backups.
  public var backup: BackupObservation?
  /// A standby receives WAL without replaying it, as when its limits are below its primary's.
  public var isReplayPaused = false
  /// The server's settings differ from those that the manager gave it, or have to change: `configure` corrects that.
  public var needsConfiguration = false
  /// The server is stopped, and its data is a standby's that has never taken a commit of its own.
  public var isUnpromoted = false
  public var findings: [ServerFinding] = []
  /// The versions of the libraries that compare text, by the names `glibc` and `ICU`; an unknown one is missing.
  public var collationVersions: [Setting] = []

  /// The result of the health probe, which commits on a new connection.
  public enum Health: UInt64, Hashable, Sendable {
    /// The probe succeeds, or the server is not running, starting or stopping.
    case healthy = 0
    /// Slow to answer, or out of connections.
    case overloaded = 1
    /// No new connection has committed for 10 s.
    case hung = 2
    case diskFull = 3
    /// The server runs, but cannot open the site's database.
    case damaged = 4
  }

  public init(database: String, data: Data, server: Server, epoch: UInt64, isRecovering: Bool = false) {
    self.database = database
    self.data = data
    self.server = server
    self.epoch = epoch
    self.isRecovering = isRecovering
  }
}

extension DatabaseObservation {
  /// `health` has one value, and a full disk or a hung server takes precedence there.
  public var isDamaged: Bool { health == .damaged || findings.contains { $0.kind == .damaged } }

  /// Why a secondary does not count as in sync although it may have every commit; nil if it can be promoted.
  public var promotionObstacle: String? {
    if isDamaged { return "its data is damaged" }
    if isReplayPaused { return "its WAL replay is paused" }
    return lacks(version: maintenance.version) ? "Postgres \(maintenance.version) is not installed" : nil
  }

  /// Whether a working primary may be stopped in favour of this server.
  public var allowsSwitchover: Bool { promotionObstacle == nil && health != .hung && health != .diskFull }

  /// Whether the node is known not to have the programs of a major version. 0 stands for an unknown version.
  public func lacks(version: Int) -> Bool {
    version != 0 && !maintenance.installed.isEmpty && !maintenance.installed.contains(version)
  }
}
