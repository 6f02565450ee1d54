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
  private let prober: Prober
  private let peers: PeerPoller
  private let alerter: Alerter
  private let forwarder: LogForwarder?
  /// Guards the last certificate that was read, and when it or the authority expires.
  private let lastExpiry = Mutex<(certificate: String, milliseconds: Int64?)>(("", nil))
  private let observations = AsyncStream.makeStream(
    of: (containers: [ContainerObservation], state: State).self, bufferingPolicy: .bufferingNewest(64))

  package init(
    _ telemetry: Telemetry, gateway: any ManagerGateway, engine: DockerEngine?, balancer: LoadBalancer?,
    logger: Logger
  ) {
    (self.telemetry, self.gateway, self.engine, self.logger) = (telemetry, gateway, engine, logger)
    let node = telemetry.node
    sender = HTTPSender(authorityFile: telemetry.receivers.authorityFile)
    sampler = UsageSampler(node: node, gateway: gateway, engine: engine, balancer: balancer)
    prober = Prober(sender: sender, instruments: telemetry.instruments, logger: logger)
    peers = PeerPoller(node: node)
    alerter = Alerter(telemetry: telemetry, peers: peers, logger: logger)
    let forwardsLogs = telemetry.receivers.collector?.forwardsContainerLogs == true
    forwarder = engine.flatMap { forwardsLogs ? LogForwarder(engine: $0, telemetry: telemetry) : nil }
    telemetry.registry.addCollector { [self] in
      NodeMetrics.families(await usage(historySince: nil)) + NodeMetrics.families(await monitoring())
    }
  }

  /// Takes the node's containers, and the state from before the manager has seen them. It does not block.
  package func observe(_ containers: [ContainerObservation], in state: State) {
    observations.continuation.yield((containers, state))
  }

  package func monitoring() async -> NodeMonitoring {
    await monitoring(hasQuorum: ViewReader(await gateway.view()).isCurrent)
  }

  package func usage(historySince since: Int64?) async -> NodeUsage {
    await sampler.usage(historySince: since)
  }

  private var certificateExpiry: Int64? {
    let current = telemetry.node.certificatePEM()
    return lastExpiry.withLock { last in
      if last.certificate != current {
        let all = try? NIOSSLCertificate.fromPEMBytes(
          Array((current + "\n" + telemetry.node.client.authorityPEM).utf8))
        last = (current, all?.map { Int64($0.notValidAfter) * 1_000 }.min())
      }
      return last.milliseconds
    }
  }

  private func monitoring(hasQuorum: Bool) async -> NodeMonitoring {
    var own = NodeMonitoring(node: telemetry.node.name, zone: telemetry.node.zone)
    (own.hasQuorum, own.disks, own.certificateExpiresMilliseconds) = (
      hasQuorum, disks.disks, certificateExpiry
    )
    (own.probes, own.failures, own.alerts) = await (prober.results, sampler.recentFailures, alerter.alerts)
    return own
  }

  /// Runs until graceful shutdown.
  package func run() async {
    await cancelWhenGracefulShutdown { [self] in
      await withDiscardingTaskGroup { group in
        group.addTask { await self.followContainers() }
        group.addTask { await self.sampler.run() }
        group.addTask { await self.disks.run(self.telemetry.node.directories, engine: self.engine) }
        group.addTask {
          await self.telemetry.run(gateway: self.gateway, sender: self.sender, logger: self.logger)
        }
        for (receiver, counters) in alerter.receivers {
          group.addTask { await self.alerter.deliver(to: receiver, counters, by: self.sender) }
        }
        await followCluster()
      }
    }
    await prober.stop()
    await forwarder?.stop()
    await telemetry.flush(by: sender)
    await sender.shutdown()
  }

  private func followContainers() async {
    for await (containers, state) in observations.stream {
      telemetry.learnSecrets(of: state)
      await sampler.observe(containers, in: state)
      await forwarder?.follow(containers, in: state)
    }
  }

  private func followCluster() async {
    let receivers = telemetry.receivers
    var recorder = TraceRecorder()
    var polledAt: ContinuousClock.Instant?
    while !_Concurrency.Task.isCancelled {
      let reader = ViewReader(await gateway.view())
      let isLeader = reader.isCurrent && reader.view.leadership.isLeader
      telemetry.learnSecrets(of: reader.state)
      await prober.update(from: reader.state)
      if receivers.collector != nil, reader.isCurrent {
        for trace in recorder.observe(reader, at: wallClock()) where isLeader { telemetry.add(trace) }
      }
      let hasChecks = await prober.hasChecks
      if receivers.hasAlertReceiver && !reader.view.isWorker || isLeader && hasChecks {
        if polledAt.map({ .now - $0 >= .seconds(1) }) ?? true {
          polledAt = .now
          await peers.poll(
            reader.view.managers.map(\.name), joined: reader.state.managers.joined.values.map(\.member),
            workers: reader.state.access.workers.values,
            addresses: Dictionary(
              uniqueKeysWithValues: reader.state.nodes.map { ($0, $1.description.address) }))
        }
        if await peers.hasAskedAll {
          let nodes = await [monitoring(hasQuorum: reader.isCurrent)] + peers.documents
          if receivers.hasAlertReceiver {
            await alerter.evaluate(reader, nodes: nodes, answering: peers.answering)
          }
          if isLeader {
            await prober.sendHeartbeats(for: UptimeStatus.all(from: nodes), secretsIn: reader.state)
          }
        }
      }
      await nextTick(
        of: .milliseconds(
          receivers.hasAlertReceiver || receivers.collector != nil || hasChecks ? 500 : 1_000))
    }
  }
}
