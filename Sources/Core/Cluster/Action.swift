public import Raft

/// One local step on Docker, Postgres, Varnish or HAProxy. An action may be repeated, or its result may be
/// lost, so drivers make each one idempotent.
public enum Action: Hashable, Sendable {
  case runTask(TaskLaunch)
  /// Waits until the load balancer has no open requests to a task that it no longer routes to, or until the
  /// timeout.
  case drainTask(TaskID, containerName: String, timeout: Duration)
  /// Stops the task's container with its grace period and removes it. It may be gone already.
  case removeTask(TaskID, containerName: String, stopGracePeriod: Duration)
  /// Gets an image, so that its containers can start at once.
  case fetchImage(ImageRequest)
  case database(DatabaseAction)
  /// Has Postgres try a specification's parameters, without touching the database. The index is the `ParameterChange`'s.
  case validateParameters(DatabaseSpecification, change: Index)
  case backups(BackupPlan)
  case cache(CacheAction)
  case balance(Balancing)
  /// Sets up the node's part of the cluster network; nil removes it.
  case network(NetworkPlan?)
  case ingress(IngressPlan)
}

/// How an action ended.
public enum ActionResult: Hashable, Sendable {
  case done
  /// Done in another way than requested. The message is reported, and the action is not retried.
  case replaced(String)
  /// Done except for the part that the message names, which is retried.
  case partial(String)
  /// The driver has evidence that it cannot succeed as asked.
  case refused(String)
  /// It may have been carried out in part. The message is for people and holds no secret.
  case failed(String)
}
