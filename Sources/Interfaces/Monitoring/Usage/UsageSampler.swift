import APIDocuments
import Cluster
import DockerEngine
import LoadBalancer
import Manager
import ServerSupport
import Support

/// Counts this node's traffic and task failures, and reads its containers' resource use when someone asks.
actor UsageSampler {
  private static let historyMilliseconds: Int64 = 900_000
  private static let failureWindow = Duration.seconds(300)
  private static let maximumFailures = 100

  private let node: MonitoredNode
  private let gateway: any ManagerGateway
  private let engine: DockerEngine?
  private let balancer: LoadBalancer?
  private let kernel: KernelWatch
  private var services: [String: NodeUsage.Service] = [:]
  private var history: [NodeUsage.Interval] = []
  private var windows: [ServiceName: ResponseWindow] = [:]
  private var traffic: Traffic?
  private var isReadingTraffic = false
  /// The last observed containers, or nil before the first observation: failures from before the manager's
  /// start are not counted again.
  private var containers: [ContainerObservation]?
  private var failed: Set<String> = []
  /// The unhealthy containers that may still recover. They count only when their task is replaced.
  private var ailing: [String: (task: TaskID, failure: NodeMonitoring.TaskFailure)] = [:]
  private var failures: [(at: ContinuousClock.Instant, failure: NodeMonitoring.TaskFailure)] = []
  /// Callers within half a second share one sample.
  private var sample: (at: ContinuousClock.Instant, usage: Task<NodeUsage, Never>)?

  init(
    node: MonitoredNode, gateway: any ManagerGateway, engine: DockerEngine?, balancer: LoadBalancer?,
    kernel: KernelWatch
  ) {
    self.node = node
    self.gateway = gateway
    self.engine = engine
    self.balancer = balancer
    self.kernel = kernel
  }

  // MARK: Failures

  /// - Parameter state: from before the cluster could react, so a task that it lacks was stopped
  ///   deliberately.
  func observe(_ observed: [ContainerObservation], in state: State) {
    settleAiling(observed, in: state)
    failed.formIntersection(observed.map(\.container))
    for container in observed where container.hasExited || container.health == .unhealthy {
      guard failed.insert(container.container).inserted, containers != nil,
        let task = state.tasks[container.task],
        let service = state.services[task.service]
      else { continue }
      var failure = NodeMonitoring.TaskFailure(
        service: task.service.description, slot: task.slot, revision: task.revision)
      var succeeded = false
      failure.message = "its health check failed"
      if case .exited(let code, let isOutOfMemory, let message) = container.condition {
        succeeded = code == 0
        failure.isOutOfMemory = isOutOfMemory
        failure.message = message.withoutContainerOutput.encoded
      }
      let restarts = service.specification.job == nil && !service.specification.isOver(succeeded: succeeded)
      guard restarts || failure.isOutOfMemory else { continue }
      if container.wasHealthy, !container.hasExited {
        ailing[container.container] = (container.task, failure)
      } else {
        count(failure, restarts: restarts)
      }
    }
    containers = observed
  }

  private func settleAiling(_ observed: [ContainerObservation], in state: State) {
    for (id, entry) in ailing {
      if state.tasks[entry.task] == nil {
        count(entry.failure, restarts: true)
      } else if observed.contains(where: { $0.container == id && !$0.hasExited && $0.health == .unhealthy }) {
        continue
      } else {
        // The task has recovered, or its exit counts instead.
        failed.remove(id)
      }
      ailing[id] = nil
    }
  }

  private func count(_ failure: NodeMonitoring.TaskFailure, restarts: Bool) {
    services[failure.service, default: .init(name: failure.service)].restarts += restarts ? 1 : 0
    failures = (failures + [(.now, failure)]).suffix(Self.maximumFailures)
  }

  var recentFailures: [NodeMonitoring.TaskFailure] {
    failures.filter { .now - $0.at < Self.failureWindow }.map { at, failure in
      var aged = failure
      aged.ageMilliseconds = Int64((.now - at) / .milliseconds(1))
      return aged
    }
  }

  // MARK: Traffic

  /// HAProxy's counts begin again at each reload, so they are read regularly and added up here.
  func run() async {
    while balancer != nil, !Task.isCancelled {
      await readTraffic(await gateway.view())
      let length = NodeUsage.Interval.milliseconds
      // Just before the end of each interval.
      await pause(for: .milliseconds(length - (wallClock() + 100) % length))
    }
  }

  var responses: [NodeMonitoring.Responses] {
    let now = wallClock()
    return windows.compactMap { $1.responses(of: $0.description, at: now) }.sorted { $0.service < $1.service }
  }

  /// Whether a service of the stack has answered with an error in the last seconds, in any version.
  func hasRecentErrors(inStack stack: String) -> Bool {
    let since = wallClock() - 3 * NodeUsage.Interval.milliseconds
    return history.contains {
      $0.errors > 0 && $0.startMilliseconds >= since && $0.service.hasPrefix(stack + "/")
    }
  }

  func readTraffic(_ view: ClusterView) async {
    guard !isReadingTraffic else { return }
    isReadingTraffic = true
    defer { isReadingTraffic = false }
    // `tercet status` reports an HAProxy that does not answer.
    guard let balancer, let latest = try? await balancer.traffic() else {
      for name in services.keys { services[name]?.requestsInFlight = 0 }
      return
    }
    defer { traffic = latest }
    guard let previous = traffic else { return }
    let now = wallClock()
    let state = view.state
    let added = ServiceTraffic.all(
      from: previous, to: latest, replaced: await balancer.replacedTimings(), owners: state.routeOwners)
    history.removeAll { abs(now - $0.startMilliseconds) > Self.historyMilliseconds }
    for name in Set(services.keys).union(added.keys) {
      addToTotals(added[name] ?? ServiceTraffic(), of: name)
      addToHistory(added[name] ?? ServiceTraffic(), of: name, at: now)
    }
    windows = windows.filter { state.services.has($0.key) }
    let ready = ViewReader(view).readyRevisions
    for name in state.services.keys {
      let own = added[name.description] ?? ServiceTraffic()
      windows[name, default: ResponseWindow()].add(
        count: own.requests, errors: own.errors, revisions: Set(state.tasks(of: name).map(\.revision)),
        ready: ready[name.stack] ?? [:], at: now)
    }
  }

  private func addToTotals(_ added: ServiceTraffic, of service: String) {
    var totals = services[service] ?? .init(name: service)
    totals.responses = zip(totals.responses, added.responses).map(&+)
    totals.connections &+= added.connections
    totals.responseMilliseconds = added.meanMilliseconds ?? totals.responseMilliseconds
    totals.responseTimes?.add(added.responseTimes)
    totals.requestsInFlight = added.requestsInFlight
    services[service] = totals
  }

  private func addToHistory(_ added: ServiceTraffic, of service: String, at now: Int64) {
    let start = now - now % NodeUsage.Interval.milliseconds
    let current = history.indices.reversed().prefix { history[$0].startMilliseconds == start }
    let known = current.first { history[$0].service == service }
    let isActive = added.requests > 0 || added.responseTimes.count > 0 || added.requestsInFlight > 0
    guard known != nil || isActive else { return }
    var interval = known.map { history[$0] } ?? .init(service: service, startMilliseconds: start)
    interval.requests &+= added.requests
    interval.errors &+= added.errors
    interval.responseMilliseconds = added.meanMilliseconds ?? interval.responseMilliseconds
    interval.requestsInFlight = added.requestsInFlight > 0 ? added.requestsInFlight : nil
    if added.responseTimes.count > 0 {
      var times = interval.responseTimes ?? ResponseTimes()
      times.add(added.responseTimes)
      interval.responseTimes = times
    }
    if let known { history[known] = interval } else { history.append(interval) }
  }

  // MARK: Samples

  func usage(historySince since: Int64?) async -> NodeUsage {
    if sample.map({ .now - $0.at > .milliseconds(500) }) ?? true {
      sample = (.now, Task { await takeSample() })
    }
    var usage = await sample?.usage.value ?? NodeUsage(node: node.name, zone: node.zone)
    usage.history = history.filter { $0.startMilliseconds >= since ?? .max }
    return usage
  }

  private func takeSample() async -> NodeUsage {
    let view = await gateway.view()
    let state = view.state
    var usage = NodeUsage(node: node.name, zone: node.zone)
    async let tasks = readTasks(state)
    await readTraffic(view)
    usage.sampledMilliseconds = wallClock()
    usage.tasks = await tasks
    await kernel.readCounters()
    for (key, count) in await kernel.totals where key.kind == .memoryKill {
      if let name = key.holder.service { services[name, default: .init(name: name)].outOfMemoryKills = count }
    }
    let names = Set(state.services.keys.map(\.description))
    services = services.filter { names.contains($0.key) }
    // Counters start at zero, so that their first increase shows.
    for task in usage.tasks where services[task.service] == nil {
      services[task.service] = .init(name: task.service)
    }
    usage.services = services.values.sorted { $0.name < $1.name }
    return usage
  }

  private func readTasks(_ state: State) async -> [NodeUsage.Task] {
    guard let engine else { return [] }
    return await withTaskGroup(of: NodeUsage.Task?.self) { group in
      for container in containers ?? [] where container.condition == .running {
        guard let task = state.tasks[container.task] else { continue }
        let resources = state.services[task.service]?.template(of: task.revision)?.resources ?? Resources()
        group.addTask {
          // A container that has just ended has none.
          guard let statistics = try? await engine.statistics(of: container.container) else { return nil }
          var usage = NodeUsage.Task(
            id: task.id.description, service: task.service.description, slot: task.slot)
          usage.cpuNanoseconds = statistics.cpuNanoseconds
          usage.memoryBytes = statistics.memoryBytes
          usage.cpuLimit = resources.limitNanoCPUs > 0 ? resources.limitNanoCPUs : nil
          usage.memoryLimitBytes = resources.limitMemoryBytes > 0 ? resources.limitMemoryBytes : nil
          return usage
        }
      }
      var tasks: [NodeUsage.Task] = []
      for await case let task? in group { tasks.append(task) }
      return tasks.sorted { ($0.service, $0.slot, $0.id) < ($1.service, $1.slot, $1.id) }
    }
  }
}

extension State {
  /// The service behind each name that the reconciler gives a published port, routed port or service address.
  var routeOwners: [String: String] {
    var owners: [String: String] = [:]
    for (name, service) in services {
      let ports = service.revisions.flatMap(\.template.ports).map { String($0.published) }
      for suffix in ports + [network?.serviceAddresses[name]?.description].compactMap(\.self) {
        owners["\(name.stack)_\(name.service)_\(suffix)"] = name.description
      }
      for route in service.specification.routes {
        owners[HostRoute.frontendName(of: name, port: route.port)] = name.description
      }
    }
    // `a_b/c` and `a/b_c` spell a port alike, and one may have had it in an earlier revision.
    for (name, service) in services {
      for port in service.specification.template.ports where port.isProxied {
        owners["\(name.stack)_\(name.service)_\(port.published)"] = name.description
      }
    }
    return owners
  }
}
