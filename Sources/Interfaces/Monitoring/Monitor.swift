// Monitoring: uptime probes, metrics of tasks, OTLP export and alerts. It only reads the manager's view, in tasks of its
// own, so no receiver can delay an intent.

import APIClient
package import APIDocuments
package import Cluster
package import DockerEngine
package import LoadBalancer
package import Logging
import Manager
import NIOSSL
import Raft
package import ServerSupport
import ServiceLifecycle
import Support
import Synchronization

/// The monitoring of one manager.
package final class Monitor: MonitoringGateway {
  private let telemetry: Telemetry
  private let gateway: any ManagerGateway
  private let engine: DockerEngine?
  private let logger: Logger
  private let sender: HTTPSender
  private let sampler: UsageSampler
  private let disks = DiskWatch()
  private let kernel: KernelWatch
  private let prober: Prober
  /// The watch of the routes, or nil on a node without HAProxy.
  private let routes: RouteWatch?
  private let peers: PeerPoller
  private let alerter: Alerter
  private let dispatcher: AlertDispatcher
  private let reportReceivers: @Sendable ([Problem]) -> Void
  private let fileReceivers: [String]
  private let forwarder: LogForwarder?
  private let authorityExpiry: Int64?
  /// Guards the last certificate that was read, and when it or the authority expires.
  private let lastExpiry = Mutex<(certificate: String, milliseconds: Int64?)>(("", nil))
  /// Guards the notices of the managers that cannot start, by ID, and the time of their arrival.
  private let refusedStores = Mutex<
    [UInt64: (at: ContinuousClock.Instant, notice: NodeMonitoring.RefusedStore)]
  >([:])
  private let observations = AsyncStream.makeStream(
    of: (containers: [ContainerObservation], state: State).self, bufferingPolicy: .bufferingNewest(64))

  package init(
    _ telemetry: Telemetry, gateway: any ManagerGateway, engine: DockerEngine?, balancer: LoadBalancer?,
    logger: Logger, reportReceivers: @escaping @Sendable ([Problem]) -> Void
  ) {
    self.telemetry = telemetry
    self.gateway = gateway
    self.engine = engine
    self.logger = logger
    let node = telemetry.node
    sender = HTTPSender(authorityFile: telemetry.receivers.authorityFile)
    kernel = KernelWatch(engine: engine, logger: logger)
    sampler = UsageSampler(node: node, gateway: gateway, engine: engine, balancer: balancer, kernel: kernel)
    prober = Prober(sender: sender, instruments: telemetry.instruments, logger: logger)
    routes = balancer.map { RouteWatch(gateway: gateway, address: $0.localAddress) }
    peers = PeerPoller(node: node)
    authorityExpiry = Self.earliestEnd(in: node.client.authorityPEM)
    alerter = Alerter(telemetry: telemetry, logger: logger)
    dispatcher = AlertDispatcher(
      telemetry: telemetry, alerter: alerter, peers: peers, sender: sender, logger: logger)
    self.reportReceivers = reportReceivers
    fileReceivers = telemetry.receivers.names
    let forwardsLogs = telemetry.receivers.collector?.forwardsContainerLogs == true
    forwarder = engine.flatMap { forwardsLogs ? LogForwarder(engine: $0, telemetry: telemetry) : nil }
    telemetry.registry.addCollector { [self] in
      NodeMetrics.families(await usage(historySince: nil)) + NodeMetrics.families(await monitoring())
        + [NodeMetrics.family(await kernel.totals, of: node)]
    }
  }

  /// Takes the node's containers, and the state from before the manager has seen them. It does not block.
  package func observe(_ containers: [ContainerObservation], in state: State) {
    observations.continuation.yield((containers, state))
  }

  package func observe(servers: [HostServer]) async { await kernel.observe(servers) }

  package func monitoring() async -> NodeMonitoring {
    await monitoring(ViewReader(await gateway.view()))
  }

  package func testReceivers() async -> [ReceiverTest] {
    await dispatcher.configure(gateway.view().state.settings)
    return await dispatcher.test()
  }

  package func measurements() async -> [NodeMonitoring] { await [monitoring()] + peers.documents }

  package func refresh(stack: String) async {
    // The first reading ends the count of an earlier version, or of a stack that was not ready.
    await sampler.readTraffic(await gateway.view())
    let end = ContinuousClock.now + .seconds(2)
    // A slow first response is no failure, so it is not awaited.
    try? await withDeadline(.seconds(2.5)) { [routes] in await routes?.refresh(stack: stack) }
    if await sampler.hasRecentErrors(inStack: stack) { await pause(for: end - .now) }
    await sampler.readTraffic(await gateway.view())
  }

  package func note(_ store: NodeMonitoring.RefusedStore) {
    refusedStores.withLock { $0[store.manager] = (.now, store) }
  }

  /// A manager that has just stopped still counts as reachable for a while.
  private func forgetRefusedStores(in view: ClusterView) {
    refusedStores.withLock { stores in
      stores = stores.filter { id, store in
        .now - store.at < .seconds(15) || view.managers.contains { $0.id.rawValue == id && !$0.isReachable }
      }
    }
  }

  package func usage(historySince since: Int64?) async -> NodeUsage {
    await sampler.usage(historySince: since)
  }

  private static func earliestEnd(in pem: String) -> Int64? {
    (try? NIOSSLCertificate.fromPEMBytes(Array(pem.utf8)))?.map { Int64($0.notValidAfter) * 1_000 }.min()
  }

  private var certificateExpiry: Int64? {
    let current = telemetry.node.certificatePEM()
    return lastExpiry.withLock { last in
      if last.certificate != current {
        last = (current, Self.earliestEnd(in: current + "\n" + telemetry.node.client.authorityPEM))
      }
      return last.milliseconds
    }
  }

  private func monitoring(_ reader: ViewReader) async -> NodeMonitoring {
    var own = NodeMonitoring(node: telemetry.node.name, zone: telemetry.node.zone)
    own.hasQuorum = reader.isCurrent
    own.disks = disks.disks
    own.certificateExpiresMilliseconds = certificateExpiry
    own.authorityExpiresMilliseconds = authorityExpiry
    own.isLeader = reader.view.leadership.isLeader
    own.fileReceivers = reader.view.isWorker ? nil : fileReceivers
    // Before the alerts: a peer that sees a turn change must also see which notices were sent until then.
    if !reader.view.isWorker { own.sendingTurns = await dispatcher.turns }
    own.probes = await prober.results
    own.failures = await sampler.recentFailures
    own.disruptions = await kernel.disruptions
    own.limits = await kernel.limits
    own.alerts = await alerter.alerts
    own.outageMilliseconds = await alerter.outageMilliseconds
    own.probes += await routes?.results ?? []
    own.responses = await sampler.responses
    own.refusedStores = refusedStores.withLock { $0.values.map(\.notice) }
    own.wallClockMilliseconds = wallClock()
    return own
  }

  /// Runs until graceful shutdown.
  package func run() async {
    await cancelWhenGracefulShutdown { [self] in
      await withDiscardingTaskGroup { group in
        group.addTask { await self.followContainers() }
        group.addTask { await self.sampler.run() }
        group.addTask { await self.kernel.run { await self.gateway.view().state } }
        group.addTask { await self.disks.run(self.telemetry.node.directories, engine: self.engine) }
        group.addTask {
          await self.telemetry.run(gateway: self.gateway, sender: self.sender, logger: self.logger)
        }
        await followCluster()
      }
    }
    await dispatcher.stop()
    await prober.stop()
    await routes?.stop()
    await forwarder?.stop()
    await telemetry.flush(by: sender)
    await sender.shutdown()
  }

  private func followContainers() async {
    for await (containers, state) in observations.stream {
      telemetry.learnSecrets(of: state)
      await kernel.observe(containers, in: state)
      await sampler.observe(containers, in: state)
      await forwarder?.follow(containers, in: state)
    }
  }

  private func followCluster() async {
    let receivers = telemetry.receivers
    var recorder = TraceRecorder()
    var schedule = PollSchedule()
    var reported: [Problem] = []
    while !Task.isCancelled {
      let reader = ViewReader(await gateway.view())
      let isLeader = reader.isCurrent && reader.view.leadership.isLeader
      telemetry.learnSecrets(of: reader.state)
      if reader.view.isCurrent {
        await prober.update(from: reader.state)
        await routes?.update(from: reader.state)
      }
      forgetRefusedStores(in: reader.view)
      if receivers.collector != nil, reader.isCurrent {
        for trace in recorder.observe(reader, at: wallClock()) where isLeader { telemetry.add(trace) }
      }
      let hasChecks = await prober.hasChecks
      if !reader.view.isWorker { await dispatcher.configure(reader.state.settings) }
      let hasReceivers = await dispatcher.hasReceivers
      if !reader.view.isWorker {
        let isUrgent = hasReceivers || isLeader && hasChecks || !reader.isCurrent
        let (polls, evaluates) = schedule.tick(isLeader: isLeader, isUrgent: isUrgent, at: .now)
        if polls { await pollPeers(reader) }
        if evaluates, await peers.hasAskedAll { await evaluate(reader, isLeader: isLeader) }
        let problems = await dispatcher.problems
        if problems != reported { reportReceivers(problems) }
        reported = problems
      }
      await nextTick(of: .milliseconds(hasReceivers || receivers.collector != nil || hasChecks ? 500 : 1_000))
    }
  }

  private func pollPeers(_ reader: ViewReader) async {
    await peers.poll(
      reader.view.managers.map(\.name), joined: reader.state.managers.joined.values.map(\.member),
      workers: reader.state.access.workers.values,
      addresses: Dictionary(uniqueKeysWithValues: reader.state.nodes.map { ($0, $1.description.address) }))
  }

  private func evaluate(_ reader: ViewReader, isLeader: Bool) async {
    let nodes = await [monitoring(reader)] + peers.documents
    let forgotten = await alerter.evaluate(reader, nodes: nodes, answering: peers.answering)
    await dispatcher.dispatch(nodes: nodes, forgotten: forgotten)
    if isLeader, !reader.state.isRehearsal {
      await prober.sendHeartbeats(for: UptimeStatus.all(from: nodes), secretsIn: reader.state)
    }
  }
}
