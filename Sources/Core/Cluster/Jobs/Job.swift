public import Raft

/// Makes a service a job: its tasks start in runs and end by themselves.
///
/// The service's mode gives the tasks of one run. A failed task is retried unless the restart condition is `none`.
public struct Job: Hashable, Codable, Sendable {
  public var schedule: Schedule?
  /// A run starts for each new revision, as for `replicated-job` and `global-job`.
  public var runsOnDeploy: Bool
  /// A due time is skipped while a run is running. Otherwise the new run replaces the old one.
  public var skipsRunning: Bool
  /// A scheduled run that cannot start within this time is recorded as missed.
  public var startDeadline: Duration

  public static let defaultStartDeadline = Duration.seconds(600)

  public init(
    schedule: Schedule? = nil, runsOnDeploy: Bool = false, skipsRunning: Bool = false,
    startDeadline: Duration = Job.defaultStartDeadline
  ) {
    self.schedule = schedule
    self.runsOnDeploy = runsOnDeploy
    self.skipsRunning = skipsRunning
    self.startDeadline = startDeadline
  }

  /// Whether it is too late to start a run for a due time. Both are Unix seconds.
  public func isPastDeadline(due: Int64, at now: Int64) -> Bool {
    now - due > startDeadline.nanoseconds / 1_000_000_000
  }
}

extension Stack {
  public var hasJobs: Bool { services.contains { $0.job != nil } }
}

/// An intent about one job.
public enum JobChange: Hashable, Sendable {
  // MARK: Operators
  /// Adds a waiting run.
  case run
  /// Stops the runs that are waiting or running.
  case stop

  // MARK: The leader
  /// The leader's clock shows this Unix second: every due time up to it gets a record.
  case advance(to: Int64)
  /// Adds a waiting run of a global job for the nodes that have not run it.
  case coverNewNodes
  /// Says why a waiting run does not start. A run that was held has no start deadline.
  case wait(run: Int, reason: String, isHeld: Bool)
  /// Starts a waiting run, or more tasks of a running one.
  case start(run: Int, [Assignment])
  case endTask(TaskID, JobTask.Phase, message: String)
  /// Ends a run, and stops the tasks that it still has.
  case finish(run: Int, JobRun.Phase, reason: String)

  /// The leader's changes stay out of the cluster's history: a frequent job would push everything else out.
  var isRequest: Bool { self == .run || self == .stop }

  var summary: String {
    switch self {
    case .run: "run now"
    case .stop: "stop"
    case .advance(let time): "it is \(time)"
    case .coverNewNodes: "run on new nodes"
    case .wait(let run, let reason, _): "run \(run) waits: \(reason)"
    case .start(let run, let tasks): "run \(run) starts on " + tasks.map(\.node).joined(separator: ", ")
    case .endTask(let task, let phase, _): "task \(task) \(phase)"
    case .finish(let run, let phase, _): "run \(run) \(phase)"
    }
  }
}
