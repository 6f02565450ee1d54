public import Cron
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
  /// A task that has run for this long is stopped, and has failed.
  public var timeLimit: Duration?
  /// True if a run starts whenever the stack's ingress gets a holder; otherwise nil.
  public var runsAfterIngressMove: Bool?
  /// A run starts whenever one of these services of the stack returns from an outage. Sorted; nil if there is none.
  public var runsAfterOutageOf: [String]?

  public var hasEvents: Bool { runsAfterIngressMove == true || runsAfterOutageOf?.isEmpty == false }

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

  /// Whether a job has fields that programs below feature level 8 cannot read.
  public var hasJobEventsOrLimits: Bool {
    services.compactMap(\.job).contains {
      $0.timeLimit != nil || $0.runsAfterIngressMove != nil || $0.runsAfterOutageOf != nil
    }
  }

  /// The names that `Job.runsAfterOutageOf` may contain: services that keep running, and databases' services.
  public var observableServices: [String] {
    services.filter { $0.job == nil }.map(\.name) + databases.compactMap { $0.service?.name }
  }
}
