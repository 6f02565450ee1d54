import Cluster
import Timing

/// Everything that this process remembers about one task of its node, from the launch until the container is removed.
struct LocalTask: Hashable, Sendable {
  /// Only `Stage.next(after:)` changes the stage.
  var stage = Stage.launching(imageFailure: nil)
  /// How long the container may take to stop. It is Docker's default for a task that this process never saw in the log.
  var gracePeriod = Duration.seconds(10)
  var ports = PortWatch()
  /// The early checks, or nil until the task's first early check.
  var earlyChecks: EarlyCheckSeries?
  /// For a task that starts once: the last observation of its container after that start.
  var job: StartedJob?
  /// The container failed its health check when the log removed its task.
  var wasUnhealthy = false
  /// A failed update of the load balancer may have added it.
  var isPerhapsListed = false
}

extension LocalTask {
  enum Stage: Hashable, Sendable {
    // The log has the task.

    /// The task has no container that has started. See `TaskLaunch.imageFailure`.
    case launching(imageFailure: FailureText?)
    /// The task's launch found no image, and the node searches for one.
    case awaitingImage(key: String)
    /// The task's container could not be made. The leader replaces the task.
    case launchFailed(FailureText)
    /// The task's container runs or has exited. It gets traffic while it is healthy.
    case started
    /// The task was healthy and fails its check, but keeps its traffic: a slow answer is better than none.
    /// `relievedSince` is when a task on another node began to serve in its place.
    case lastResort(relievedSince: Instant?)
    /// The task was healthy and fails its check, and gets no new traffic.
    case avoided

    // The log has removed the task, so its container is an orphan. It never returns to an earlier one of these stages.

    /// The node was out of touch when the task was removed, so the replacement may be gone too. It serves on while too few
    /// tasks do.
    case retained(since: Instant)
    /// The load balancer has to leave it out. `since` is nil until the node has asked for that.
    case leaving(since: Instant?)
    /// The task's running requests are waited for.
    case draining(since: Instant)
    /// The container is signalled, killed after its grace period, and removed. `hasFailed` if an attempt at
    /// that has.
    case stopping(hasFailed: Bool)
  }

  /// Where another task of the service serves.
  enum Relief: Sendable {
    case nowhere, onOtherNode, onThisNode
  }

  enum Event: Sendable {
    // The results of actions.

    case launchFailed(FailureText)
    case imageMissing(key: String)
    /// `failure` is nil if the image has arrived, or the task needs another one.
    case imageSearchEnded(failure: FailureText?)
    case drainEnded
    case removalFailed

    // A pass finds the task in the log.

    case containerMissing
    case containerStarted
    /// The container was healthy, and fails its check. `isListed` if the load balancer has it.
    case checkFails(Relief, isListed: Bool, at: Instant)

    // A pass finds a container without a task.

    case taskRemoved(whileAway: Bool, at: Instant)
    /// Enough other tasks serve, or this task does not serve.
    case notNeeded
    /// The load balancer may still send requests to it.
    case stillListed(at: Instant)
    case unlisted(at: Instant)

    /// The process was paused, or the machine suspended. That time counts towards no limit.
    case paused(Duration)
  }
}

extension LocalTask.Stage {
  /// Replicas under one load fail their checks together. Each node waits this long for newer reports, or all would leave the
  /// traffic to each other.
  private static let reportPatience = Duration.seconds(1)
  /// How long the load balancer may take to leave an orphan out. A broken one must not keep a container for ever.
  private static let balancerPatience = Duration.seconds(30)

  var isOrphan: Bool {
    switch self {
    case .launching, .awaitingImage, .launchFailed, .started, .lastResort, .avoided: false
    case .retained, .leaving, .draining, .stopping: true
    }
  }

  /// Whether the task gets no traffic while its container fails the health check.
  var isAvoided: Bool { self == .avoided || isOrphan }

  var awaitedImage: String? { if case .awaitingImage(let key) = self { key } else { nil } }

  /// The stage that follows an event; nil if the event changes nothing.
  ///
  /// An orphan's task may be found in the log after all, when a restarted node catches up.
  func next(after event: LocalTask.Event) -> Self? {
    switch (self, event) {
    case (_, .launchFailed(let message)): isOrphan ? nil : .launchFailed(message)
    case (.launching, .imageMissing(let key)): .awaitingImage(key: key)
    case (.awaitingImage, .imageSearchEnded(let failure)): .launching(imageFailure: failure)

    case (.launching, .containerMissing), (.awaitingImage, .containerMissing),
      (.launchFailed, .containerMissing):
      nil
    case (_, .containerMissing): .launching(imageFailure: nil)
    case (.started, .containerStarted): nil
    case (_, .containerStarted): .started

    case (_, .checkFails(.nowhere, _, _)): .lastResort(relievedSince: nil)
    case (.avoided, .checkFails): nil
    case (_, .checkFails(.onThisNode, _, _)), (_, .checkFails(_, isListed: false, _)): .avoided
    case (.lastResort(let since?), .checkFails(_, _, let now)):
      now - since >= Self.reportPatience ? .avoided : nil
    case (_, .checkFails(_, _, let now)): .lastResort(relievedSince: now)

    case (_, .taskRemoved(whileAway: true, let now)): isOrphan ? nil : .retained(since: now)
    case (_, .taskRemoved): isOrphan ? nil : .leaving(since: nil)
    case (.retained, .notNeeded): .leaving(since: nil)
    case (.leaving(nil), .stillListed(let now)): .leaving(since: now)
    case (.leaving(let since?), .stillListed(let now)):
      now - since >= Self.balancerPatience ? .draining(since: now) : nil
    case (.leaving, .unlisted(let now)): .draining(since: now)
    case (.draining, .drainEnded): .stopping(hasFailed: false)
    case (.stopping, .removalFailed): .stopping(hasFailed: true)

    case (.retained(let since), .paused(let pause)): .retained(since: since + pause)
    case (.leaving(let since?), .paused(let pause)): .leaving(since: since + pause)
    case (.draining(let since), .paused(let pause)): .draining(since: since + pause)

    case (_, .imageMissing), (_, .imageSearchEnded), (_, .drainEnded), (_, .removalFailed), (_, .notNeeded),
      (_, .stillListed), (_, .unlisted), (_, .paused):
      nil
    }
  }
}
