package import Cluster
import Manager
import Timing

// MARK: A proxy in a stack of its own, and a provider that routes its address

extension ExampleStack {
  static let proxy = ServiceName(stack: "edge", service: "proxy")
  static let route = ServiceName(stack: "edge", service: "route")

  package static func proxyStack(ingress: Ingress) -> Stack {
    var template = TaskTemplate(image: "proxy:1")
    template.ports = [Port(target: 8443, published: 8443)]
    template.networks = ["\(web.stack)_default"]
    var service = Service(name: proxy.service, template: template, mode: .global)
    // `network join` replaces its tasks.
    service.update.order = .startFirst
    var stack = Stack(name: proxy.stack, services: [service])
    stack.ingress = ingress
    return stack
  }
}

/// A hosting provider that routes the ingress address to one machine. Its API is called by the job `route`.
struct ProviderModel: Sendable {
  /// Visitors follow this long after a call has returned.
  static let lag = Duration.seconds(5)

  /// How long a call takes.
  let duration: Duration
  /// Where visitors arrive.
  fileprivate var target: String?
  /// The target was lost or has lost the address by a fault, and has not served as the holder since.
  fileprivate(set) var isExcused = false
  fileprivate var changes: [(at: Instant, target: String?)] = []
  /// The holder that each task was told of. Looked up only.
  fileprivate var calls: [TaskID: String] = [:]
  fileprivate var callMilliseconds: [Int64] = []

  /// When each machine last had a fault, in a random run. Looked up only.
  fileprivate var troubledAt: [Int: Instant] = [:]

  /// The latest holder in the log, and its generation.
  fileprivate var holder: Int?
  fileprivate var generation: UInt64 = 0
  /// The machines that took over from a faulty holder after a drain had stopped their proxy, and that have
  /// run no proxy since. Looked up only.
  fileprivate var holdersWithoutProxy: Set<Int> = []

  init(duration: Duration) { self.duration = duration }

  mutating func succeed(_ task: TaskID, at now: Instant) {
    if let holder = calls[task] { changes.append((now + Self.lag, holder)) }
  }

  mutating func noteFault(of machine: Int, at now: Instant) { troubledAt[machine] = now }

  /// The cluster counts its attempts in the log and by its leader's wall clock, so it loses count with either.
  mutating func forgetCalls() { callMilliseconds = [] }

  func routes(to machine: String) -> Bool { target == machine && !isExcused }
}

extension ClusterSimulation {
  private static let rateLimit = RateLimit(count: 6, period: .seconds(120))

  /// The stack with the ingress, in front of the example's.
  var proxyStack: Stack {
    var stack = ExampleStack.proxyStack(ingress: Self.exampleIngress)
    if provider != nil {
      var route = Service(name: ExampleStack.route.service, template: TaskTemplate(image: "route:1"))
      route.job = Job()
      route.job?.runsAfterIngressMove = true
      stack.services.append(route)
      stack.ingress?.propagationDelay = ProviderModel.lag + .seconds(1)
      stack.ingress?.rateLimit = Self.rateLimit
    }
    return stack
  }

  /// The longest that the rate limit may hold up a planned move or its job: nothing while half of it is left.
  var rateLimitWait: Duration {
    let attempts = newestState?.jobs[ExampleStack.route]?.runs.flatMap(\.tasks).count ?? 0
    return attempts * 2 >= Self.rateLimit.count ? Self.rateLimit.period : .zero
  }

  /// Whether a planned move or its job would have to wait now.
  var isRateLimited: Bool {
    newest { $0.state.ingresses }?.values.contains {
      $0.rateLimitDelay(isUrgent: false, at: wallMilliseconds(of: leader ?? 0)) != nil
    } == true
  }

  /// An engine starts a task of the job.
  mutating func callProvider(_ launch: TaskLaunch, on index: Int) {
    let task = launch.task.id
    guard var model = provider, model.calls[task] == nil else { return }
    noteOutsideEffect("calls the provider")
    model.calls[task] = launch.template.environment["TERCET_INGRESS_NODE"]
    // The limit counts tasks as the leader starts them. The call follows within a second, unless faults hold it up.
    // Without a time limit, the log has the time of a run's first attempt only.
    let logged = isDrawn && launch.task.attempt == 0 ? newestState?.workloads.run(of: launch.task) : nil
    let time = logged?.startedMilliseconds ?? wallMilliseconds(of: leader ?? index)
    let period = Int64(Self.rateLimit.period.milliseconds)
    model.callMilliseconds = model.callMilliseconds.filter { abs(time - $0) + 1_000 < period } + [time]
    provider = model
    if model.callMilliseconds.count > Self.rateLimit.count {
      violate(.providerRateLimit, "the provider got \(model.callMilliseconds.count) calls within its period")
    }
    schedule(.workEnds(machine: index, task, succeeded: true), after: model.duration)
  }

  // MARK: Invariants

  /// Whether a fault may cost the machine its proxy, or the ingress without a handover.
  private func isTroubled(_ index: Int) -> Bool {
    let engine = machines[index].containers
    return leader.map { isSound(index, withLeader: $0) } != true
      || machines[index].balancer.isDown || !machines[index].uplink.isUp
      || engine.isDown || engine.isFailing || engine.isFull || engine.images.registry != .working
      || machines.indices.contains { $0 != index && !network.connects($0, index) }
  }

  /// The tasks of the proxy that the log wants on a machine.
  private func wantedProxies(on index: Int) -> [TaskID] {
    let name = machines[index].name
    let tasks: [DesiredTask] = newest { $0.state.tasks(of: ExampleStack.proxy) } ?? []
    return tasks.filter { $0.node == name }.map(\.id)
  }

  /// A drained machine is fitter than a holder with a fault, and gets no new task when it takes over. So it
  /// may have no proxy to keep.
  private func noteHoldersWithoutProxy(in model: inout ProviderModel) {
    for index in machines.indices where model.holdersWithoutProxy.contains(index) {
      let wanted = wantedProxies(on: index)
      let isRunning = machines[index].containers.running.contains {
        wanted.contains($0.task) && $0.condition == .running
      }
      if isRunning { model.holdersWithoutProxy.remove(index) }
    }
    guard let logged = newest({ $0.state.ingresses })?.values.first, logged.generation > model.generation,
      let index = machine(named: logged.holder)
    else { return }
    var isFailover = false
    if let former = model.holder {
      isFailover = isTroubled(former)
      if let time = model.troubledAt[former], now - time < ProviderModel.lag { isFailover = true }
    }
    model.holder = index
    model.generation = logged.generation
    let isDrained = newestNodes?[machines[index].name]?.availability == .drained
    if isFailover, isDrained, wantedProxies(on: index).isEmpty {
      model.holdersWithoutProxy.insert(index)
    } else {
      model.holdersWithoutProxy.remove(index)
    }
  }

  /// The machine at which visitors arrive keeps the address and a proxy, unless a fault has taken them.
  mutating func checkProviderTarget() {
    guard var model = provider else { return }
    defer { provider = model }
    while let change = model.changes.first, change.at <= now {
      model.target = change.target
      model.isExcused = false
      model.changes.removeFirst()
    }
    for index in machines.indices where isDrawn && isTroubled(index) { model.troubledAt[index] = now }
    if !isInForce(.providerRateLimit) { model.forgetCalls() }
    noteHoldersWithoutProxy(in: &model)
    guard let index = machine(named: model.target) else { return }
    let name = machines[index].name
    let hasProxy = machines[index].containers.running.contains { $0.isOfProxy && $0.condition == .running }
    // A fault may have moved the ingress on while the call was under way.
    if let time = model.troubledAt[index], now - time < model.duration + ProviderModel.lag * 3 {
      model.isExcused = true
    } else if model.isExcused, hasProxy, machines[index].ingress.isHeld,
      let logged = newest({ $0.state.ingresses })?.values.first, logged.holder == name, logged.handover == nil
    {
      model.isExcused = false
    }
    if machines[index].process == nil || newestNodes?[name]?.health != .ready {
      model.isExcused = true
    }
    guard !model.isExcused, let role = machines[index].ingress.plan?.entries.first?.role else { return }
    if role == .standby {
      violate(.routedNodeServes, "\(name) has given the address up while visitors arrive there")
    }
    if !hasProxy, !model.holdersWithoutProxy.contains(index) {
      violate(.routedNodeServes, "\(name) has stopped its proxy while visitors arrive there")
    }
  }

  /// The ingress does not stay on a machine that is cut off from the primary, if the primary's could have it.
  mutating func checkHolderReachesPrimary() {
    guard isInForce(.ingressReachesPrimary), let leader,
      let holder = machine(named: newest({ $0.state.ingresses })?.values.first?.holder),
      let name = newestDatabases?[ExampleStack.database]?.primary,
      let primary = machine(named: name), holder != primary,
      !network.connects(holder, primary), newestNodes?[name]?.availability == .active,
      [holder, primary].allSatisfy({ isSound($0, withLeader: leader) }), machines[primary].uplink.isUp,
      !machines[primary].balancer.isDown, let logged = newest({ $0.state.ingresses })?.values.first,
      // Otherwise the primary may come to the holder, which `siteIsServed` judges.
      newestDatabases?.values.allSatisfy({ $0.primary == name }) == true,
      newest({ $0.state.pins.pinnedNode(of: ExampleStack.store) ?? name }) == name
    else {
      ingress.strandedSince = nil
      return
    }
    let since = ingress.strandedSince ?? now
    ingress.strandedSince = since
    guard isOverdue(since: since, bound: .seconds(4)) else { return }
    let hasMoreTime = !isOverdue(since: since, bound: .seconds(45))
    violate(
      .ingressReachesPrimary, "\(machines[holder].name) keeps the ingress, cut off from \(name)",
      unless: [.dampedIngress: hasMoreTime && logged.failovers > 0, .delayedMessages: hasMoreTime && isDrawn])
  }
}

extension ContainerObservation {
  var isOfRoute: Bool { isOf(ExampleStack.route) }
  fileprivate var isOfProxy: Bool { isOf(ExampleStack.proxy) }
}
