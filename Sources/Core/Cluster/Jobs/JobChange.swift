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
  case wait(run: Int, reason: JobRun.Reason, isHeld: Bool)
  /// Starts a waiting run, or more tasks of a running one.
  case start(run: Int, [Assignment])
  case endTask(TaskID, JobTask.Phase, message: FailureText)
  /// Ends a run, and stops the tasks that it still has.
  case finish(run: Int, JobRun.Phase, reason: JobRun.Reason)
  /// The tasks that serve for a service that the job observes, or a database's primary; none during an outage.
  case observe(service: String, servers: [String])
  /// Adds a run for the event of a run whose node is lost.
  case repeatElsewhere(run: Int)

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
    case .observe(let service, let servers): "\(service) has \(servers.count) servers"
    case .repeatElsewhere(let run): "repeat run \(run)"
    }
  }
}
