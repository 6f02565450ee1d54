/// A desired task: one slot of a service, on one node, at one revision. A task that is no longer desired is
/// not in the state. Its node stops and removes the container, unless the node was unreachable when that was
/// decided and too few other tasks serve.
public struct DesiredTask: Hashable, Sendable {
  public var id: TaskID
  public var service: ServiceName
  /// The task's slot: 1 and up; for a global service always 1 on its node.
  public var slot: Int
  public var node: String
  public var revision: UInt64
  /// How many tasks of this slot failed one after another before this one.
  public var attempt: Int
  /// Whether the task ended and is not to run again, even if its container is removed or its node is lost.
  /// Invariant: it stays set, and `hasFailed` is set only with it.
  public var isDone = false
  /// Whether the task ended with a failure.
  public var hasFailed = false
  /// Whether the task replaces a failed task although its `attempt` is 0, as after a run that outlasted the
  /// restart window.
  public var followsUncountedFailure = false

  public init(id: TaskID, service: ServiceName, slot: Int, node: String, revision: UInt64, attempt: Int) {
    self.id = id
    self.service = service
    self.slot = slot
    self.node = node
    self.revision = revision
    self.attempt = attempt
  }

  /// The container's name on its node, such as `example_web.1.a3f`.
  public var containerName: String { "\(service.stack)_\(service.service).\(slot).\(id)" }
}

/// A placement by the scheduler; `apply` gives the task its ID.
public struct Assignment: Hashable, Sendable {
  public var service: ServiceName
  public var slot: Int
  public var node: String
  public var revision: UInt64
  public var attempt: Int
  /// The task's `DesiredTask.followsUncountedFailure`.
  public var followsUncountedFailure = false

  public init(service: ServiceName, slot: Int, node: String, revision: UInt64, attempt: Int = 0) {
    self.service = service
    self.slot = slot
    self.node = node
    self.revision = revision
    self.attempt = attempt
  }
}

/// The replicated state of a service.
public struct ServiceState: Hashable, Sendable {
  /// The last deployed specification; `replicas` may have been scaled since.
  @Indirect public var specification: Service
  /// The index of the entry that brought the template in force.
  /// Invariant: its template is that of `specification`.
  public var revision: UInt64
  /// The previous revision, for a rollback.
  /// Invariant: it is in `revisions`, and so is `rollbackRevision`.
  public var previousRevision: UInt64?
  /// The revision for `tercet rollback` when it is not `previousRevision`: after a restart or a rollback.
  public var rollbackRevision: UInt64?
  /// Templates that are in use or kept for a rollback; sorted by revision.
  /// Invariant: each number occurs once.
  public var revisions: [Revision]
  /// Invariant: the rollout leads to `revision`.
  public var rollout: Rollout?
  /// The fallback of the last rollout; nil if no version had worked before it, or an earlier release began
  /// it.
  public var fallback: Fallback?
  /// The last entry that stopped it for the sake of a volume; 0 if none has. Earlier containers must not serve.
  public var stoppedAt: UInt64 = 0
  /// While the gate is closed, `assign` refuses tasks of `revision`.
  public var gate = UpdateGate.open
  /// The wait keeps the gate closed, whatever the service's own command does. Invariant: it is nil while the
  /// gate is open.
  public var wait: UpdateWait?
  /// For the job of an update command: its service, in the same stack. No stack file lists such a job.
  public var updatedService: String?
  /// The routes that the service is handing over to other targets.
  public var keptRoutes: [KeptRoute] = []
  /// A deploy has removed it, and it stays only for `keptRoutes`.
  public var isLeaving = false
  /// The replicas' placement, or nil unless the service has several replicas that need the same files in a
  /// named volume.
  public var replicaPlacement: ReplicaPlacement?
  /// The entry that created the service; 0 if that was below `FeatureLevel.keepsAnonymousVolumes`.
  public var createdAt: UInt64 = 0
  /// The slots' data, sorted by slot. Only slots that have written to an anonymous volume have an entry.
  public var slotData: [SlotData] = []
  /// The entry that began an update or a rollback whose end has yet to flush the stack's caches; 0 if there is none.
  public var unflushedUpdate: UInt64 = 0

  /// Whether a rollout or a rollback still has to replace tasks, and is not paused.
  public var isUpdating: Bool {
    guard let rollout else { return false }
    return rollout.isMoving
  }

  var isReturning: Bool {
    if case .rollingBack? = rollout?.phase { true } else { false }
  }

  public struct Revision: Hashable, Sendable {
    public var number: UInt64
    @Indirect public var template: TaskTemplate
    /// The service's routes when the revision was last in force.
    public var routes: [HostRoute] = []

    public init(number: UInt64, template: TaskTemplate) {
      self.number = number
      self.template = template
    }
  }

  public init(specification: Service, revision: UInt64) {
    self.specification = specification
    self.revision = revision
    self.revisions = [Revision(number: revision, template: specification.template)]
    recordRoutes()
  }

  public func template(of revision: UInt64) -> TaskTemplate? {
    place(of: revision).map { revisions[$0].template }
  }

  /// The ports of a revision's template; none if the revision is not kept.
  public func ports(of revision: UInt64) -> [Port] {
    place(of: revision).map { revisions[$0].template.ports } ?? []
  }

  /// The port at which a revision's tasks take the traffic of a balanced port; nil if they take none.
  public func port(behind published: Port, of revision: UInt64) -> Port? {
    ports(of: revision).first(where: published.isSameListener)
  }

  func keeps(_ revision: UInt64) -> Bool { place(of: revision) != nil }

  func place(of revision: UInt64) -> Int? {
    revisions.indices.first { revisions[$0].number == revision }
  }

  /// A revision's ports in the load balancer that the service still publishes or routes to.
  public func balancedPorts(of revision: UInt64) -> [Port] {
    let present = specification.template.ports
    let published = ports(of: revision).filter { port in
      port.isProxied && present.contains { $0.isProxied && $0.published == port.published }
    }
    return published + specification.routedPorts.compactMap { routedPort($0, of: revision) }
  }

  /// The policy by which tasks are currently replaced.
  public var replacement: UpdatePolicy {
    var policy = declaredReplacement
    if policy.order == .startFirst, givesUpHostPort { policy.order = .stopFirst }
    return policy
  }

  /// The policy that follows from the present version alone, which the log's rules read at every feature level. A task
  /// with a host port cannot start beside the one that it replaces.
  var declaredReplacement: UpdatePolicy {
    var policy = specification.update
    if case .rollingBack? = rollout?.phase { policy = specification.rollback }
    if specification.template.ports.contains(where: { $0.mode == .host }) { policy.order = .stopFirst }
    return policy
  }

  /// Whether the tasks that a rollout replaces hold a port that the load balancer is to take. A new task gets no traffic
  /// on their node until they have stopped.
  public var givesUpHostPort: Bool {
    guard let rollout, rollout.isMoving else { return false }
    return ports(of: rollout.from).contains { held in
      held.mode == .host
        && (specification.template.ports.contains { $0.isProxied && $0.isSameListener(held) }
          || held.isNeededByRoutes && !specification.routes.isEmpty)
    }
  }

  /// Whether a version that may run has a host port, which only one container of a node can have.
  public var hasHostPort: Bool { liveTemplates.contains { $0.ports.contains { $0.mode == .host } } }
}

/// The progress of a change of a service's revision. Each step is committed, so that a new leader can
/// continue it.
public struct Rollout: Hashable, Sendable {
  public enum Phase: Hashable, Sendable {
    case updating
    case paused(reason: FailureText)
    case completed
    case rollingBack(Cause)
    case rolledBack(reason: FailureText)
  }

  /// Why a service returns to an earlier revision.
  public enum Cause: Hashable, Sendable, CustomStringConvertible {
    /// An operator has requested the rollback. It ends as `completed`: nothing has failed.
    case requested
    case failure(FailureText)

    public var description: String { stored.encoded }
  }

  /// The revision before.
  public var from: UInt64
  /// The revision asked for.
  public var to: UInt64
  public var phase: Phase
  /// Tasks of the new revision that failed.
  public var failures: Int
  /// Whether the rollout has replaced all tasks, and stays `updating` for the sake of its `DeployGroup`.
  /// Invariant: it is set in no other phase.
  public var isFinished = false

  public init(from: UInt64, to: UInt64, phase: Phase = .updating, failures: Int = 0) {
    self.from = from
    self.to = to
    self.phase = phase
    self.failures = failures
  }

  /// Whether tasks still have to be replaced.
  public var isMoving: Bool {
    switch phase {
    case .updating, .rollingBack: true
    case .paused, .completed, .rolledBack: false
    }
  }

  public var isPaused: Bool {
    if case .paused = phase { true } else { false }
  }

  /// An operator has deployed the version to which a failed update returns, so that return is no longer a problem.
  mutating func acceptRollback() {
    switch phase {
    case .rollingBack: phase = .rollingBack(.requested)
    case .rolledBack: phase = .completed
    case .updating, .paused, .completed: break
    }
  }
}

/// A rollout's progress, as the leader observed it.
public enum RolloutEvent: Hashable, Sendable {
  /// Tasks of the new revision failed.
  case failed(count: Int)
  case completed
  case paused(reason: FailureText)
  case rollBack(reason: FailureText)
  /// The first version was failing when its update began, so it is no `Fallback`.
  case formerVersionFails
}
