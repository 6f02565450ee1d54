public import Timing

public struct ContainerObservation: Hashable, Sendable {
  public enum Condition: Hashable, Sendable {
    case created
    case running
    case exited(code: Int, outOfMemory: Bool, message: FailureText)
  }

  public enum Health: UInt64, Hashable, Sendable {
    /// The container has no health check.
    case unchecked = 0
    case starting = 1
    case healthy = 2
    case unhealthy = 3
  }

  /// The state of the checks that the node runs ahead of the engine's own. It ends when one of those passes.
  public enum EarlyCheck: Hashable, Sendable {
    /// The driver knows no command to run, or the engine's own check has passed.
    case unavailable
    case pending
    /// An early check has passed. The driver remembers that across restarts of `tercetd`.
    case passed
    /// A check has failed since the last pass. The reconciler derives that; no driver reports it.
    case contradicted
    /// So many checks have failed since the last pass that the task's update fails. The reconciler derives
    /// that too.
    case refuted
  }

  /// The settings of a health check, which may be the image's. The defaults are Docker's.
  public struct CheckRules: Hashable, Sendable {
    public var interval = Duration.seconds(30)
    public var retries = 3
    public var startPeriod = Duration.zero

    public init() {}
  }

  /// The task, from the container's labels, like `identity`.
  public var task: TaskID
  public var identity: TaskIdentity
  public var name: String
  /// Docker's identity of the container, 64 hexadecimal digits.
  public var container: String
  public var condition: Condition
  public var health: Health
  /// Whether the container is unhealthy, and has passed its check before. The driver remembers that across
  /// restarts of `tercetd`.
  public var wasHealthy = false
  public var earlyCheck = EarlyCheck.unavailable
  /// The driver need not tell these rules unless the container is starting.
  public var checkRules = CheckRules()
  /// When the engine began the last failed check of the starting container, like `startedMilliseconds`; 0 if none has failed.
  public var failedCheckMilliseconds: Int64 = 0
  /// Where the node reaches its ports; nil before it runs.
  public var address: String?
  /// The time of the start, in milliseconds since 1970 by the engine's clock; 0 before it ran.
  public var startedMilliseconds: Int64 = 0
  /// The listening sockets, or nil if the driver has not read them; it repeats that less often as the
  /// container gets older.
  public var listeners: [ListeningSocket]?
  /// `retries` × (`interval` + `timeout`) of the health check that the engine runs, which may be the image's. The driver
  /// need not tell it unless the container is unhealthy.
  public var checkTime = Duration.zero
  /// For how long the unhealthy container has been watched without a sign of progress, such as an answer to a request.
  /// Nil if it is not unhealthy, or the driver cannot see its progress.
  public var stall: Duration?
  /// The `MountObservation.instance` of each shared volume that the container was created with. The driver
  /// observes an instance before any container that has it.
  public var sharedMounts: [String] = []

  public init(
    task: TaskID, identity: TaskIdentity, name: String, container: String, condition: Condition,
    health: Health
  ) {
    self.task = task
    self.identity = identity
    self.name = name
    self.container = container
    self.condition = condition
    self.health = health
  }

  public var hasExited: Bool { if case .exited = condition { true } else { false } }

  /// Whether the container runs and has passed an early check, and the engine has no verdict yet. A later
  /// check may have failed.
  public var hasPassedEarly: Bool {
    condition == .running && health == .starting && earlyCheck != .unavailable && earlyCheck != .pending
  }
}

public struct BalancerObservation: Hashable, Sendable {
  public struct RefusedCertificate: Hashable, Sendable {
    public var name: String
    public var reason: FailureText

    public init(name: String, reason: FailureText) {
      self.name = name
      self.reason = reason
    }
  }

  /// The tasks' servers that pass their check and take traffic, sorted.
  public var serving: [TaskServer]
  /// The tasks' servers whose check gets no connection, sorted.
  public var closed: [TaskServer]
  /// The address of each task that has a server, whatever its checks say.
  public var addresses = SortedMap<TaskID, String>()
  /// The certificates that HAProxy cannot load. An earlier pair of the same name stays in use.
  public var refusedCertificates: [RefusedCertificate] = []

  public init(serving: [TaskServer], closed: [TaskServer] = []) {
    self.serving = serving.sorted()
    self.closed = closed.sorted()
  }
}

/// Whether a node could get an image.
public struct ImageReport: Hashable, Sendable {
  public var image: String
  /// Why the pull failed, for operators; nil if the node has the image.
  public var failure: FailureText?

  public init(image: String, failure: FailureText?) {
    self.image = image
    self.failure = failure
  }

  public var isThere: Bool { failure == nil }
}

/// A task as its node sees it, whether or not it is still desired.
public struct TaskReport: Hashable, Sendable {
  public enum Phase: Hashable, Sendable {
    /// The container is being created.
    case preparing
    /// The task runs and has not passed its first health check; or it is no longer desired and gets no
    /// traffic.
    case starting
    /// The task runs and is healthy, but no traffic reaches it yet, or it still waits for a port.
    case healthy
    /// The task runs, is healthy, and receives traffic at the published ports that it uses.
    case serving
    /// The task runs and fails its health check.
    case unhealthy
    /// The task has ended. `succeeded`: by itself with code 0.
    case ended(succeeded: Bool, message: FailureText)

    public var hasEnded: Bool { if case .ended = self { true } else { false } }
  }

  public var task: TaskID
  /// The container's name.
  public var name: String
  /// The task's identity, or nil from a node of a release up to 95c5fab4, so ask `isOf`.
  public var identity: TaskIdentity?
  public var phase: Phase
  /// The published ports at which the healthy task has accepted no connection for a while.
  public var closedPorts: [Int] = []
  /// Where the program listens instead of a port that is closed, or that the unhealthy task should have opened.
  public var strayListeners: [String] = []
  /// Whether the task is not ready, and has had the same `strayListeners` for so long that it is no slow
  /// starter.
  public var listensElsewhere = false
  /// The first 16 ports that a serving task has opened beside its balanced ones, as for metrics.
  public var sidePorts: [Int] = []
  /// Docker's ID of the container; empty before it is created, and for an orphan.
  public var container = ""
  /// True if the task is unhealthy, and has passed its check before, perhaps early, so it may only be busy.
  public var wasHealthy = false
  /// Whether the task is unhealthy, and gets traffic because no other task of its service serves.
  public var isLastResort = false
  /// Whether the task is unhealthy, and has shown no progress for as long as its check takes to fail. An
  /// orphan may be hung too.
  public var isHung = false
  /// Whether the task's program accepts TCP connections on an address that other containers can reach.
  public var listensOnPort = false
  /// The ports of `listensOnPort`, sorted. Empty if there are more than 64, and from a node of 0.6.0.
  public var listeningPorts: [Int] = []
  /// Whether the task is not ready, because it does not listen yet as the service's other tasks do.
  public var awaitsPorts = false
  /// The ports of `awaitsPorts`, as far as their numbers are known.
  public var missingPorts: [Int] = []
  /// Whether the task has passed only an early check, and never the engine's own. If a check has failed
  /// since, it is `starting` again, or `unhealthy`.
  public var awaitsOwnCheck = false

  public init(task: TaskID, name: String, phase: Phase) {
    self.task = task
    self.name = name
    self.phase = phase
  }

  public var getsTraffic: Bool { phase == .serving || isLastResort }

  /// A node of a release up to 95c5fab4 does not tell whether its tasks listen, so they move as they did in that release.
  public var mayListen: Bool { listensOnPort || identity == nil }
}
