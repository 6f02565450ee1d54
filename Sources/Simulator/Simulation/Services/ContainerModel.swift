public import Cluster
import Timing

/// Docker on one machine.
public struct ContainerModel: Sendable {
  public private(set) var running: [ContainerObservation] = []
  /// Containers started since the beginning.
  public private(set) var starts = 0
  /// The engine does not answer.
  var isDown = false
  var extraTime = Duration.zero
  static let usualStartTime = Duration.milliseconds(300)
  /// The program of an image that `passesEarly` is up after this time.
  private static let earlyStartTime = Duration.milliseconds(500)
  /// The program of a `falseStart` stops working after this time.
  static let falseStartTime = Duration.seconds(3)
  /// A new container passes its health check after this time at the earliest.
  var startTime = Duration.zero
  private(set) var applications = SmallMap<TaskID, ApplicationModel>()
  /// The tasks that have requests in their queue, or have not been checked since.
  private var loaded: [TaskID] = []
  /// The tasks with a `Hang`. Some may have exited since the last check.
  private(set) var hung: [TaskID] = []
  var isFailing = false
  var isHalfDone = false
  var answersTwice = false
  var isFull = false
  /// The memory limit of the cgroup that holds the containers; 0 without one.
  var memoryLimitBytes: Int64 = 0
  var images = ImageStoreModel()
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
  ///
  /// - Parameters:
  ///   - ports: those on which its program listens.
  ///   - instances: the mounts of its shared volumes.
  mutating func run(
    _ launch: TaskLaunch, as nature: ImageNature, listeningOn ports: [Int], mounting instances: [String] = [],
    at now: Instant
  ) -> Started? {
    guard !has(launch.task.id) else { return nil }
    starts += 1
    let isChecked = launch.template.healthcheck != nil
    var container = ContainerObservation(
      task: launch.task.id, identity: launch.task.identity, name: launch.task.containerName,
      container: "c\(launch.task.id)",
      condition: .running,
      health: isChecked ? .starting : .unchecked)
    container.address = launch.network?.address.description ?? "172.17.0.2"
    if launch.network?.isTransitional == false { joined.insert(launch.task.id) }
    container.startedMilliseconds = now.nanoseconds / 1_000_000
    container.sharedMounts = instances
    if isChecked, nature.passesEarly { container.earlyCheck = .pending }
    if nature == .broken { container.condition = .exited(code: 1, outOfMemory: false, message: "broken") }
    let isLocal = nature == .loopback && !launch.template.ports.isEmpty
    container.listeners = ports.map { ListeningSocket(address: isLocal ? .loopback : .wildcard, port: $0) }
    let place = running.firstIndex { $0.task > launch.task.id } ?? running.endIndex
    running.insert(container, at: place)
    applications[launch.task.id] = ApplicationModel(launch)
    guard isChecked else { return nil }
    if nature.passesEarly {
      applications[launch.task.id]?.passesEarlyFrom = now + max(Self.earlyStartTime, startTime)
    }
    let usual: Started? =
      switch nature {
      case .healthy, .loopback: Started(healthAfter: Self.usualStartTime, health: .healthy)
      case .slow: Started(healthAfter: .seconds(8), health: .healthy)
      case .neverHealthy: Started(healthAfter: .seconds(3), health: .unhealthy)
      case .lateCheck: Started(healthAfter: .seconds(12), health: .healthy)
      case .falseStart: Started(healthAfter: .seconds(20), health: .unhealthy)
      case .broken, .missing: nil
      }
    guard let usual, usual.healthAfter < startTime else { return usual }
    applications[launch.task.id]?.firstHealth = usual.health
    return Started(healthAfter: startTime, health: usual.health)
  }

  /// The running containers of an image that was `loopback` open their ports. Returns whether there were any.
  mutating func openPorts(of image: String) -> Bool {
    let places = running.indices.filter {
      running[$0].isOnLoopback && applications[running[$0].task]?.image == image
    }
    for place in places {
      running[place].listeners = running[place].listeners?.map {
        ListeningSocket(address: .wildcard, port: $0.port)
      }
    }
    return !places.isEmpty
  }

  mutating func open(_ port: Int, of task: TaskID) {
    guard let place = running.firstIndex(where: { $0.task == task }) else { return }
    running[place].listeners?.append(ListeningSocket(address: .wildcard, port: port))
  }

  /// Returns the results of the first checks that were delayed.
  mutating func endSlowStarts() -> [(TaskID, ContainerObservation.Health)] {
    startTime = .zero
    return applications.compactMap { task, application in application.firstHealth.map { (task, $0) } }
  }

  func isOverloaded(_ container: ContainerObservation) -> Bool {
    container.isRunning && applications[container.task]?.isOverloaded == true
  }

  /// Whether the container answers requests, however late.
  func answers(_ container: ContainerObservation) -> Bool {
    (container.isHealthy || isOverloaded(container) && !container.isOnLoopback)
      && hang(of: container.task) == nil
  }

  func backlog(of task: TaskID, at now: Instant) -> Duration {
    runs(task) ? applications[task]?.backlog(at: now) ?? .zero : .zero
  }

  mutating func enqueue(_ work: Duration, for task: TaskID, at now: Instant) {
    applications[task]?.enqueue(work, at: now)
    if !loaded.contains(task) { loaded.append(task) }
  }

  mutating func drain(_ task: TaskID, until end: Instant) { applications[task]?.drainEnd = end }

  mutating func emptyQueues() { for task in loaded { applications[task]?.busy = nil } }

  /// Returns how many tasks have become unhealthy.
  mutating func checkQueues(at now: Instant) -> Int {
    var failed = 0
    for task in loaded {
      guard let health = applications[task]?.check(at: now),
        let place = running.firstIndex(where: { $0.task == task && $0.isRunning })
      else { continue }
      setSuspect(health == .unhealthy, at: place)
      if health == .unhealthy { failed += 1 }
    }
    loaded = loaded.filter { applications[$0]?.busy != nil }
    return failed
  }

  /// The name of another running container that has the launch's address on the cluster network.
  func holder(ofAddressOf launch: TaskLaunch) -> String? {
    guard let address = launch.network?.address.description else { return nil }
    return running.first { $0.task != launch.task.id && $0.condition == .running && $0.address == address }?
      .name
  }

  mutating func remove(_ task: TaskID) {
    running.removeAll { $0.task == task }
    applications[task] = nil
    hung.removeAll { $0 == task }
  }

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

  mutating func setHealth(_ health: ContainerObservation.Health, of task: TaskID, at now: Instant) {
    guard let place = running.firstIndex(where: { $0.task == task && $0.condition == .running }) else {
      return
    }
    // The end of a slow start brings the first check forward, so its result comes twice.
    guard applications[task]?.wasHealthy != true else { return }
    running[place].health = health
    if health == .healthy {
      applications[task]?.healthyAt = now
      running[place].earlyCheck = .unavailable
    }
    applications[task]?.firstHealth = nil
  }

  /// Returns whether the check passes. The container keeps the pass, as the real driver's mark on disk does.
  ///
  /// - Parameter holdsUpdate: see `ApplicationModel.holdsUpdate`.
  mutating func checkEarly(_ task: TaskID, holdsUpdate: Bool, at now: Instant) -> Bool {
    guard let place = startingPlace(of: task), let from = applications[task]?.passesEarlyFrom, from <= now
    else { return false }
    guard running[place].earlyCheck != .passed else { return true }
    running[place].earlyCheck = .passed
    applications[task]?.passedEarlyAt = now
    applications[task]?.holdsUpdate = holdsUpdate
    return true
  }

  /// All checks fail from now on, beginning with one of Docker's own that has retries left.
  mutating func failCheck(of task: TaskID, at now: Instant) {
    guard let place = startingPlace(of: task) else { return }
    applications[task]?.passesEarlyFrom = nil
    running[place].failedCheckMilliseconds = now.nanoseconds / 1_000_000
  }

  private func startingPlace(of task: TaskID) -> Int? {
    running.firstIndex { $0.task == task && $0.isRunning && $0.health == .starting }
  }

  /// A container ends by itself; says whether it ran.
  mutating func end(_ task: TaskID, succeeded: Bool) -> Bool {
    guard let place = running.firstIndex(where: { $0.task == task && $0.condition == .running }) else {
      return false
    }
    running[place].condition = .exited(code: succeeded ? 0 : 1, outOfMemory: false, message: "")
    return true
  }

  /// Applies the fault to the first running container that it can affect; returns that container's task.
  mutating func inject(_ fault: ContainerFault, at now: Instant) -> TaskID? {
    let found = running.firstIndex { container in
      container.isRunning && fault.service.map { container.isOf($0) && container.health == .healthy } ?? true
    }
    guard let place = found else { return nil }
    let task = running[place].task
    switch fault {
    case .crash: running[place].condition = .exited(code: 1, outOfMemory: false, message: "crashed")
    case .outOfMemory: running[place].condition = .exited(code: 137, outOfMemory: true, message: "killed")
    default:
      guard running[place].health != .unchecked else { return nil }
      guard applications[task]?.wasHealthy == true else {
        running[place].health = .unhealthy
        return task
      }
      // A second fault must not free a lock, or end a grace period.
      var hang = hang(of: task) ?? Hang(since: now)
      hang.isWaiting = false
      hang.lock = hang.lock ?? fault.lock
      hang.watchedSince = hang.watchedSince ?? now
      begin(hang, of: task)
      if running[place].health != .unhealthy { setSuspect(true, at: place) }
    }
    return task
  }

  mutating func kill(_ task: TaskID) {
    guard let place = running.firstIndex(where: { $0.task == task && $0.isRunning }) else { return }
    running[place].condition = .exited(code: 137, outOfMemory: false, message: "")
  }

  /// The kernel kills a service's containers for their memory.
  mutating func kill(_ service: ServiceName) {
    for place in running.indices where running[place].isRunning && running[place].isOf(service) {
      running[place].condition = .exited(code: 137, outOfMemory: true, message: "killed")
    }
  }

  /// A task that has been healthy fails its check, or passes it again.
  private mutating func setSuspect(_ isSuspect: Bool, at place: Int) {
    running[place].health = isSuspect ? .unhealthy : .healthy
    running[place].wasHealthy = isSuspect
    running[place].stall = isSuspect ? .zero : nil
    running[place].checkTime = applications[running[place].task]?.unhealthyAfter ?? .zero
  }

  /// The machine lost its power: all containers have exited, and Docker still lists them.
  mutating func losePower() {
    for place in running.indices where running[place].condition == .running {
      running[place].condition = .exited(code: 137, outOfMemory: false, message: "")
    }
  }
}

// MARK: Hangs

extension ContainerModel {
  /// The task's hang, or nil unless the container runs.
  func hang(of task: TaskID) -> Hang? { hung.contains(task) && runs(task) ? applications[task]?.hang : nil }

  mutating func updateHang(of task: TaskID, _ change: (inout Hang) -> Void) {
    guard var hang = hang(of: task) else { return }
    change(&hang)
    applications[task]?.hang = hang
  }

  private mutating func begin(_ hang: Hang, of task: TaskID) {
    applications[task]?.hang = hang
    applications[task]?.busy = nil
    applications[task]?.isOverloaded = false
    if !hung.contains(task) { hung.append(task) }
  }

  /// The working tasks of a service begin to wait for a lock.
  mutating func block(_ service: ServiceName, at now: Instant) {
    for container in running where container.isOf(service) && answers(container) {
      begin(Hang(since: now, isWaiting: true), of: container.task)
    }
  }

  /// Follows the health and the stall of the hung tasks. Returns whether the health of one has changed.
  ///
  /// The stall grows in whole seconds up to the check's time, which keeps the observations few.
  mutating func checkHangs(isRowLocked: Bool, at now: Instant) -> Bool {
    hung = hung.filter { runs($0) }
    var hasChanged = false
    for place in running.indices {
      let task = running[place].task
      guard let hang = hang(of: task), let checkTime = applications[task]?.unhealthyAfter else { continue }
      if hang.isWaiting, !isRowLocked {
        applications[task]?.hang = nil
        hung.removeAll { $0 == task }
        // The stop signal that it has received ends it before its next check.
        guard hang.killedAt == nil, running[place].health == .unhealthy else { continue }
        applications[task]?.healthyAt = now
        setSuspect(false, at: place)
        hasChanged = true
      } else if running[place].health == .unhealthy {
        let watched = hang.watchedSince ?? now
        applications[task]?.hang?.watchedSince = watched
        running[place].stall = min(checkTime, .seconds((now - watched).milliseconds / 1_000))
      } else if now - hang.since >= checkTime {
        setSuspect(true, at: place)
        hasChanged = true
      }
    }
    return hasChanged
  }

  /// A new manager's driver has watched no container yet.
  mutating func forgetStalls() {
    for place in running.indices where hung.contains(running[place].task) && running[place].stall != nil {
      running[place].stall = .zero
      applications[running[place].task]?.hang?.watchedSince = nil
    }
  }

  /// The hung tasks give up their locks and requests, and obey the stop signal. Their checks still fail.
  mutating func loosenHangs() {
    for task in hung {
      applications[task]?.hang?.lock = nil
      applications[task]?.hang?.isStuck = false
    }
  }
}

extension ContainerFault {
  /// The service whose first healthy container it affects; nil for the first running container of any.
  fileprivate var service: ServiceName? {
    switch self {
    case .crash, .hang, .outOfMemory: nil
    case .rowLock, .startLock: ExampleStack.web
    case .schedulerHangs: ExampleStack.scheduler
    case .largeHangs: ExampleStack.large
    }
  }

  var lock: Hang.Lock? {
    switch self {
    case .rowLock: .row
    case .startLock: .start
    default: nil
    }
  }
}

extension ContainerObservation {
  func isOf(_ service: ServiceName) -> Bool { identity.service == service }

  func sharesSlot(with other: ContainerObservation) -> Bool {
    identity.slot == other.identity.slot && isOf(other.identity.service)
  }

  var isRunning: Bool { if case .running = condition { true } else { false } }
  /// Whether the container works, which takes more than Docker's health check.
  var isHealthy: Bool {
    let passesEarly = hasPassedEarly && failedCheckMilliseconds == 0
    return isRunning && (health == .healthy || health == .unchecked || passesEarly) && !isOnLoopback
  }
  var isOnLoopback: Bool { listeners?.first?.address == .loopback }
}

extension IPAddress {
  fileprivate static let wildcard = IPAddress(ipv4Bits: 0)
  fileprivate static let loopback = IPAddress(ipv4Bits: 0x7F00_0001)
}
