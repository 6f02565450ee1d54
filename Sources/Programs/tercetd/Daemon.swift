import ArgumentParser
import ClusterAuthority
import Foundation
import LogStore
import Logging
import Manager
import ManagerRuntime
import Monitoring
import NIOCore
import NIOPosix
import NodeNetwork
import OperatorServer
import ServerSupport
import ServiceLifecycle
import StandardStreams
import Support
import SwarmAPI
import VolumeStore
import ZoneEndpoint

import enum Cluster.Release
import struct Raft.Incarnation

struct Daemon: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "tercetd",
    abstract: "A node of a Tercet cluster: a manager or a worker.",
    discussion: """
      Reads its configuration, connects to the managers, and keeps the node's containers, databases and \
      cache in the cluster's desired state. SIGTERM stops it cleanly; containers and database servers keep \
      running. SIGUSR1 drains the node first, until its next start.

      Exit codes: 0 stopped by a signal, 1 failed, 64 usage, 78 the configuration is wrong.
      """,
    version: Release.version, subcommands: [Recover.self, Invite.self, Clean.self])

  @Option(name: [.customLong("configuration"), .customShort("c")], help: "The configuration file.")
  var configurationFile = "/etc/tercet/tercetd.yaml"

  @Flag(
    help:
      "Only check the configuration, the files, programs and users that it names, and a stopped manager's log store."
  )
  var check = false

  @concurrent
  static func start() async {
    do {
      var command = try parseAsRoot()
      if var command = command as? any AsyncParsableCommand {
        try await command.run()
      } else {
        try command.run()
      }
    } catch let error as ConfigurationError {
      output.diagnostic("\(error)")
      Foundation.exit(78)
    } catch {
      end(with: error)
    }
  }

  static let output = ProgramOutput(program: "tercetd")

  /// Help and version go to standard output, errors to standard error.
  private static func end(with error: any Error) -> Never {
    let text = fullMessage(for: error)
    let code = exitCode(for: error)
    if !text.isEmpty { code.isSuccess ? output.line(text) : output.diagnostic(text) }
    Foundation.exit(code.rawValue)
  }

  @concurrent
  mutating func run() async throws {
    let configuration = try DaemonConfiguration.read(file: configurationFile, isChecked: check)
    if check {
      let unchecked = try LogStoreCheck(configuration: configuration).verify()
      for case let warning? in [unchecked, configuration.sharedKeyWarning, configuration.moveWarning] {
        Self.output.diagnostic("\(configurationFile): warning: \(warning)")
      }
      Self.output.line(
        "\(configurationFile) is valid: \(configuration.isWorker ? "worker" : "manager") \(configuration.name) of cluster \(configuration.cluster)"
      )
      return
    }
    let level = configuration.logLevel
    let registry = MetricsRegistry()
    let store = CredentialStore(configuration.credentials)
    let systemd = Systemd()
    let telemetry = Telemetry(
      configuration.monitoring, node: configuration.monitoredNode(store), registry: registry)
    LoggingSystem.bootstrap { label in
      let own = LogfmtHandler(label: label, logLevel: level) { telemetry.disclose($0) }
      guard let forwarding = telemetry.logHandler(level: level) else { return own }
      return MultiplexLogHandler([own, forwarding])
    }
    let logger = Logger(label: "tercetd")
    let signals = await StopSignals()
    logger.info(
      "starting",
      metadata: [
        "version": "\(Release.version)", "cluster": "\(configuration.cluster)",
        "node": "\(configuration.name)",
        "zone": "\(configuration.zone)",
      ])
    let logStore = LogStoreCheck(configuration: configuration)
    if let warning = logStore.missingLogWarning { logger.warning("\(warning)") }
    do {
      try await serve(configuration, registry, telemetry, store, systemd, until: signals, logger: logger)
    } catch {
      logger.critical("stopped", metadata: ["reason": "\(logStore.explain(error))"])
      if error is LogStoreError { await logStore.announce(error, store) }
      // Delay the exit until this node counts as lost. Restarted at once, as on a full disk, it would report
      // often enough to be assigned work that it cannot do.
      if let halt = error as? RuntimeService.Halt { await pause(for: halt.lostAfter + .seconds(1)) }
      throw ExitCode(1)
    }
    logger.info("stopped")
  }

  private func serve(
    _ configuration: DaemonConfiguration, _ registry: MetricsRegistry, _ telemetry: Telemetry,
    _ store: CredentialStore, _ systemd: Systemd, until signals: StopSignals, logger: Logger
  ) async throws {
    let group = MultiThreadedEventLoopGroup.singleton
    try makeDirectory(configuration.dataDirectory, permissions: 0o700)
    if let postgres = configuration.postgres {
      // The Postgres user must traverse it. The manager starts even if the databases' disk is missing.
      do { try makeDirectory(postgres.dataDirectory, permissions: 0o755) } catch { logger.error("\(error)") }
    }
    if configuration.certificateFiles.key.hasPrefix(configuration.dataDirectory + "/") {
      logger.warning("the manager's key is inside its data directory, so encryption does not protect the log")
    }
    if let expiry = configuration.credentials.expiry() {
      logger.error(
        "the other nodes will refuse this node's \(expiry.part): \(expiry.reason); see `tercetd --check`")
    }
    for address in configuration.localAddresses where !isLocalAddress(address) {
      logger.error(
        "no interface has the node's address \(address); restore it, or run `tercet node move NEW_ADDRESS`")
    }
    var drivers = configuration.drivers(group: group, logger: logger)
    drivers.localize = { ContainerLabels.adding(to: telemetry.addingVariables(to: $0)) }
    let runtime: ManagerRuntime
    do {
      if configuration.isWorker {
        // A worker has no log that a replaced disk could lose, so its incarnation is constant.
        runtime = try await ManagerRuntime.startWorker(
          configuration.manager(), peers: configuration.peers(incarnation: Incarnation(high: 0, low: 1)),
          drivers: drivers, logger: logger)
      } else {
        runtime = try await ManagerRuntime.start(
          configuration.manager(), dataDirectory: configuration.dataDirectory,
          key: try StorageKey(configuration.credentials),
          peers: { configuration.peers(incarnation: $0) }, drivers: drivers, logger: logger)
      }
    } catch {
      await drivers.close()
      throw error
    }
    await drivers.volumes?.takeExports(from: RuntimeExports(runtime: runtime))
    let connections = configuration.nodeConnections(runtime: runtime, store: store)
    await drivers.connectVolumes(by: connections)
    drivers.connectImages(by: connections)
    let monitor = Monitor(
      telemetry, gateway: runtime, engine: drivers.containers, balancer: drivers.balancer, logger: logger,
      reportReceivers: { runtime.report(receiverProblems: $0) })
    await drivers.volumes?.measureDatabases { await monitor.disks(holding: $0, in: runtime.view().state) }
    let restarts = RestartWatch(
      drivers: drivers, managesVarnish: configuration.varnish != nil, runtime: runtime, monitor: monitor,
      logger: logger)
    let inspector = Inspector(
      configuration: configuration, store: store, gateway: runtime, monitor: monitor, drivers: drivers,
      restarts: restarts)
    let failedRequests = configuration.failedRequestLog(runtime: runtime, logger: logger)
    let keys = KeyRecorder(gateway: runtime, authorityPEM: store.current.authorityPEM, logger: logger)
    let manager = RuntimeService(runtime: runtime, monitor: monitor) { halt in
      await LogStoreCheck(configuration: configuration).announce(halt, store)
    }
    var services: [any Service] = [
      manager, monitor, restarts, keys,
      OperatorServer(
        configuration: configuration.operatorServer(inspector, failedRequests, keys), gateway: runtime,
        registry: registry,
        logger: logger,
        engine: drivers.containers.map {
          NodeEngine($0, node: configuration.name, network: drivers.network, volumes: drivers.volumes)
        },
        monitoring: monitor, onListening: { _ in systemd.notify("READY=1") }),
      ZoneEndpointServer(
        configuration: configuration.zoneEndpointServer(), gateway: runtime, registry: registry,
        logger: logger,
        group: group),
    ]
    if let failedRequests { services.append(failedRequests) }
    if let swarm = configuration.swarmServer(runtime: runtime, drivers: drivers, store: store, logger: logger)
    {
      services.append(swarm)
    }
    if let pruner = configuration.imagePruner(runtime: runtime, drivers: drivers, logger: logger) {
      services.append(pruner)
    }
    if let engine = drivers.containers {
      services.append(EngineUpkeep(engine: engine, runtime: runtime, logger: logger))
    }
    if !configuration.isWorker {
      services.append(CertificateOrdering(configuration: configuration, runtime: runtime, logger: logger))
    }
    services += configuration.purgerServices(gateway: runtime, registry: registry, logger: logger)
    services +=
      [
        CertificateRenewal(configuration: configuration, store: store, runtime: runtime, logger: logger),
        LinkUpkeep(configuration: configuration, runtime: runtime, logger: logger),
        SlownessWatch(
          runtime: runtime, directories: configuration.monitoredNode(store).directories, registry: registry),
        ShutdownDrain(signals: signals.drain, runtime: runtime, logger: logger),
        Systemd.Watchdog(systemd: systemd, runtime: runtime),
      ] as [any Service]
    var whole = ServiceGroupConfiguration(
      services: services.map { .init(service: $0, failureTerminationBehavior: .gracefullyShutdownGroup) },
      logger: logger)
    whole.services.append(.init(service: signals, successTerminationBehavior: .gracefullyShutdownGroup))
    // A client that follows logs without reading them must not delay the shutdown, or the restart of a halted
    // manager.
    whole.maximumGracefulShutdownDuration = .seconds(10)
    whole.maximumCancellationDuration = .seconds(10)
    do {
      try await ServiceGroup(configuration: whole).run()
    } catch let error as IOError where [EADDRINUSE, EADDRNOTAVAIL, EACCES].contains(error.errnoCode) {
      let operators = configuration.operators
      let zoneEndpoint = configuration.zoneEndpoint
      let reason = String(cString: strerror(error.errnoCode))
      throw DaemonFailure(
        "cannot listen for operators at \(operators.host):\(operators.port) or for the zone endpoint at "
          + "\(zoneEndpoint.host):\(zoneEndpoint.port): \(reason); find the process that uses the port (ss -ltnp), "
          + "or change `listen` in the configuration")
    }
  }
}

/// Creates a directory but not its parent: a missing parent may mean that a disk is not mounted.
private func makeDirectory(_ path: String, permissions: mode_t) throws {
  guard mkdir(path, permissions) != 0, errno != EEXIST else { return }
  let reason = String(cString: strerror(errno))
  throw DaemonFailure(
    "the directory \(path) cannot be created: \(reason); create it for tercetd's user, or name another in the configuration"
  )
}

extension Monitor: Service {}
extension FailedRequestLog: Service {}

/// The manager as a service of the daemon. It starts first and stops last.
struct RuntimeService: Service {
  let runtime: ManagerRuntime
  let monitor: Monitor
  /// Tells the other managers of a halt. The daemon's end can take seconds, in which they would alert without a reason.
  let announce: @Sendable (Halt) async -> Void

  func run() async throws {
    let observing = Task { await runtime.observe(containers: monitor.observe) }
    let trimming = Task { await Memory.trimRegularly() }
    defer { trimming.cancel() }
    let reason: String? = await cancelWhenGracefulShutdown { [runtime] in
      for await reason in runtime.halted { return reason }
      return nil
    }
    observing.cancel()
    await observing.value
    let lostAfter = await runtime.view().maximumReportAge
    guard let reason else { return await runtime.shutdown() }
    let halt = Halt(reason: reason, lostAfter: .nanoseconds(lostAfter.nanoseconds))
    async let announced: Void = announce(halt)
    await runtime.shutdown()
    await announced
    throw halt
  }

  /// The manager has halted itself; restarting it is the operator's choice.
  struct Halt: Error, CustomStringConvertible {
    var reason: String
    /// The silence after which the other managers count this node as lost.
    var lostAfter: Swift.Duration
    var description: String { reason }
  }
}
