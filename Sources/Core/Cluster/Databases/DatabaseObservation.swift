public import Raft

/// One database server of the node, running or not.
public struct DatabaseObservation: Hashable, Sendable {
  public var database: String
  public var data: Data
  public var server: Server
  /// The highest epoch an action was taken under, across restarts.
  public var epoch: UInt64
  /// The data may have been exchanged unseen: since the node's manager started, it has neither run as the primary nor
  /// caught up with it. The reconciler sets this.
  public var isUnproven = false
  /// The result of the health probe.
  public var responsiveness = Responsiveness.normal
  /// The running server has not passed the probe's test for damage since it started, or since that test last failed. So
  /// the lack of such a finding says nothing. Releases up to feature level 11 never set it.
  public var awaitsProbe = false
  /// How many of the guard's fences this process has learned of, including those that it never saw closed.
  public var fenceCount: UInt64 = 0
  /// Damage is recorded here and nowhere else.
  public var findings: [ServerFinding] = []
  public var incidents: [ServerIncident] = []
  /// Messages for operators, a line each.
  public var warnings: [String] = []
  @Indirect public var maintenance = MaintenanceObservation()
  /// The state of the backups, or nil for a database without backups.
  @Indirect public var backup: BackupObservation?
  /// The last `DatabaseRequest` that the node has carried out; 0 if none.
  public var completedRequest: Index = 0
  /// Parameters whose new values need a restart, sorted; then files, each after `replacedFilePrefix`.
  public var pendingRestart: [String] = []
  /// The `DatabaseSpecification.parameterFingerprint` that the node had last given the server when it read
  /// `pendingRestart`. Nil until this process has configured the server; releases up to feature level 12 never set it.
  public var parameterFingerprint: UInt64?
  /// The node's result for the current `ParameterChange`.
  public var verdict: ParameterVerdict?
  /// The server's settings differ from those that the manager gave it, or have to change: `configure` corrects that.
  public var needsConfiguration = false
  /// All that the database needs from this machine, each with its version or checksum; that is empty if the machine
  /// lacks it. `glibc` and `ICU` are the libraries that compare text, and the other names are phrases for messages.
  public var dependencies: [Setting] = []
  /// The result of the setup, or nil until the server has been given extensions, roles or a locale as the
  /// primary.
  public var setup: SetupResult?
  /// The names that `ALTER SYSTEM` has set, each with a checksum of its value, which may be a secret. Nil if unknown.
  public var overrides: [Setting]?

  public init(database: String, data: Data, server: Server, epoch: UInt64) {
    self.database = database
    self.data = data
    self.server = server
    self.epoch = epoch
  }

  /// The content of the data directory.
  public enum Data: Hashable, Sendable {
    /// The directory holds nothing, or the remains of an unfinished copy.
    case absent
    case present(Contents)

    public static func present(
      systemIdentifier: UInt64, timeline: UInt64, standby: Bool, shutdown: LSN?, end: LSN? = nil
    ) -> Data {
      .present(
        Contents(
          systemIdentifier: systemIdentifier, timeline: timeline,
          role: standby ? .standby(isUnpromoted: false) : .primary, shutdown: shutdown, end: end))
    }
  }

  public struct Contents: Hashable, Sendable {
    public var systemIdentifier: UInt64
    public var timeline: UInt64
    public var role: Role
    /// The end of the shutdown checkpoint's record, if the server was stopped cleanly as a primary. A standby that has
    /// received the WAL up to there has all commits.
    public var shutdown: LSN?
    /// The end of the last complete WAL record when the server was last stopped. Nil while it runs as the primary, and
    /// if that is unknown.
    public var end: LSN?
    /// The epoch in which the data was last copied or rewound; 0 if that is unknown.
    public var copiedIn: UInt64 = 0

    /// How the directory is marked to start.
    public enum Role: Hashable, Sendable {
      case primary
      /// `isUnpromoted`: the server is stopped, and has never taken a commit of its own.
      case standby(isUnpromoted: Bool)
    }

    public init(systemIdentifier: UInt64, timeline: UInt64, role: Role, shutdown: LSN? = nil, end: LSN? = nil)
    {
      self.systemIdentifier = systemIdentifier
      self.timeline = timeline
      self.role = role
      self.shutdown = shutdown
      self.end = end
    }
  }

  public enum Server: Hashable, Sendable {
    case stopped
    /// The process runs, but does not accept connections.
    case busy(Activity)
    case primary(Primary)
    case standby(Follower)

    public static func primary(position: LSN, synchronousStandby: String?, standbys: [Standby]) -> Server {
      .primary(Primary(position: position, synchronousStandby: synchronousStandby, standbys: standbys))
    }

    public static func standby(received: LSN, replayed: LSN, streaming: Bool, name: String, upstream: String)
      -> Server
    {
      .standby(
        Follower(
          received: received, replayed: replayed, link: streaming ? .unconfirmed : .closed, name: name,
          upstream: upstream))
    }
  }

  public enum Activity: Hashable, Sendable {
    /// The server is starting as a primary, overloaded or hung.
    case unknown
    /// The server is starting as a standby. It may refuse connections for as long as its primary is down.
    case recovering
    /// Shutting down.
    case stopping
  }

  /// A server that runs as a primary.
  public struct Primary: Hashable, Sendable {
    /// The end of the flushed WAL.
    public var position: LSN
    /// The standby that all commits wait for; empty while only some may wait; nil if none waits.
    public var synchronousStandby: String?
    public var standbys: [Standby]
    /// The server rejects clients: see `PrimaryFence`.
    public var isFenced = false
    /// How long its synchronous standby has not replied; nil while it replies.
    public var standbySilence: Duration?
    /// Whether the primary has started with a synchronous standby, which has not received all of its WAL yet.
    public var awaitsStandby = false
    /// Postgres has invalidated a standby's replication slot.
    public var hasLostSlot: Bool
    /// Whether the primary has a slot for a standby or a former primary.
    public var hasSlot = false

    public init(position: LSN, synchronousStandby: String?, standbys: [Standby], hasLostSlot: Bool = false) {
      self.position = position
      self.synchronousStandby = synchronousStandby
      self.standbys = standbys
      self.hasLostSlot = hasLostSlot
    }

    /// The standby of that name, if it streams.
    public func follower(_ name: String) -> Standby? { standbys.first { $0.name == name && $0.isStreaming } }
  }

  /// A server that runs as a standby.
  public struct Follower: Hashable, Sendable {
    public var received: LSN
    public var replayed: LSN
    public var link: Link
    public var name: String
    /// The host in the standby's `primary_conninfo`.
    public var upstream: String
    /// Whether the standby receives WAL without replaying it, as when its limits are below its primary's.
    public var isReplayPaused: Bool
    /// How long the oldest WAL that it has not replayed has been here; nil below a second.
    public var replayDelay: Duration?
    /// Whether the standby's replay waits for a client's query.
    public var isBlockedByReaders = false

    public init(
      received: LSN, replayed: LSN, link: Link, name: String, upstream: String, isReplayPaused: Bool = false
    ) {
      self.received = received
      self.replayed = replayed
      self.link = link
      self.name = name
      self.upstream = upstream
      self.isReplayPaused = isReplayPaused
    }

    /// The WAL receiver's connection.
    public enum Link: Hashable, Sendable {
      case closed
      /// The link is open, but the primary's server does not answer the node's probe.
      case unconfirmed
      case confirmed
    }

    public var isStreaming: Bool { link != .closed }
  }

  /// A connected standby, as the primary sees it.
  public struct Standby: Hashable, Sendable {
    public var name: String
    public var isStreaming: Bool
    public var isSynchronous: Bool
    public var flushed: LSN
    /// The replayed position, or nil until the standby has told it.
    public var replayed: LSN?

    public init(name: String, isStreaming: Bool, isSynchronous: Bool, flushed: LSN, replayed: LSN? = nil) {
      self.name = name
      self.isStreaming = isStreaming
      self.isSynchronous = isSynchronous
      self.flushed = flushed
      self.replayed = replayed
    }
  }

  public enum Responsiveness: Hashable, Sendable {
    /// The probe succeeds, or the server is not running, starting or stopping.
    case normal
    /// The server is slow to answer, or out of connections.
    case overloaded
    /// No new connection has committed for 10 s.
    case hung
    case diskFull
  }
}
