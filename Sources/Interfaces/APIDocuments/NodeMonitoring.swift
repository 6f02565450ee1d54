/// `GET /v1/monitoring`: what one manager has measured itself, and the alerts that it knows. Property names are the
/// JSON keys; times are milliseconds since 1970.
public struct NodeMonitoring: Hashable, Codable, Sendable {
  public var node: String
  public var zone: String
  public var hasQuorum = false
  /// Whether the manager leads; missing before version 0.5.0.
  public var isLeader: Bool?
  /// The receivers in the manager's own tercetd.yaml, such as `webhook`. Missing on a worker, and before version 0.5.0.
  public var fileReceivers: [String]?
  /// The turns at sending that this manager has offered or taken. Missing if it takes none, like a worker or an older
  /// manager.
  public var sendingTurns: [SendingTurn]?
  public var probes: [Probe] = []
  /// Tasks that failed on this node in the last five minutes, oldest first.
  public var failures: [TaskFailure] = []
  public var disks: [Disk] = []
  /// The earlier end of the manager's certificate and its authority's.
  public var certificateExpiresMilliseconds: Int64?
  /// The expiry of the authority's certificate; missing before version 0.5.0.
  public var authorityExpiresMilliseconds: Int64?
  /// Open alerts, and those resolved within the last day; oldest first.
  public var alerts: [Alert] = []
  /// How long an outage that has no alert yet has lasted. Missing without one, and from older managers.
  public var outageMilliseconds: Int64?
  /// The responses of the services whose tasks on this node have answered within the last 20 s. Missing from
  /// older nodes.
  public var responses: [Responses]?
  /// The managers that have told this one that they cannot start, or have halted.
  public var refusedStores: [RefusedStore]?
  /// The kills, refused forks and restarts of the last hour. Missing from older nodes.
  public var disruptions: [Disruption]?
  /// The limits of which at least 80% is used. Missing from older nodes.
  public var limits: [Limit]?
  /// The node's clock when it answered. Missing from older nodes.
  public var wallClockMilliseconds: Int64?

  package init(node: String, zone: String) {
    self.node = node
    self.zone = zone
  }

  /// A manager sends to a receiver in place of the manager that has failed to. The second publishes the offer, and the
  /// first its progress.
  public struct SendingTurn: Hashable, Codable, Sendable {
    public enum Phase: String, Codable, Sendable {
      case offered, taken, done, failed
    }

    public var id: String
    /// The receiver, such as `webhook`.
    public var receiver: String
    /// The manager whose turn it is.
    public var manager: String
    public var phase = Phase.offered

    package init(id: String, receiver: String, manager: String) {
      self.id = id
      self.receiver = receiver
      self.manager = manager
    }
  }

  /// The latest result of one uptime check from this node.
  public struct Probe: Hashable, Codable, Sendable {
    /// The service, as `stack/service`.
    public var service: String
    public var name: String
    /// The URL, without its query.
    public var url: String
    /// Why the last two attempts failed; missing while the URL is up.
    public var failure: String?
    /// The check is under five minutes old and has never succeeded, as while its service starts for the first time.
    /// For a route: its service has no ready task, so no request was sent.
    public var isNew = false
    /// True if no label asks for it: the node has requested a route from its own HAProxy.
    public var isRoute: Bool?
    /// The time until the response's header, on a new connection; missing while the URL is down.
    public var latencyMilliseconds: Int?
    public var certificateExpiresMilliseconds: Int64?

    package init(service: String, name: String, url: String) {
      self.service = service
      self.name = name
      self.url = url
    }
  }

  /// The latest HTTP responses of a service's present version.
  public struct Responses: Hashable, Codable, Sendable {
    public var service: String
    public var count: UInt64
    /// The responses with a status of 500 or more.
    public var errors: UInt64
    /// The age of the newest response.
    public var ageMilliseconds: Int64

    package init(service: String, count: UInt64, errors: UInt64, ageMilliseconds: Int64) {
      self.service = service
      self.count = count
      self.errors = errors
      self.ageMilliseconds = ageMilliseconds
    }
  }

  /// A log store that its manager cannot open, write or apply. It is also the body of `POST /v1/monitoring/refused-store`.
  public struct RefusedStore: Hashable, Codable, Sendable {
    /// The manager's ID, which the receiver takes from the sender's certificate.
    public var manager: UInt64 = 0
    public var reason: String
    public var isDamaged = false
    /// True if the manager had started, and has halted itself. Missing otherwise.
    public var hasHalted: Bool?

    package init(reason: String) { self.reason = reason }
  }

  public struct TaskFailure: Hashable, Codable, Sendable {
    public var service: String
    public var slot: Int
    public var revision: UInt64
    public var isOutOfMemory = false
    public var message = ""
    public var ageMilliseconds: Int64 = 0

    package init(service: String, slot: Int, revision: UInt64) {
      self.service = service
      self.slot = slot
      self.revision = revision
    }
  }

  public struct Disk: Hashable, Codable, Sendable {
    /// `manager`, `postgres`, `docker` or `containerd`; joined by commas if they share a file system.
    public var use: String
    public var freeBytes: UInt64
    public var sizeBytes: UInt64
    /// Both counts are missing if the file system has no fixed number of inodes, and from older nodes.
    public var freeInodes: UInt64?
    public var inodes: UInt64?

    package init(use: String, freeBytes: UInt64, sizeBytes: UInt64) {
      self.use = use
      self.freeBytes = freeBytes
      self.sizeBytes = sizeBytes
    }

    /// The free part of the disk's space or of its inodes, whichever is less.
    package var freeShare: Double { min(freeSpaceShare, freeInodeShare) }

    /// A text such as `12 of 6400 inodes`; nil unless inodes are scarcer than space.
    package var scarceInodes: String? {
      freeInodeShare < freeSpaceShare ? "\(freeInodes ?? 0) of \(inodes ?? 0) inodes" : nil
    }

    private var freeSpaceShare: Double { sizeBytes == 0 ? 1 : Double(freeBytes) / Double(sizeBytes) }

    private var freeInodeShare: Double {
      guard let freeInodes, let inodes, inodes > 0 else { return 1 }
      return Double(freeInodes) / Double(inodes)
    }
  }
}

/// One incident. Property names are the JSON keys.
public struct Alert: Hashable, Codable, Sendable {
  /// The alert's ID: 32 hexadecimal digits.
  public var id: String
  /// The subject, such as `node:a` or `backup:shop`. It has one open alert at a time.
  public var key: String
  /// The alert's kind, such as `node_lost` or `failover`; deploy/docs/monitoring.md lists them.
  public var kind: String
  public var summary: String
  public var startedMilliseconds: Int64
  public var resolvedMilliseconds: Int64?
  /// The notices that are done with, such as `webhook:firing` and `sentry:resolved`; sorted. See also `skippedMark`
  /// and `droppedMark`.
  public var sent: [String] = []
  /// The worst of the alert's problems when it opened. This key and the following ones are missing from older
  /// managers.
  public var severity: ProblemSeverity?
  /// The next step, for people.
  public var nextStep: String?
  /// The keys of the incident's other problems, which open no alerts of their own; sorted.
  public var related: [String]?
  /// Counts the changes of `related`.
  public var revision: UInt64?

  package init(id: String, key: String, kind: String, summary: String, startedMilliseconds: Int64) {
    self.id = id
    self.key = key
    self.kind = kind
    self.summary = summary
    self.startedMilliseconds = startedMilliseconds
  }
}
