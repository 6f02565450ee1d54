public import Cluster
import Raft

/// Docker on one machine.
public struct ContainerModel: Sendable {
  public private(set) var running: [ContainerObservation] = []
  /// Containers started since the beginning.
  public private(set) var starts = 0
  /// The engine does not answer.
  var isDown = false
  var extraTime = Duration.zero
  var isFailing = false
  var isHalfDone = false
  var answersTwice = false
  var isFull = false
  /// The tasks whose exited containers were pruned.
  private(set) var pruned: [TaskID] = []
  private var marked: [ContainerObservation] = []
  /// Tasks that were started on the cluster network alone.
  private var joined: Set<TaskID> = []

  /// Running containers that still use a node-local network.
  var unjoined: Int { running.count { $0.condition == .running && !joined.contains($0.task) } }

  /// Running containers that pass their health check or have none.
  public var healthy: Int { running.count { $0.isHealthy } }

  func has(_ task: TaskID) -> Bool { running.contains { $0.task == task } }

  func runs(_ task: TaskID) -> Bool { running.contains { $0.task == task && $0.isRunning } }

  /// The result of a started task's health check, and its delay.
  struct Started {
    var healthAfter: Duration
    var health: ContainerObservation.Health
  }

  /// Starts a task's container, unless it is there.
  mutating func run(_ launch: TaskLaunch, as nature: ImageNature, at now: Instant) -> Started? {
    guard !has(launch.task.id) else { return nil }
    starts += 1
    let isChecked = launch.template.healthcheck != nil
    var container = ContainerObservation(
      task: launch.task.id, name: launch.task.containerName, container: "c\(launch.task.id)",
      condition: .running,
      health: isChecked ? .starting : .unchecked)
    container.address = launch.network?.address.description ?? "172.17.0.2"
    if launch.network?.isTransitional == false { joined.insert(launch.task.id) }
    container.startedMilliseconds = now.nanoseconds / 1_000_000
    if nature == .broken { container.condition = .exited(code: 1, outOfMemory: false, message: "broken") }
    let place = running.firstIndex { $0.task > launch.task.id } ?? running.endIndex
    running.insert(container, at: place)
    guard isChecked else { return nil }
    return switch nature {
    case .healthy: Started(healthAfter: .milliseconds(300), health: .healthy)
    case .slow: Started(healthAfter: .seconds(8), health: .healthy)
    case .neverHealthy: Started(healthAfter: .seconds(3), health: .unhealthy)
    case .broken, .missing: nil
    }
  }

  /// The name of another running container that has the launch's address on the cluster network.
  func holder(ofAddressOf launch: TaskLaunch) -> String? {
    guard let address = launch.network?.address.description else { return nil }
    return running.first { $0.task != launch.task.id && $0.condition == .running && $0.address == address }?
      .name
  }

  mutating func remove(_ task: TaskID) { running.removeAll { $0.task == task } }

  /// The real driver keeps a mark on disk, and reports a pruned container as ended. The model does so only for a manager
  /// that has not seen the end, so that the reconciler's own memory is tested.
  mutating func prune(among observed: [ContainerObservation]) {
    let ended = running.filter { $0.hasExited && observed.contains($0) }
    pruned += ended.map(\.task)
    marked += ended
    running.removeAll(where: ended.contains)
  }

  /// A new manager's driver reads the marks.
  mutating func recallPruned() {
    running = (running + marked.filter { !has($0.task) }).sorted { $0.task < $1.task }
    marked = []
  }

  mutating func setHealth(_ health: ContainerObservation.Health, of task: TaskID) {
    guard let place = running.firstIndex(where: { $0.task == task && $0.condition == .running }) else {
      return
    }
    running[place].health = health
  }

  /// A container ends by itself; says whether it ran.
  mutating func end(_ task: TaskID, succeeded: Bool) -> Bool {
    guard let place = running.firstIndex(where: { $0.task == task && $0.condition == .running }) else {
      return false
    }
    running[place].condition = .exited(code: succeeded ? 0 : 1, outOfMemory: false, message: "")
    return true
  }

  /// Applies the fault to the first running container; returns whether there was one.
  mutating func inject(_ fault: ContainerFault) -> Bool {
    guard let place = running.firstIndex(where: { $0.condition == .running }) else { return false }
    switch fault {
    case .crash: running[place].condition = .exited(code: 1, outOfMemory: false, message: "crashed")
    case .outOfMemory: running[place].condition = .exited(code: 137, outOfMemory: true, message: "killed")
    case .hang where running[place].health == .unchecked: return false
    case .hang: running[place].health = .unhealthy
    }
    return true
  }

  /// The machine lost its power: all containers have exited, and Docker still lists them.
  mutating func losePower() {
    for place in running.indices where running[place].condition == .running {
      running[place].condition = .exited(code: 137, outOfMemory: false, message: "")
    }
  }
}

extension ContainerObservation {
  var isRunning: Bool { if case .running = condition { true } else { false } }
  var isHealthy: Bool { isRunning && (health == .healthy || health == .unchecked) }
}
