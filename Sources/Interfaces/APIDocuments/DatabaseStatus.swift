public import Cluster

/// A database as the log and its nodes see it. Property names are the JSON keys.
public struct DatabaseStatus: Hashable, Codable, Sendable {
  public enum Mode: OpenEnum {
    case waiting, initializing, solo, syncing, sync, switching, stopped, promoting
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .waiting: "waiting", .initializing: "initializing", .solo: "solo", .syncing: "syncing", .sync: "sync",
      .switching: "switching", .stopped: "stopped", .promoting: "promoting",
    ]
  }

  public var name: String
  /// The stack whose file holds it.
  public var stack: String
  /// The zones that are to hold a copy, the preferred primary's first.
  public var zones: [String]
  /// The port of the database's servers. Older managers omit it.
  public var port: Int?
  public var mode: Mode
  /// The mode in words, with the nodes' names.
  public var summary: String
  /// The node that may accept writes; missing while none may.
  public var primary: String?
  /// The node that follows, or is to.
  public var secondary: String?
  /// The epoch rises with each step.
  public var epoch: UInt64
  /// Whether the primary takes writes. False also when a stale answer cannot rule out that it was replaced.
  public var writable: Bool
  /// True if `writable` is false only because the answering manager does not hear the primary; otherwise missing.
  public var primaryUnheard: Bool?
  /// Whether every acknowledged commit is on two nodes, and the secondary can be promoted.
  public var replicated: Bool
  /// True while the database names two zones and the cluster has one manager; otherwise missing.
  public var awaitsSecondMachine: Bool?
  /// The relocation; missing unless the database has yet to leave a removed node, or a zone that is not in
  /// `zones`.
  public var relocation: Relocation?
  /// The nodes' servers, as the nodes last reported; sorted by node.
  public var servers: [Server]
  /// Whether failover and automatic starts, stops and copies are suspended. Older managers omit it.
  public var paused: Bool?
  /// The last upgrade to a new major version; missing when there was none.
  public var upgrade: DatabaseUpgradeStatus?
  /// When the last scheduled vacuum began and ended, since 1970; each is missing until it has happened.
  public var vacuumStartedMilliseconds: Int64?
  public var vacuumFinishedMilliseconds: Int64?
  /// Deployed parameters that are not in force; missing when there are none.
  public var parameterChange: ParameterChange?
  /// True until the primary has read the accepted parameters, so that its `pendingRestart` covers them; otherwise missing.
  public var awaitsReload: Bool?
  /// True until the primary has the deployed extensions, roles, locale and shared volumes; otherwise missing.
  public var awaitsSetup: Bool?
  /// Why the last attempt at that has failed.
  public var setupFailure: String?
  /// The restart or reinitialization in progress; missing when there is none.
  public var request: Request?
  /// The status of the backups; missing for a database without `backup:`.
  public var backup: BackupStatus?
  /// The copy that is replacing its data, and the last copy or restore that has ended; with or without `backup:`.
  public var runningCopy: BackupStatus.Run?
  public var lastRestore: BackupStatus.Result?

  package init(
    name: String, stack: String, zones: [String], mode: Mode, summary: String, primary: String? = nil,
    secondary: String? = nil, epoch: UInt64, writable: Bool, replicated: Bool, servers: [Server],
    paused: Bool? = nil, parameterChange: ParameterChange? = nil, request: Request? = nil
  ) {
    self.name = name
    self.stack = stack
    self.zones = zones
    self.mode = mode
    self.summary = summary
    self.primary = primary
    self.secondary = secondary
    self.epoch = epoch
    self.writable = writable
    self.replicated = replicated
    self.servers = servers
    self.paused = paused
    self.parameterChange = parameterChange
    self.request = request
  }

  /// Whether the database lacks something while it is not replicated.
  package var expectsSecondary: Bool { zones.count > 1 && awaitsSecondMachine != true }

  public struct Relocation: Hashable, Codable, Sendable {
    /// The nodes that the database leaves.
    public var nodes: [String]
    /// The reason why the database cannot relocate, with the remedy; missing while it proceeds.
    public var obstacle: String?

    package init(nodes: [String], obstacle: String? = nil) {
      self.nodes = nodes
      self.obstacle = obstacle
    }
  }

  public struct ParameterChange: Hashable, Codable, Sendable {
    public enum State: OpenEnum {
      case validating, rejected
      case unrecognized(String)

      public static let names: KeyValuePairs<Self, String> = [
        .validating: "validating", .rejected: "rejected",
      ]
    }

    /// The index of the deployment.
    public var id: UInt64
    public var state: State
    /// Postgres' reason for the rejection; missing while it validates.
    public var reason: String?

    package init(id: UInt64, state: State, reason: String? = nil) {
      self.id = id
      self.state = state
      self.reason = reason
    }
  }

  public struct Request: Hashable, Codable, Sendable {
    public enum Kind: OpenEnum {
      case restart, reinit
      case unrecognized(String)

      public static let names: KeyValuePairs<Self, String> = [
        .restart: "restart", .reinit: "reinit",
      ]
    }

    /// The index of the request.
    public var id: UInt64
    public var kind: Kind
    /// The nodes that have not finished; it is the first one's turn.
    public var nodes: [String]

    package init(id: UInt64, kind: Kind, nodes: [String]) {
      self.id = id
      self.kind = kind
      self.nodes = nodes
    }
  }

  public struct Finding: Hashable, Codable, Sendable {
    public enum Kind: OpenEnum {
      case override, setting, tablespace, unlogged, damaged, version, closed, replay, collation
      case wraparound, lag, slot, prepared, drift, machine
      case unrecognized(String)

      public static let names: KeyValuePairs<Self, String> = [
        .override: "override", .setting: "setting", .tablespace: "tablespace", .unlogged: "unlogged",
        .damaged: "damaged", .version: "version", .closed: "closed", .replay: "replay",
        .collation: "collation", .wraparound: "wraparound", .lag: "lag", .slot: "slot",
        .prepared: "prepared", .drift: "drift", .machine: "machine",
      ]
    }

    public var kind: Kind
    /// The condition and its remedy.
    public var message: String

    package init(kind: Kind, message: String) {
      self.kind = kind
      self.message = message
    }
  }

  public struct Incident: Hashable, Codable, Sendable {
    public var code: ProblemCode
    public var message: String

    package init(code: ProblemCode, message: String) {
      self.code = code
      self.message = message
    }
  }

  public struct Server: Hashable, Codable, Sendable {
    public enum Role: OpenEnum {
      case primary, standby, busy, stopped
      case unrecognized(String)

      public static let names: KeyValuePairs<Self, String> = [
        .primary: "primary", .standby: "standby", .busy: "busy", .stopped: "stopped",
      ]
    }

    public enum Health: OpenEnum {
      case healthy, overloaded, hung, diskFull, damaged
      case unrecognized(String)

      public static let names: KeyValuePairs<Self, String> = [
        .healthy: "healthy", .overloaded: "overloaded", .hung: "hung", .diskFull: "diskFull",
        .damaged: "damaged",
      ]
    }

    public var node: String
    /// A busy server runs, but takes no connections.
    public var role: Role
    /// Postgres' timeline; missing without data.
    public var timeline: UInt64?
    /// The end of what the server wrote or replayed, such as `16/B374D848`; missing while it does not run.
    public var position: String?
    /// Bytes of the primary's WAL that a standby has not replayed; missing when the primary is not known.
    public var lagBytes: UInt64?
    /// Whether a standby is connected to its primary.
    public var streaming: Bool?
    /// Older managers omit this and the following keys.
    public var health: Health?
    /// Whether the server rejects clients because it may have been replaced.
    public var fenced: Bool?
    /// Parameters whose new values need a restart, sorted; then entries such as `replaced libssl.so.3`.
    public var pendingRestart: [String]?
    /// The node's messages about this server, a line each.
    public var warnings: [String]?
    /// The major version of the server's data; missing without data.
    public var version: Int?
    /// The major versions whose programs its node has.
    public var installedVersions: [Int]?
    /// The major versions of the data that an upgrade keeps on its node.
    public var keptVersions: [Int]?
    /// Conditions that weaken a guarantee; missing when there are none.
    public var findings: [Finding]?
    /// Long waits for locks, crashes and a slow disk; missing when there are none.
    public var incidents: [Incident]?
    /// Why the secondary cannot be promoted; missing when nothing is known against it.
    public var promotionObstacle: String?
    /// True while a switchover would wait for this secondary's replay; missing otherwise.
    public var delaysSwitchover: Bool?
    /// The `Request.id` that the node last carried out; 0 if none.
    public var completedRequest: UInt64?

    package init(
      node: String, role: Role, timeline: UInt64? = nil, position: String? = nil, lagBytes: UInt64? = nil,
      streaming: Bool? = nil, health: Health? = nil, fenced: Bool? = nil, pendingRestart: [String]? = nil,
      warnings: [String]? = nil
    ) {
      self.node = node
      self.role = role
      self.timeline = timeline
      self.position = position
      self.lagBytes = lagBytes
      self.streaming = streaming
      self.health = health
      self.fenced = fenced
      self.pendingRestart = pendingRestart
      self.warnings = warnings
    }
  }
}
