public import Cron
public import Timing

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
  /// True if the services that depend on this one-off job wait for its success; otherwise nil.
  public var isAwaited: Bool?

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

  /// Whether it is too late to start a run for a due time. Both times are Unix seconds.
  public func isPastDeadline(due: Int64, at now: Int64) -> Bool {
    now - due > startDeadline.nanoseconds / 1_000_000_000
  }
}

extension Service {
  /// Whether the service is a one-off job that its dependents wait for. Without replicas it never runs.
  public var isAwaitedJob: Bool {
    guard let job, job.runsOnDeploy, mode != .replicated(0) else { return false }
    return job.isAwaited ?? false
  }

  /// The services that a service depends on, directly or through others.
  ///
  /// - Parameter direct: gives a service's `dependencies`.
  public static func allDependencies(of name: String, direct: (String) -> [String]?) -> Set<String> {
    var reached = Set<String>()
    var open = [name]
    while let next = open.popLast() { open += (direct(next) ?? []).filter { reached.insert($0).inserted } }
    return reached
  }
}

extension Stack {
  /// Whether a job has the field `isAwaited`.
  public var hasAwaitedJobs: Bool { services.contains { $0.job?.isAwaited != nil } }

  /// The services that a service depends on, directly or through others.
  public func allDependencies(of name: String) -> Set<String> {
    Service.allDependencies(of: name) { next in services.first { $0.name == next }?.dependencies }
  }

  /// The jobs that must succeed before a new version of the service starts.
  public func awaitedJobs(of name: String) -> [String] {
    let dependencies = allDependencies(of: name)
    return services.filter { $0.isAwaitedJob && $0.name != name && dependencies.contains($0.name) }.map(
      \.name)
  }

  /// The names that `Job.runsAfterOutageOf` may contain: services that keep running, and databases' services.
  public var observableServices: [String] {
    services.filter { $0.job == nil }.map(\.name) + databases.compactMap { $0.service?.name }
  }
}
