/// One record of a job's history: a run, or consecutive due times that got none.
public struct JobRun: Hashable, Sendable {
  public enum Trigger: UInt64, Hashable, Sendable {
    case schedule = 0
    case manual = 1
    case deploy = 2
    /// A node appeared after a `global-job` had started.
    case newNode = 3
    /// The stack's ingress has a new holder.
    case ingress = 4
    /// A service has returned from an outage.
    case outage = 5

    /// A run for an event is retried until it succeeds.
    public var isEvent: Bool { self == .ingress || self == .outage }
  }

  public enum Phase: UInt64, Hashable, Sendable {
    case waiting = 0
    case running = 1
    case succeeded = 2
    case failed = 3
    /// By an operator.
    case stopped = 4
    /// The next run stopped it.
    case replaced = 5
    /// It did not start because an earlier run was active.
    case skipped = 6
    /// It could not start in time.
    case missed = 7

    public var isActive: Bool { self == .waiting || self == .running }
  }

  /// From 1, in the order of the log.
  public var number: Int
  public var trigger: Trigger
  /// Describes the event; empty for other triggers.
  public var cause = ""
  /// The log entry that asked for a manual run or deployed the job; 0 otherwise.
  public var index: UInt64 = 0
  /// Unix seconds: the first due time, or when the run was asked for.
  public var due: Int64
  /// The last due time. It differs from `due` only in a skipped or missed record.
  public var lastDue: Int64
  /// How many due times the record stands for; `maximumCount` means at least so many.
  public var count = 1
  public var phase: Phase
  public var reason = Reason.unstated
  public var wasHeld = false
  /// The service's revision that its tasks are made from.
  public var revision: UInt64 = 0
  /// The slots of a replicated run, fixed when it starts; 0 for a global one.
  public var replicas = 0
  /// By the leader's clock; 0 until then.
  public var startedMilliseconds: Int64 = 0
  public var endedMilliseconds: Int64 = 0
  /// Oldest first. Of a slot's attempts, the last `attemptsKept` remain.
  public var tasks: [JobTask] = []

  public static let maximumCount = 1_000
  static let attemptsKept = 3

  init(number: Int, trigger: Trigger, due: Int64, phase: Phase) {
    self.number = number
    self.trigger = trigger
    self.due = due
    lastDue = due
    self.phase = phase
  }

  /// The last attempt of each slot, or of each node in a global run.
  public var latestTasks: [JobTask] {
    guard tasks.contains(where: { $0.attempt > 0 }) else { return tasks }
    return tasks.filter { task in !tasks.contains { $0.attempt > task.attempt && sharesPlace($0, task) } }
  }

  func sharesPlace(_ one: JobTask, _ other: JobTask) -> Bool {
    replicas == 0 ? one.node == other.node : one.slot == other.slot
  }
}

/// One container of a run. The record outlives the `DesiredTask`, which is kept for a while for the container's logs.
public struct JobTask: Hashable, Sendable {
  public enum Phase: UInt64, Hashable, Sendable {
    case running = 0
    case succeeded = 1
    case failed = 2
    /// Tercet removed it while it ran.
    case stopped = 3
    /// Its result is unknown, so it is not retried.
    case lost = 4
  }

  public var id: TaskID
  public var slot: Int
  public var node: String
  /// From 0.
  public var attempt: Int
  public var phase = Phase.running
  public var message: FailureText = ""
  /// By the leader's clock; 0 unless the job had a time limit then.
  public var startedMilliseconds: Int64 = 0
}
