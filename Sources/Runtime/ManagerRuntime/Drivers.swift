public import Cluster
public import DockerEngine
public import LoadBalancer
internal import Logging
public import NodeNetwork
public import PostgresServer
public import SharedMounts
internal import Support
public import VarnishCache
public import VolumeStore

/// The local services of a node, each behind its driver; nil means that the service is not managed here.
public struct Drivers: Sendable {
  public var containers: DockerEngine?
  public var databases: PostgresServer?
  public var volumes: VolumeDriver?
  public var mounts: SharedMountDriver?
  public var caches: VarnishCaches?
  public var balancer: LoadBalancer?
  public var network: NodeNetwork?
  public var outside: OutsideProbe?
  public var ingress: IngressDriver?
  public var host: HostWatch?
  /// Adds the settings of this node to a task, such as its telemetry endpoint.
  public var localize: @Sendable (TaskLaunch) -> TaskLaunch = { $0 }
  /// The pause between two polls of HAProxy. A new configuration ends it early, because a rollout waits for
  /// the result.
  private let balancerPause = Pause()

  public init(
    containers: DockerEngine? = nil, databases: PostgresServer? = nil, caches: VarnishCaches? = nil,
    balancer: LoadBalancer? = nil, network: NodeNetwork? = nil
  ) {
    self.containers = containers
    self.databases = databases
    self.caches = caches
    self.balancer = balancer
    self.network = network
  }

  /// Carries out one action.
  package func perform(_ action: Action) async -> ActionResult {
    switch action {
    case .runTask(let launch):
      guard let containers else { return .notManaged("containers") }
      defer { volumes?.didLaunch(launch) }
      return await containers.perform(runTask: localize(launch)) { try await volumes?.verify(launch) }
    case .checkTask(let task, let name):
      return await containers?.perform(checkTask: task, containerName: name) ?? .notManaged("containers")
    case .drainTask(let task, _, let timeout):
      await balancer?.finishRequests(of: task, within: timeout)
      return .done
    case .removeTask(let task, let name, let grace):
      guard let containers else { return .notManaged("containers") }
      balancer?.abandonRequests(of: task)
      // Actions run concurrently, so a drain that was asked for earlier may begin only now.
      defer { balancer?.abandonRequests(of: task) }
      return await containers.perform(removeTask: task, containerName: name, stopGracePeriod: grace)
    case .killTask(let task, let name):
      return await containers?.perform(killTask: task, containerName: name) ?? .notManaged("containers")
    case .deleteAnonymousVolume(let name):
      return await containers?.perform(deleteAnonymousVolume: name) ?? .notManaged("containers")
    case .fetchImage(let image):
      guard let containers else { return .notManaged("containers") }
      return await containers.perform(fetchImage: image)
    case .database(let action):
      guard let databases else { return .notManaged("databases") }
      return await databases.perform(action)
    case .validateParameters(let specification, _):
      guard let databases else { return .notManaged("databases") }
      return await databases.validateParameters(of: specification)
    case .backups(let plan):
      databases?.apply(plan)
      return databases == nil ? .notManaged("databases") : .done
    case .volumes(let plan):
      await volumes?.apply(plan)
      return volumes == nil ? .notManaged("volumes") : .done
    case .mount(let mount):
      return await mounts?.perform(mount: mount) ?? .notManaged("shared volumes")
    case .unmount(_, let instance):
      return await mounts?.perform(unmount: instance) ?? .notManaged("shared volumes")
    case .cache(let action):
      guard let caches else { return .notManaged("caches") }
      do throws(VarnishError) {
        guard let reason = try await caches.carryOut(action) else { return .done }
        return .replaced("it was emptied in the place of a purge: \(reason)")
      } catch .mayBeStale(let reason) {
        return .partial(FailureText(reason))
      } catch .urlRefused(let reason) {
        return .refused(FailureText(reason))
      } catch {
        return .failed("\(error)")
      }
    case .network(let plan):
      return await network?.perform(plan) ?? .notManaged("the cluster network")
    case .ingress(let plan):
      return await ingress?.perform(plan) ?? .notManaged("an ingress")
    case .balance(let balancing):
      guard let balancer else { return .notManaged("a load balancer") }
      defer { balancerPause.end() }
      do throws(LoadBalancerError) {
        try await balancer.carryOut(balancing)
        if await !balancer.areRefusalsObserved {
          // Otherwise the node would report for a moment that it serves a refused certificate.
          balancerPause.end()
          _ = try? await waitUntil(every: .milliseconds(20), within: .seconds(1)) {
            await balancer.areRefusalsObserved
          }
        }
        return .done
      } catch .portsTaken(let ports) {
        return .partial("\(LoadBalancerError.portsTaken(ports))")
      } catch {
        return .failed("\(error)")
      }
    }
  }

  /// Passes the manager's settings on. It does not block.
  func configure(_ settings: DriverSettings) {
    databases?.watch(settings.databases)
    databases?.hurry(settings.movingDatabases)
    balancer?.holder.hold(settings.hold)
    if let endpoints = settings.caches { caches?.set(endpoints) }
    network?.dataPath.configure(settings.dataPath)
  }

  /// Observes everything until cancelled.
  func observe(_ report: @escaping @Sendable (Observation) -> Void) async {
    await withDiscardingTaskGroup { group in
      if let containers { group.addTask { await containers.run(report) } }
      if let databases { group.addTask { await databases.run(report) } }
      if let volumes { group.addTask { await volumes.run(report) } }
      if let mounts { group.addTask { await mounts.run(report) } }
      if let caches { group.addTask { await caches.run { report(.cache($0)) } } }
      if let network { group.addTask { await network.run(report) } }
      if let network { group.addTask { await network.dataPath.run(report) } }
      if let outside { group.addTask { await outside.run(report) } }
      if let ingress { group.addTask { await ingress.run(report) } }
      if let host { group.addTask { await host.run(report) } }
      if let balancer { group.addTask { await watch(balancer, report) } }
      if let balancer { group.addTask { await balancer.holder.run { report(.hold($0)) } } }
    }
  }

  /// Closes all connections; the services run on.
  public func close() async {
    try? await containers?.shutdown()
    await databases?.shutdown()
    await caches?.close()
  }

  private func watch(_ balancer: LoadBalancer, _ report: @escaping @Sendable (Observation) -> Void) async {
    var last: Observation?
    while !Task.isCancelled {
      let seen: Observation
      var isSettled = true
      var isCheckDue = false
      do {
        let servers = try await balancer.servers()
        seen = .balancer(await balancer.observation(of: servers))
        // A port may stay closed for good.
        isSettled = servers.allSatisfy { $0.isServing || $0.secondsSinceChange > 60 }
        isCheckDue = servers.contains(where: \.awaitsFirstCheck)
      } catch {
        seen = .unavailable(.balancer, reason: "\(error)")
      }
      if seen != last { report(seen) }
      last = seen
      // The next round repeats it if HAProxy is reloading.
      if (try? await balancer.closeStaleSessions()) == true { isSettled = false }
      // A rollout waits for servers that are not up yet, and sessions wait for a silent peer.
      let usualMilliseconds = isSettled ? 2_000 : 100
      await balancerPause.sleep(for: .milliseconds(isCheckDue ? 20 : usualMilliseconds))
    }
  }
}

extension ActionResult {
  static func notManaged(_ what: String) -> ActionResult {
    .failed("this node does not manage \(what)")
  }
}
