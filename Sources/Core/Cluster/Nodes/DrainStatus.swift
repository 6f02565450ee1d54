/// The progress of a node's drain. `tercet node drain`, `tercet maintain` and the drain at shutdown all use this
/// definition, and differ only in how long they wait.
public struct DrainStatus: Hashable, Sendable {
  /// Ordered from finished to not begun.
  public enum Phase: Hashable, Comparable, Sendable {
    /// The node can be switched off without loss.
    case finished
    /// The remaining work has no other place, and is unavailable while the node is down.
    case blocked
    /// Nothing is leaving the node now, but the drain can continue when the rest of the cluster has settled.
    case waiting
    /// Work is leaving the node.
    case moving
    case notDrained
  }

  /// One reason why the drain has not finished.
  public enum Obstacle: Hashable, Sendable {
    /// The task's replacement does not serve yet.
    case movingTask(String)
    /// A job's task is never moved, so the drain waits for its end.
    case runningJob(String)
    /// The container may still be answering requests.
    case stoppingContainer(String)
    case switchover(database: String)
    case leadershipTransfer
    /// The ingress is about to move, or the node still finishes its connections.
    case movingIngress(stack: String)
    /// One that has stopped services is near its end. Any other may take hours.
    case operation(DrainInput.Operation)

    /// The task has no replacement, but its service's rollout may make room for one.
    case taskInRollout(String)
    case noSuccessor(database: String)
    /// The database is being created, or is changing its primary elsewhere, which needs the quorum.
    case noPrimary(database: String)
    case noOtherLeader
    case noIngressSuccessor(stack: String)
    /// The next leader may be this node.
    case election

    case unplacedTask(String)
    case pinnedService(String)
    case onlyCopy(database: String)
    case onlyIngressNode(stack: String)

    public var phase: Phase {
      switch self {
      case .movingTask, .runningJob, .stoppingContainer, .switchover, .leadershipTransfer, .movingIngress:
        .moving
      case .taskInRollout, .noSuccessor, .noPrimary, .noOtherLeader, .election, .noIngressSuccessor: .waiting
      case .unplacedTask, .pinnedService, .onlyCopy, .onlyIngressNode: .blocked
      case .operation(let operation): operation.stopsServices ? .moving : .waiting
      }
    }
  }

  /// The phase of the obstacle that is furthest from finished.
  public let phase: Phase
  public let obstacles: [Obstacle]

  public init(_ input: DrainInput) {
    guard input.isDrained else {
      phase = .notDrained
      obstacles = []
      return
    }
    var found = input.services.flatMap { input.obstacles(of: $0) }
    found += input.orphans.map { .stoppingContainer($0) }
    found += input.databases.compactMap { input.obstacle(of: $0) }
    found += input.ingressObstacles
    found += input.operations.map { .operation($0) }
    if let leadership = input.leadershipObstacle { found.append(leadership) }
    obstacles = found
    phase = found.map(\.phase).max() ?? .finished
  }
}

extension DrainInput {
  private func isAvailable(_ other: String) -> Bool { other != node && !unavailableNodes.contains(other) }

  fileprivate func obstacles(of service: Service) -> [DrainStatus.Obstacle] {
    if service.isPinned { return [.pinnedService(service.name)] }
    if returningServices.contains(service.name),
      !service.tasks.contains(where: { $0.node == node && !$0.hasEnded })
    {
      return [service.isUpdating ? .taskInRollout(service.name) : .unplacedTask(service.name)]
    }
    // An ended task that is to run again does so on another node.
    return service.tasks.filter { $0.node == node && !$0.hasEnded }.map { task in
      let name = "\(service.name).\(task.slot)"
      if service.isJob { return .runningJob(service.name) }
      if service.tasks.contains(where: { $0.slot == task.slot && $0.node != node }) {
        return .movingTask(name)
      }
      return service.isUpdating ? .taskInRollout(name) : .unplacedTask(name)
    }
  }

  fileprivate func obstacle(of database: Database) -> DrainStatus.Obstacle? {
    let name = database.name
    switch database.stage {
    case .unplaced:
      return nil
    case .initializing:
      return .noPrimary(database: name)
    case .changingPrimary(let members):
      return members.contains(node) ? .switchover(database: name) : .noPrimary(database: name)
    case .serving(let primary, let successor):
      guard primary == node else { return nil }
      if let successor, isAvailable(successor) { return .switchover(database: name) }
      return database.hasSecondZone ? .noSuccessor(database: name) : .onlyCopy(database: name)
    }
  }

  fileprivate var leadershipObstacle: DrainStatus.Obstacle? {
    guard managers.count > 1 else { return nil }
    guard let leader else { return .election }
    guard leader == node else { return nil }
    return managers.contains(where: isAvailable) ? .leadershipTransfer : .noOtherLeader
  }
}

extension DrainStatus.Obstacle: CustomStringConvertible {
  public var description: String {
    switch self {
    case .movingTask(let task): "\(task) is moving"
    case .runningJob(let job): "job \(job) is running"
    case .stoppingContainer(let container): "container \(container) has not stopped yet"
    case .switchover(let database): "database \(database) is switching over"
    case .operation(let operation): "operation \(operation.id) is under way"
    case .leadershipTransfer: "the node is still the leader"
    case .taskInRollout(let task): "\(task) waits for its rollout"
    case .noSuccessor(let database): "database \(database) cannot switch over now"
    case .noPrimary(let database): "database \(database) has no primary"
    case .noOtherLeader: "no other manager can lead"
    case .election: "there is no leader"
    case .unplacedTask(let task): "no other node takes \(task)"
    case .pinnedService(let service): "the node holds the data of \(service)"
    case .onlyCopy(let database): "no other zone has a copy of \(database)"
    case .movingIngress(let stack): "the ingress of \(stack) is moving"
    case .noIngressSuccessor(let stack): "no other node is fit for the ingress of \(stack)"
    case .onlyIngressNode(let stack): "no other node can hold the ingress of \(stack)"
    }
  }
}
