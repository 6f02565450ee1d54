import Cluster
import Manager
import Raft

// MARK: Local services

extension ClusterSimulation {
  /// The simulated duration of an action.
  private func duration(of action: Action, on index: Int, _ id: Manager.ActionID) -> Duration {
    let machine = machines[index]
    let usual: Duration =
      switch action {
      case .runTask(let launch) where !holds(launch.imageRequest, on: index): .milliseconds(2)
      case .runTask: .milliseconds(400) + machine.containers.extraTime
      case .checkTask: .milliseconds(80) + machine.containers.extraTime
      case .drainTask: .milliseconds(20)
      case .deleteAnonymousVolume: .milliseconds(30)
      case .removeTask, .killTask: .milliseconds(300) + machine.containers.extraTime
      case .fetchImage(let image): .milliseconds(image.source == .local ? 2 : 100)
      case .database(let action): duration(of: action.step) + slowness(of: action, on: index)
      case .validateParameters: .milliseconds(300)
      case .backups, .volumes: .milliseconds(1)
      case .mount, .unmount: .milliseconds(100)
      case .ingress: .milliseconds(10)
      case .cache: .milliseconds(machine.cache.isSlow ? 3_000 : 2)
      case .balance: .milliseconds(50)
      case .network: .milliseconds(50) + machine.network.extraTime
      }
    let jitter = chance.below(UInt64(usual.nanoseconds / 4) + 1, .action, UInt64(index), id)
    return usual + Duration(nanoseconds: Int64(jitter))
  }

  private func duration(of step: DatabaseAction.Step) -> Duration {
    switch step {
    case .initialize, .clone: .milliseconds(1_500)
    case .maintain(.convert): .seconds(8)
    case .promote: .milliseconds(70)
    default: .milliseconds(200)
    }
  }

  private func slowness(of action: DatabaseAction, on index: Int) -> Duration {
    machines[index].databases[action.specification.name]?.isSlow == true ? .seconds(3) : .zero
  }

  mutating func begin(_ action: Action, _ id: Manager.ActionID, on index: Int, life: Int) {
    trace?.note(now, index, .acts(action))
    if case .balance(let desired) = action { noteReadyServices(in: desired) }
    noteLimit(of: action, on: index)
    if case .runTask(let launch) = action {
      checkInterface(of: launch, on: index)
      checkSecrets(of: launch)
      checkInheritance(of: launch, on: index)
      if sharing.isActive { checkSharedMounts(of: launch, on: index) }
    }
    if case .database(let action) = action, action.step.background == nil {
      checkHolds(before: action, on: index)
      checkReplay(before: action, on: index)
      checkSource(before: action, on: index)
      let begun = begunEpochs[action.specification.name]?[index] ?? 0
      begunEpochs[action.specification.name, default: [:]][index] = max(begun, action.epoch)
    }
    schedule(.finished(machine: index, life: life, id, action), after: duration(of: action, on: index, id))
  }

  /// The action takes effect; its manager, if it still lives, learns of it.
  mutating func finish(_ action: Action, _ id: Manager.ActionID, on index: Int, life: Int) {
    // A driver is part of its manager's process, so an action that has not reached the service dies with it.
    // The simulation draws for each action whether it had.
    let isAlive = isAlive(index, life)
    guard machines[index].isOn,
      isAlive || chance.below(2, .action, UInt64(index), id ^ UInt64(life) << 32) == 0
    else { return }
    if case .database = action, life <= machines[index].revertedInLife { return }
    if awaitsTask(action, on: index) || awaitsMount(action, on: index) {
      if isAlive { schedule(.finished(machine: index, life: life, id, action), after: Self.lockRetry) }
      return
    }
    if isStalled(action, on: index) {
      if isAlive { schedule(.finished(machine: index, life: life, id, action), after: .seconds(1)) }
      return
    }
    checkMinimum(action, on: index)
    if !isAlive, case .runTask(let launch) = action { orphanedStarts.insert(launch.task.id) }
    let result: ActionResult =
      switch action {
      case .runTask(let launch)
      where !holds(launch.imageRequest, on: index) && !machines[index].containers.isFull:
        launchWithoutImage(launch, on: index)
      case .fetchImage(let image): fetch(image, on: index)
      case .runTask(let launch) where machines[index].containers.holder(ofAddressOf: launch) != nil:
        .failed("address already in use")
      case .runTask where machines[index].containers.isFull:
        .refused("the disk is full")
      case .network(let plan): machines[index].network.apply(plan, life: life)
      case .ingress(let plan): apply(plan, on: index)
      case .runTask(let launch):
        verifyVolumes(of: launch, on: index) ?? verifyMounts(of: launch, on: index)
          ?? inEngine(on: index) { $0.run(launch, on: index) }
      case .checkTask(let task, _): checkEarly(task, on: index)
      case .drainTask: .done
      case .deleteAnonymousVolume(let name): inEngine(on: index) { $0.deleteAnonymousVolume(name, on: index) }
      case .removeTask(let task, let name, _):
        failureToStop(task, on: index) ?? inEngine(on: index) { $0.remove(task, named: name, on: index) }
      case .killTask(let task, _):
        failureToStop(task, on: index) ?? inEngine(on: index) { $0.killContainer(of: task, on: index) }
      case .mount(let desired): mount(desired, on: index)
      case .unmount(let source, let instance): unmount(source, instance: instance, on: index)
      case .validateParameters(let specification, _): validate(specification, on: index)
      case .backups(let plan): apply(plan, on: index, life: life)
      case .volumes(let plan): apply(plan, on: index, life: life)
      case .cache(let action): forget(action, on: index, life: life)
      case .balance(let balancing): balance(balancing, on: index)
      case .database(let action) where action.step.background != nil:
        action.step.background.map { inBackground($0, of: action.specification.name, on: index) } ?? .done
      case .database(let action) where isOvertaken(action, id, on: index): overtake(action, on: index)
      case .database(let action): inServer(action, on: index, life: life)
      }
    switch action {
    case .removeTask, .balance, .database: closeBrokenSessions()
    default: break
    }
    guard isAlive else { return changed(index) }
    // A slow load balancer does as it is told, and answers late.
    if case .balance = action, machines[index].balancer.isSlow {
      schedule(.told(machine: index, life: life, id, action, result), after: BalancerModel.slowness)
    } else {
      tell(result, of: action, id, on: index, life: life)
    }
  }

  mutating func tell(
    _ result: ActionResult, of action: Action, _ id: Manager.ActionID, on index: Int, life: Int
  ) {
    guard isAlive(index, life) else { return }
    trace?.note(now, index, .acted(action, result))
    if case .cache = action {} else { observe(index) }
    step(index, .finished(id, result))
    if answersTwice(action, on: index) { step(index, .finished(id, result)) }
  }

  private func answersTwice(_ action: Action, on index: Int) -> Bool {
    if case .cache = action { return machines[index].cache.answersTwice }
    return machines[index].containers.answersTwice
  }

  private mutating func inEngine(on index: Int, _ work: (inout ClusterSimulation) -> Void) -> ActionResult {
    let engine = machines[index].containers
    if engine.isDown { return .failed("the engine does not answer") }
    if engine.isFailing { return .failed("the engine refused") }
    work(&self)
    return engine.isHalfDone ? .failed("the connection to the engine broke") : .done
  }

  private mutating func run(_ launch: TaskLaunch, on index: Int) {
    counters[.starts] += 1
    if launch.task.service == ExampleStack.web { noteStart(ofWeb: launch.task) }
    if launch.task.service == ExampleStack.scheduler { checkSingleTask(launch.task, on: index) }
    if launch.task.service == ExampleStack.large { takeMemory(for: launch.task, on: index) }
    operations.launched.append(launch.task)
    if launch.task.service == ExampleStack.work { beginWork(launch.task, on: index) }
    if launch.task.service == ExampleStack.cron { beginCronTask(launch.task, on: index) }
    if launch.task.service == ExampleStack.route { callProvider(launch, on: index) }
    if eventJob != nil { noteForEventJob(launch, on: index) }
    if updateCommands != nil { noteForUpdateCommands(launch, on: index) }
    if volumes.isActive { mountVolumes(of: launch, on: index) }
    mountAnonymousVolume(of: launch, on: index)
    if launch.isOfLayoutJob {
      schedule(.workEnds(machine: index, launch.task.id, succeeded: true), after: .seconds(1))
    }
    let nature = launch.template.isCrashingRelease ? .broken : images[launch.template.image] ?? .healthy
    let ports = launch.template.ports.map(\.target) + routedPorts(of: launch) + undeclaredPorts(of: launch)
    let mounts = instances(for: launch, on: index)
    guard
      let started = machines[index].containers.run(
        launch, as: nature, listeningOn: ports, mounting: mounts, at: now)
    else {
      return
    }
    if agentsAreCaches || hasPurger, launch.task.service == ExampleStack.agent {
      machines[index].contained[launch.task.containerName] = CacheModel(canFlush: !hasPurger)
    }
    if nature == .falseStart {
      schedule(.health(machine: index, launch.task.id, .starting), after: ContainerModel.falseStartTime)
    }
    schedule(.health(machine: index, launch.task.id, started.health), after: started.healthAfter)
  }

  private mutating func remove(_ task: TaskID, named name: String, on index: Int) {
    noteStop(of: task, on: index)
    checkLifecycle(beforeRemoving: task, on: index)
    checkLastListener(beforeRemoving: task)
    let backlog = machines[index].containers.backlog(of: task, at: now)
    releaseAnonymousVolume(of: task, on: index)
    machines[index].containers.remove(task)
    machines[index].balancer.endRequests(to: task)
    machines[index].contained[name] = nil
    dropQueue(backlog)
  }

  /// A step of a later epoch ends one that is under way: half of those have not had their effect by then.
  private func isOvertaken(_ action: DatabaseAction, _ id: Manager.ActionID, on index: Int) -> Bool {
    action.epoch < begunEpochs[action.specification.name]?[index] ?? 0
      && chance.below(2, .overtaken, UInt64(index), id) == 0
  }

  private mutating func overtake(_ action: DatabaseAction, on index: Int) -> ActionResult {
    let name = action.specification.name
    // A server to be promoted is started as a standby, even if it was promoted before.
    if action.step == .promote, machines[index].databases[name]?.server == .stopped {
      machines[index].databases[name]?.isMarkedStandby = true
    }
    return .failed("a step of a later epoch has taken its place")
  }

  private mutating func inServer(_ action: DatabaseAction, on index: Int, life: Int) -> ActionResult {
    let server = machines[index].databases[action.specification.name] ?? DatabaseModel()
    if server.unresponsiveSince != nil, action.step != .stop { return .failed("the server does not answer") }
    if server.isDiskFull, action.step != .stop { return .failed("the disk is full") }
    if server.isFailing { return .failed("the server's tool failed") }
    let result = perform(action, on: index, life: life)
    guard result == .done, server.isHalfDone || !isAlive(index, life) else { return result }
    // The proof comes last.
    if action.step.setsStandby {
      machines[index].databases[action.specification.name]?.isSynchronousProven = false
    }
    return .failed("the server's tool was not heard of again")
  }

  private mutating func balance(_ balancing: Balancing, on index: Int) -> ActionResult {
    checkRoutes(of: balancing, on: index)
    let result = machines[index].balancer.take(balancing, at: now)
    // The load balancer's own check lets a new server take traffic.
    schedule(.notice(machine: index), after: .milliseconds(200))
    return result
  }

  private mutating func forget(_ action: CacheAction, on index: Int, life: Int) -> ActionResult {
    let isHalfDone = machines[index].cache.isHalfDone
    guard machines[index].isReachable(cache: action.cache),
      let cache = machines[index].cache(named: action.cache)
    else { return .failed("no answer") }
    switch action.step {
    case .purge(let purges, let through):
      if cache.through >= through { counters[.replays] += 1 }
      let stack = action.cache == machines[index].node.cache ? nil : ExampleStack.agent.stack
      for case .request(let request) in purges where request.stack != stack {
        violate(
          .purgesInOrder, "\(machines[index].name): \(action.cache) got headers that are not listed for it")
      }
    case .flush: counters[.flushes] += 1
    }
    overtakeFetches(action, of: cache, on: index)
    let isAlive = isAlive(index, life)
    var disorder: String?
    var previous: Index = 0
    machines[index].updateCache(action.cache) { cache in
      disorder = cache.take(action.step, life: life, isKnown: !isHalfDone)
      cache.carryOut(action)
      if isAlive { previous = cache.beginSecondPass(of: action.step, life: life) }
    }
    if let disorder { violate(.purgesInOrder, "\(machines[index].name): \(disorder)") }
    if isAlive {
      schedule(
        .secondPass(machine: index, life: life, action, behind: previous), after: Self.secondPassAfter)
    }
    if isHalfDone { return .failed("the connection broke") }
    return cache.leavesOut(action.step) ? .partial("HTTP PURGE cannot express a flush") : .done
  }

  /// Fetches in flight during a purge have completed by then.
  private static let secondPassAfter = Duration.milliseconds(500)

  /// Models fetches that began before the edit and store their stale page after its purge.
  private mutating func overtakeFetches(_ action: CacheAction, of cache: CacheModel, on index: Int) {
    let (paths, through) = forgotten(by: action.step)
    for path in paths {
      guard let edition = cache.version(of: path) else { continue }
      let draw = chance.draw(.lateFetch, UInt64(index) &+ through << 8, fnv1a(path.utf8))
      guard draw % 8 == 0 else { continue }
      schedule(
        .lateFetch(
          machine: index, cache: action.cache, instance: cache.instance, path: path, edition: edition),
        after: .milliseconds(Int(draw >> 8 % 400)))
    }
  }

  /// The pages that a step purges, and its index. For a purge of all pages, the most recently edited ones
  /// suffice.
  private func forgotten(by step: CacheAction.Step) -> (paths: [String], through: Index) {
    var newest: [String] { edits.suffix(8).map(\.path) }
    switch step {
    case .flush(let through): return (newest, through)
    case .purge(let purges, let through):
      let addresses = purges.compactMap(CacheModel.page)
      return (addresses.count == purges.count ? addresses : addresses + newest, through)
    }
  }

  /// The second pass removes pages that the purge missed. The driver is part of its manager's process, and
  /// ends with it.
  mutating func passAgain(_ action: CacheAction, behind previous: Index, on index: Int, life: Int) {
    // A container takes its cache with it.
    let isThere =
      action.cache == machines[index].configuration.node.cache || machines[index].contained.has(action.cache)
    guard isAlive(index, life), isThere else { return }
    guard machines[index].isReachable(cache: action.cache), !machines[index].isPaused else {
      schedule(
        .secondPass(machine: index, life: life, action, behind: previous), after: Self.secondPassAfter)
      return
    }
    machines[index].updateCache(action.cache) { $0.endSecondPass(of: action.step, behind: previous) }
  }

  // MARK: Observations

  /// Something changed on a machine: its drivers notice soon.
  mutating func changed(_ index: Int) {
    guard !machines[index].isObservationDue else { return }
    machines[index].isObservationDue = true
    machines[index].observations += 1
    let draw = chance.below(20, .observation, UInt64(index), machines[index].observations)
    let latency = Duration.milliseconds(5 + Int(draw))
    schedule(.notice(machine: index), after: latency)
  }

  /// Reports the drivers' observations to the machine's manager.
  mutating func observe(_ index: Int) {
    guard machines[index].isOn else { return }
    let databases = machines[index].process?.drivers.databases ?? []
    for name in databases { resumeStreaming(of: name, standby: index) }
    if sharing.isActive { refreshMounts(on: index) }
    let runsContainers = machines[index].configuration.node.runsContainers
    let runsDatabases = machines[index].configuration.node.runsDatabases
    guard runsContainers || runsDatabases, machines[index].process != nil else { return }
    if runsContainers, sharing.isActive { observeMounts(on: index) }
    if runsContainers { observeContainers(on: index) }
    observeCaches(on: index)
    observeHold(on: index)
    observeVolumes(on: index)
    advanceBackups(on: index)
    if machines[index].configuration.node.runsBalancer { observeBalancer(on: index) }
    if runsDatabases { observeServers(of: databases, on: index) }
  }

  private mutating func observeServers(of databases: [String], on index: Int) {
    if sharing.isActive { dropStores(on: index) }
    // The real driver's trouble with one database hides them all.
    if machines[index].databases.values.contains(where: \.isUnobserved) {
      guard !machines[index].lastObservations.databases.isEmpty else { return }
      machines[index].lastObservations.databases = .init()
      return tell(.unavailable(.databases, reason: "no answer"), on: index)
    }
    for name in databases {
      let seen = observation(of: name, on: index)
      if losses.isActive { noteObserved(seen, on: index) }
      if machines[index].lastObservations.databases[name].change(to: seen) {
        tell(.database(seen), on: index)
      }
    }
  }

  private mutating func observeContainers(on index: Int) {
    let limit = machines[index].containers.memoryLimitBytes
    if limit > 0, machines[index].lastObservations.memoryLimitBytes.change(to: limit) {
      tell(.memoryLimit(bytes: limit), on: index)
    }
    observeAnonymousVolumes(on: index)
    let seen = machines[index].containers.isDown ? nil : machines[index].containers.running
    guard machines[index].lastObservations.containers.change(to: seen) else { return }
    tell(seen.map { .containers($0) } ?? .unavailable(.containers, reason: "no answer"), on: index)
  }

  private mutating func observeBalancer(on index: Int) {
    let seen = machines[index].balancer.isDown ? nil : checkedServers(at: index)
    guard machines[index].lastObservations.serving.change(to: seen) else { return }
    tell(
      seen.map { .balancer($0) } ?? .unavailable(.balancer, reason: "no answer"), on: index)
  }

  /// The driver asks the node's own cache, and those in containers that its manager has told it of.
  private mutating func observeCaches(on index: Int) {
    let life = machines[index].life
    if let cache = machines[index].configuration.node.cache {
      let instance = machines[index].cache.instance
      let seen = CacheObservation(
        cache: cache, isReachable: machines[index].cache.isReachable,
        instance: "\(instance)",
        settledThrough: machines[index].cache.settledThrough(life: life))
      if machines[index].lastObservations.cache.change(to: seen) { tell(.cache(seen), on: index) }
    }
    guard !machines[index].contained.isEmpty, let known = machines[index].process?.drivers.caches else {
      return
    }
    for name in machines[index].contained.keys {
      let seen = CacheObservation(
        cache: name,
        isReachable: known.contains { $0.cache == name } && machines[index].isReachable(cache: name),
        settledThrough: machines[index].contained[name]?.settledThrough(life: life))
      if machines[index].lastObservations.contained[name].change(to: seen) { tell(.cache(seen), on: index) }
    }
  }

  mutating func tell(_ observation: Observation, on index: Int) { step(index, .observed(observation)) }

  /// The servers that take traffic at a machine's load balancer: those whose container runs, on any machine that has
  /// power.
  func serving(at index: Int, withRoutes: Bool = false) -> [TaskServer] {
    var found: [TaskServer] = []
    found.reserveCapacity(machines[index].balancer.servers.count)
    for server in machines[index].balancer.servers where withRoutes || !server.isRouted {
      if machines.indices.contains(where: { machines[$0].isOn && machines[$0].containers.runs(server.task) })
      {
        found.append(server.id)
      }
    }
    return found
  }
}
