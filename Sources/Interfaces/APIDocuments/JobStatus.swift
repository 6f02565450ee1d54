public import Cluster

/// One job, in `GET /v1/status` and with its service. Property names are the JSON keys.
public struct JobStatus: Hashable, Codable, Sendable {
  public enum Kind: OpenEnum {
    case cron, replicatedJob, globalJob, disabled, event, update
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .cron: "cron", .replicatedJob: "replicated-job", .globalJob: "global-job", .disabled: "disabled",
      .event: "event", .update: "update",
    ]
  }

  /// `stack/service`.
  public var name: String
  /// A disabled job is a cron job that runs only on request. An event job has events and no schedule. An update job
  /// runs a service's `tercet.before-update` or `tercet.after-update`.
  public var kind: Kind
  /// Without the time zone.
  public var schedule: String?
  public var timeZone: String?
  public var skipRunning: Bool
  /// The tasks of one run; missing for a global job.
  public var replicas: Int?
  /// Milliseconds since 1970, as all times here.
  public var nextDueMilliseconds: Int64?
  /// The services that are in an outage: a run is due when they return. Missing if there are none.
  public var awaitedServices: [String]?
  /// The runs that are waiting or running, oldest first.
  public var active: [JobRunStatus] = []
  /// The latest record that has ended, and was neither skipped nor replaced for an event.
  public var last: JobRunStatus?
  /// The latest run that an operator or a deploy asked for.
  public var lastRequested: JobRunStatus?
  /// When the latest successful run in the history ended.
  public var lastSuccessMilliseconds: Int64?
  /// Sentences for people; empty if nothing is wrong.
  public var problems: [String] = []

  package init(name: String, kind: Kind, skipRunning: Bool) {
    self.name = name
    self.kind = kind
    self.skipRunning = skipRunning
  }
}

/// One record of a job's history: a run, or consecutive due times that were skipped or missed.
public struct JobRunStatus: Hashable, Codable, Sendable {
  public enum Trigger: OpenEnum {
    case schedule, manual, deploy, newNode, ingress, outage
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .schedule: "schedule", .manual: "manual", .deploy: "deploy", .newNode: "newNode",
      .ingress: "ingress", .outage: "outage",
    ]
  }

  public enum State: OpenEnum {
    case waiting, running, succeeded, failed, stopped, replaced, skipped, missed
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .waiting: "waiting", .running: "running", .succeeded: "succeeded", .failed: "failed",
      .stopped: "stopped",
      .replaced: "replaced", .skipped: "skipped", .missed: "missed",
    ]
  }

  public var run: Int
  public var trigger: Trigger
  /// Describes the event of the triggers `ingress` and `outage`, for people.
  public var cause: String?
  /// The log entry that asked for it; missing for a scheduled run.
  public var index: UInt64?
  public var state: State
  /// The first due time, or when the run was asked for.
  public var dueMilliseconds: Int64
  /// The last due time that the record stands for.
  public var lastDueMilliseconds: Int64
  /// How many due times it stands for; 1000 means at least so many.
  public var count: Int
  /// When the leader assigned its first task, and when it learned that the last had ended.
  public var startedMilliseconds: Int64?
  public var endedMilliseconds: Int64?
  /// Why it waits, or did not succeed.
  public var reason: String?
  /// Oldest first; a retry is another task.
  public var tasks: [Task] = []

  public struct Task: Hashable, Codable, Sendable {
    public enum State: OpenEnum {
      case running, succeeded, failed, stopped, lost
      case unrecognized(String)

      public static let names: KeyValuePairs<Self, String> = [
        .running: "running", .succeeded: "succeeded", .failed: "failed", .stopped: "stopped", .lost: "lost",
      ]
    }

    /// As in `tercet ps --json`, and in the container's name.
    public var id: String
    public var slot: Int
    public var node: String
    /// From 1.
    public var attempt: Int
    public var state: State
    public var message: String?
    /// Whether its container is still kept.
    public var hasLogs: Bool

    package init(
      id: String, slot: Int, node: String, attempt: Int, state: State, message: String?, hasLogs: Bool
    ) {
      self.id = id
      self.slot = slot
      self.node = node
      self.attempt = attempt
      self.state = state
      self.message = message
      self.hasLogs = hasLogs
    }
  }

  package init(
    run: Int, trigger: Trigger, state: State, dueMilliseconds: Int64, lastDueMilliseconds: Int64, count: Int
  ) {
    self.run = run
    self.trigger = trigger
    self.state = state
    self.count = count
    self.dueMilliseconds = dueMilliseconds
    self.lastDueMilliseconds = lastDueMilliseconds
  }

  public var isActive: Bool { state == .waiting || state == .running }

  /// Such as `run 7 failed: on a: exit code 1`.
  public var summary: String {
    let verb =
      switch state {
      case .waiting, .running: "is \(state)"
      case .succeeded, .failed: "\(state)"
      default: "was \(state)"
      }
    return (count > 1 ? "\(count) due times were \(state)" : "run \(run) \(verb)")
      + (reason.map { ": \($0)" } ?? "")
  }
}

/// `GET /v1/jobs/STACK/SERVICE/history`.
public struct JobHistory: Hashable, Codable, Sendable, ViewDocument {
  /// Entries up to here are what this document shows.
  public var appliedIndex: UInt64
  /// The manager that answered.
  public var answeredBy: String
  /// As in `ClusterStatus`.
  public var isCurrent: Bool
  public var unconfirmedMilliseconds: Int
  /// Oldest first.
  public var runs: [JobRunStatus]

  package init(
    appliedIndex: UInt64, answeredBy: String, isCurrent: Bool, unconfirmedMilliseconds: Int,
    runs: [JobRunStatus]
  ) {
    self.appliedIndex = appliedIndex
    self.answeredBy = answeredBy
    self.isCurrent = isCurrent
    self.unconfirmedMilliseconds = unconfirmedMilliseconds
    self.runs = runs
  }
}
