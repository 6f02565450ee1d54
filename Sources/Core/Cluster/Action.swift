public import Raft

/// One local step on Docker, Postgres, Varnish or HAProxy. An action may be repeated, or its result may be
/// lost, so drivers make each one idempotent.
public indirect enum Action: Hashable, Sendable {
  case runTask(TaskLaunch)
  /// Runs the health check of a starting container once, as the engine would. It is done if the check passes, and does not
  /// end while the check's command runs. See also `ActionResult.failedCheck`.
  case checkTask(TaskID, containerName: String)
  /// Waits until the load balancer has no open requests to a task that it no longer routes to, or until the
  /// timeout.
  case drainTask(TaskID, containerName: String, timeout: Duration)
  /// Stops the task's container with its grace period and removes it, without its volumes. It may be gone already.
  case removeTask(TaskID, containerName: String, stopGracePeriod: Duration)
  /// Kills the task's container, whose shared volume is gone, and leaves it as one that has crashed.
  case killTask(TaskID, containerName: String)
  /// Deletes an anonymous volume whose container is gone. It may be gone already.
  case deleteAnonymousVolume(name: String)
  /// Gets an image, so that its containers can start at once.
  case fetchImage(ImageRequest)
  case database(DatabaseAction)
  /// Has Postgres try a specification's parameters, without touching the database. The index is the `ParameterChange`'s.
  case validateParameters(DatabaseSpecification, change: Index)
  case backups(BackupPlan)
  case volumes(VolumePlan)
  /// Starts the processes of a mount, without waiting for its database, or gives those that run the new address.
  case mount(SharedMount)
  /// Ends a mount's processes, so that nothing waits for them any more, and deletes its cache. It may be gone already.
  case unmount(source: String, instance: String)
  case cache(CacheAction)
  case balance(Balancing)
  /// Sets up the node's part of the cluster network; nil removes it.
  case network(NetworkPlan?)
  case ingress(IngressPlan)
}

extension Action {
  /// A description for the log, without secrets.
  package var summary: String {
    switch self {
    case .runTask(let launch): "run \(launch.task.containerName)"
    case .checkTask(_, let name): "check \(name) ahead of its interval"
    case .drainTask(_, let name, _): "drain \(name)"
    case .removeTask(_, let name, _): "remove \(name)"
    case .killTask(_, let name): "kill \(name), whose shared volume is no longer mounted"
    case .mount(let mount): "mount the shared volume \(mount.id.source)"
    case .unmount(let source, _): "unmount the shared volume \(source)"
    case .deleteAnonymousVolume(let name): "delete the anonymous volume \(name)"
    case .fetchImage(let image):
      switch image.source {
      case .local: "look for the image \(image.key)"
      case .registry: "get the image \(image.key)"
      case .node(let sender): "copy the image \(image.key) from \(sender)"
      }
    case .database(let action):
      "\(action.step.summary) database \(action.specification.name) (epoch \(action.epoch))"
    case .validateParameters(let specification, _):
      "validate the parameters of database \(specification.name)"
    case .backups(let plan):
      "backups: "
        + (plan.work.first.map { "run the \($0.request.kind) of \($0.specification.name)" } ?? "none to run")
    case .volumes(let plan): "volumes: \(plan.steps.isEmpty ? "nothing to do" : plan.steps.list(\.id))"
    case .cache(let action): action.summary
    case .network(let plan?): "configure the cluster network for \(plan.tasks.count) tasks"
    case .network(nil): "remove the cluster network"
    case .ingress(let plan):
      "ingresses held here: \(plan.entries.filter { $0.role == .holder }.map(\.stack))"
    case .balance(let balancing):
      "balance \(balancing.frontends.reduce(0) { $0 + $1.servers.count }) servers of \(balancing.frontends.count) ports"
    }
  }

  /// Whether logging each occurrence would flood the log.
  package var isFrequent: Bool {
    switch self {
    case .cache, .checkTask: true
    case .fetchImage(let image): image.source == .local
    case .database(let action): action.step == .maintain(.tuneTables)
    default: false
    }
  }
}

extension DatabaseAction.Step {
  fileprivate var summary: String {
    switch self {
    case .initialize: "initialize"
    case .startPrimary(let standby?): "start as the primary, waiting for \(standby),"
    case .startPrimary(nil): "start as the primary"
    case .clone(let upstream): "copy from \(upstream.address)"
    case .follow(let upstream): "follow \(upstream.address) with"
    case .admit(let standby): "admit \(standby ?? "no standby") to"
    case .configure: "configure"
    case .synchronize(let standby?): "let commits wait for \(standby) in"
    case .synchronize(nil): "stop waiting for a secondary in"
    case .stop: "stop"
    case .promote: "promote"
    case .maintain(let step): step.description
    case .retire: "retire"
    }
  }
}

extension CacheAction {
  fileprivate var summary: String {
    switch step {
    case .purge(let purges, let through): "purge \(purges.count) items from \(cache) through \(through)"
    case .flush(let through): "flush \(cache) through \(through)"
    }
  }
}

/// How an action ended.
public enum ActionResult: Hashable, Sendable {
  case done
  /// The action was done in another way than requested. The message is reported, and the action is not
  /// retried.
  case replaced(FailureText)
  /// The action was done except for the part that the message names, which is retried.
  case partial(FailureText)
  /// The driver has evidence that it cannot succeed as asked.
  case refused(FailureText)
  /// The action has failed. It may have been carried out in part.
  case failed(FailureText)
  /// Nothing was done, because the node lacks the image. That is not a failure.
  case lacksImage

  /// The command of a `checkTask` has failed or timed out. Any other failure says nothing about the container.
  public static let failedCheck = ActionResult.failed("the health check fails")
}
