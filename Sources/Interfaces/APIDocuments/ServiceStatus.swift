public import Cluster

/// `GET /v1/services`: every service with its tasks. Property names are the JSON keys.
public struct ServiceList: Hashable, Codable, Sendable, ViewDocument {
  /// Entries up to here are what this document shows.
  public var appliedIndex: UInt64
  /// The manager that answered.
  public var answeredBy: String
  public var isCurrent: Bool
  /// The time since this state was last confirmed; near zero while a leader is heard.
  public var unconfirmedMilliseconds: Int
  /// The unheard nodes, as in `ClusterStatus`.
  public var unheard: [String]?
  /// The services, sorted by name.
  public var services: [ServiceStatus]
  /// The orphans, sorted by container. Missing if there are none; older managers omit it.
  public var orphans: [OrphanStatus]?
  /// The ended tasks, present only in `tercet ps --all --json`, which asks each node.
  public var ended: [EndedTask]?

  package init(
    appliedIndex: UInt64, answeredBy: String, isCurrent: Bool, unconfirmedMilliseconds: Int,
    services: [ServiceStatus]
  ) {
    self.appliedIndex = appliedIndex
    self.answeredBy = answeredBy
    self.isCurrent = isCurrent
    self.unconfirmedMilliseconds = unconfirmedMilliseconds
    self.services = services
  }
}

/// One service and the state of its tasks.
public struct ServiceStatus: Hashable, Codable, Sendable {
  /// The name, as `stack/service`.
  public var name: String
  public var image: String
  /// The image's build; missing unless the image is from `deploy --build`.
  public var build: BuildStatus?
  /// The index of the entry that brought the present template in force.
  public var revision: UInt64
  /// How many tasks there should be.
  public var desired: Int
  /// Ready tasks, of any revision.
  public var serving: Int
  /// All desired tasks are ready and of the current revision, no other task is left, and no rollout is in
  /// progress.
  public var converged: Bool
  /// The last change of the template; missing when there was none.
  public var rollout: RolloutStatus?
  /// The tasks, sorted by slot, then age, the oldest first.
  public var tasks: [TaskStatus]
  /// The service's pin; missing when the service may run on any node.
  public var pin: PinStatus?
  public var volumeObstacle: VolumeObstacle?
  /// Why no task starts until a shared volume has its files; missing if the service waits for none.
  public var volumeWait: String?
  /// Why the service stays down until an operator restores or resumes it; missing if it may run. Older managers omit it.
  public var hold: String?
  /// The missing images; the key is missing when every node that may run the service holds its images.
  public var missingImages: [MissingImage]?
  /// The job's status; missing unless the service is a job; `desired` and `serving` are 0 then.
  public var job: JobStatus?
  /// Why a task that moves to another node stops before its replacement starts. Missing if both may run, or if its
  /// tasks do not move; older managers omit it.
  public var stopsFirst: StopReason?
  /// True if the last deploy of its stack has updated the service, so that `tercet rollback --stack` covers
  /// it; otherwise missing.
  public var inLastDeploy: Bool?

  public enum StopReason: OpenEnum {
    case startsOnce, writtenOrder, noPort
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .startsOnce: "startsOnce", .writtenOrder: "writtenOrder", .noPort: "noPort",
    ]
  }

  private enum CodingKeys: String, CodingKey {
    case name, image, revision, serving, converged, rollout, tasks, pin, job, volumeObstacle, missingImages
    case stopsFirst, build, inLastDeploy, volumeWait, hold
    case desired = "wanted"
  }

  package init(
    name: String, image: String, revision: UInt64, desired: Int, serving: Int, converged: Bool,
    rollout: RolloutStatus? = nil, tasks: [TaskStatus], pin: PinStatus? = nil
  ) {
    self.name = name
    self.image = image
    self.revision = revision
    self.desired = desired
    self.serving = serving
    self.converged = converged
    self.rollout = rollout
    self.tasks = tasks
    self.pin = pin
  }
}

/// The current task of one slot.
public struct TaskStatus: Hashable, Codable, Sendable {
  public enum Phase: OpenEnum {
    /// The task's node has not reported it yet.
    case pending
    /// The container is being made.
    case preparing
    /// The task runs and has not passed its first health check.
    case starting
    /// The task is healthy, but gets no traffic yet.
    case healthy
    /// The task is healthy, and gets traffic if it publishes a port.
    case serving
    /// The task runs and fails its health check.
    case unhealthy
    /// The task ended by itself with code 0.
    case completed
    /// The task ended with another code.
    case failed
    /// The task's node does not report.
    case unknown
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .pending: "pending", .preparing: "preparing", .starting: "starting", .healthy: "well",
      .serving: "serving", .unhealthy: "unhealthy", .completed: "completed", .failed: "failed",
      .unknown: "unknown",
    ]
  }

  public var id: String
  /// The service, as `stack/service`.
  public var service: String
  /// The task's slot: 1 and up.
  public var slot: Int
  public var node: String
  /// The task's zone; missing when the node is not known any more.
  public var zone: String?
  public var revision: UInt64
  public var image: String
  /// The image's build; missing unless the image is from `deploy --build`.
  public var build: BuildStatus?
  /// Whether the task is of the service's present revision: another one is to be replaced.
  public var desired: Bool
  public var phase: Phase
  /// Why the task ended, if it did.
  public var message: String?
  /// When it was placed, milliseconds since 1970 by the leader's clock; missing when that is long ago.
  public var placedMilliseconds: Int64?
  /// True if the task has failed at the limit of its restart policy, or listens in the wrong place; otherwise
  /// missing.
  public var stuck: Bool?
  /// For an unhealthy task that was healthy: true if it is hung, false if it is busy. Otherwise missing, and also if its
  /// node runs a release up to 95c5fab4.
  public var hung: Bool?
  /// True if the task has to leave its node, which no longer fits its constraints; otherwise missing.
  public var misplaced: Bool?

  private enum CodingKeys: String, CodingKey {
    case id, service, slot, node, zone, revision, image, phase, message, placedMilliseconds, stuck, hung
    case build, misplaced
    case desired = "wanted"
  }

  package init(
    id: String, service: String, slot: Int, node: String, zone: String? = nil, revision: UInt64,
    image: String, desired: Bool, phase: Phase, message: String? = nil, placedMilliseconds: Int64? = nil
  ) {
    self.id = id
    self.service = service
    self.slot = slot
    self.node = node
    self.zone = zone
    self.revision = revision
    self.image = image
    self.desired = desired
    self.phase = phase
    self.message = message
    self.placedMilliseconds = placedMilliseconds
  }
}

/// The last change of a service's template.
public struct RolloutStatus: Hashable, Codable, Sendable {
  public enum Phase: OpenEnum {
    case updating, paused, completed, rollingBack, rolledBack
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .updating: "updating", .paused: "paused", .completed: "completed", .rollingBack: "rollingBack",
      .rolledBack: "rolledBack",
    ]
  }

  public var phase: Phase
  /// The old revision.
  public var from: UInt64
  /// The new revision.
  public var to: UInt64
  /// Tasks of the new revision that failed.
  public var failures: Int
  /// Why the rollout was paused or rolled back, or what it waits for.
  public var reason: String?
  /// True during a rollback that an operator has asked for; otherwise missing.
  public var requested: Bool?
  /// While the rollout is paused: the former revision that runs in place of its failed tasks.
  public var fallback: UInt64?
  /// While the rollout is paused: why the former revision does not start, unless `reason` says so.
  public var fallbackObstacle: String?
  /// The jobs that shared the rejected change, and have returned to their former version too; otherwise missing.
  public var returnedJobs: [String]?

  /// The words that follow the reason for a pause or a rollback.
  package var fallbackNote: String {
    if let returnedJobs { return returnedJobs.map { "; job \($0) has returned with it" }.joined() }
    if fallback != nil { return "; the former version takes the place of failed tasks" }
    guard let fallbackObstacle else { return "" }
    return "; the former version does not start again, because \(fallbackObstacle)"
  }

  package init(phase: Phase, from: UInt64, to: UInt64, failures: Int, reason: String? = nil) {
    self.phase = phase
    self.from = from
    self.to = to
    self.failures = failures
    self.reason = reason
  }
}

extension RolloutStatus {
  package init(_ rollout: Rollout) {
    from = rollout.from
    to = rollout.to
    failures = rollout.failures
    switch rollout.phase {
    case .updating: phase = .updating
    case .completed: phase = .completed
    case .paused(let why):
      phase = .paused
      reason = why.encoded
    case .rollingBack(let cause):
      phase = .rollingBack
      reason = cause.description
      if cause == .requested { requested = true }
    case .rolledBack(let why):
      phase = .rolledBack
      reason = why.encoded
    }
    // Earlier releases recorded a container's output in the reason.
    reason = reason.map(ContainerObservation.withoutOutput)
  }
}
