import Cluster
import ClusterAuthority
import Control
import DockerEngine
import Foundation
import LoadBalancer
import Logging
import Manager
import ManagerRuntime
import Monitoring
import NIOCore
import NodeNetwork
import OperatorServer
import Peers
import PostgresServer
import Raft
import SharedMounts
import SwarmAPI
import VarnishCache
import VolumeStore
import ZoneEndpoint

/// Builds the configuration of each component.
extension DaemonConfiguration {
  func manager() -> Manager.Configuration {
    var node = NodeDescription(name: name, zone: zone, address: address)
    node.labels = labels
    node.architecture = Self.architecture
    node.nanoCPUs = Int64(ProcessInfo.processInfo.processorCount) * 1_000_000_000
    node.memoryBytes = Int64(ProcessInfo.processInfo.physicalMemory)
    node.runsContainers = docker != nil
    node.runsDatabases = postgres != nil
    node.runsBalancer = haproxy != nil
    node.cache = varnish?.name
    node.version = Release.version
    var configuration = Manager.Configuration(
      cluster: cluster, id: id, node: node,
      managers: managers.map { Manager.Peer(id: $0.node, name: $0.name, zone: $0.zone) }, raft: raft,
      control: control)
    configuration.isJoining = isJoining
    configuration.initialTolerance = .standard
    return configuration
  }

  func peers(incarnation: Incarnation) -> Peers.Configuration {
    Peers.Configuration(
      credentials: credentials, incarnation: incarnation, softwareVersion: Release.version, host: peers.host,
      port: peers.port,
      members: managers.map {
        Peers.Member(node: $0.node, name: $0.name, host: $0.address, port: $0.peersPort)
      })
  }

  func operatorServer(_ inspector: Inspector, _ failures: FailedRequestLog?, _ keys: KeyRecorder)
    -> OperatorServer.Configuration
  {
    var configuration = OperatorServer.Configuration(
      host: operators.host, port: operators.port, cluster: cluster, authorityPEM: credentials.authorityPEM,
      certificatePEM: credentials.certificatePEM, keyPEM: credentials.keyPEM)
    configuration.credentials = inspector.store
    configuration.isWorker = isWorker
    configuration.managers = managers
    configuration.accessFile = "\(dataDirectory)/access"
    configuration.keys = keys
    configuration.exportReceiptFile = "\(dataDirectory)/export-\(cluster)"
    configuration.inspect = { await inspector.inspect(probes: $0, programs: $1) }
    configuration.missingPaths = { await Inspector.missingPaths(among: $0) }
    configuration.restartDue = { try await inspector.restarts.restartDue() }
    if let failures { configuration.failedRequests = { try await failures.page(of: $0, $1) } }
    return configuration
  }

  func zoneEndpointServer() -> ZoneEndpointServer.Configuration {
    var configuration = ZoneEndpointServer.Configuration(
      host: zoneEndpoint.host, port: zoneEndpoint.port, allowed: allowed,
      names: [address, zoneEndpoint.host, name, "localhost", "127.0.0.1"], node: name,
      version: Release.version)
    configuration.purgers = purgers
    configuration.sites = purge.sites
    configuration.purgeHeaders = purge.headers
    configuration.maximumCacheStaleness = purge.maximumStaleness
    return configuration
  }

  func nodeConnections(runtime: ManagerRuntime, store: CredentialStore) -> NodeConnections {
    NodeConnections(runtime: runtime, cluster: cluster, members: managers, store: store)
  }

  /// The Swarm API's server, or nil on a node without Docker.
  func swarmServer(runtime: ManagerRuntime, drivers: Drivers, store: CredentialStore, logger: Logger)
    -> SwarmServer?
  {
    guard let docker, let engine = drivers.containers else { return nil }
    let gateway = SwarmCluster(
      runtime: runtime, node: name, nodes: nodeConnections(runtime: runtime, store: store),
      engine: NodeEngine(engine, node: name, network: drivers.network, volumes: drivers.volumes))
    return SwarmServer(
      engineSocket: docker.socket, logger: logger, view: runtime.view, gateway: isWorker ? nil : gateway,
      provide: engine.provideSwarmSocket,
      attacher: ContainerAttacher(engine: engine) { try await runtime.attachOneOff($0) })
  }

  /// The image pruner, or nil on a node without Docker, or one that keeps all images.
  func imagePruner(runtime: ManagerRuntime, drivers: Drivers, logger: Logger) -> ImagePruner? {
    guard let seconds = docker?.imageRetentionSeconds, seconds > 0, let engine = drivers.containers else {
      return nil
    }
    return ImagePruner(engine: engine, runtime: runtime, retentionSeconds: seconds, logger: logger)
  }

  /// The log of failed requests, or nil on a node without HAProxy.
  func failedRequestLog(runtime: ManagerRuntime, logger: Logger) -> FailedRequestLog? {
    haproxy.map {
      FailedRequestLog(
        listener: FailureListener($0.driverConfiguration), directory: "\(dataDirectory)/requests-\(cluster)",
        slowDirectory: "\(dataDirectory)/slow-requests-\(cluster)",
        secret: credentials.keyPEM, gateway: runtime, logger: logger)
    }
  }

  func drivers(group: any EventLoopGroup, logger: Logger) -> Drivers {
    let mounts = SharedMountDriver(
      cluster: cluster, caches: "\(dataDirectory)/mount-caches", keeperProgram: Self.guardProgram,
      logger: logger)
    var drivers = Drivers(
      containers: docker.map {
        DockerEngine(
          socket: $0.socket, cluster: cluster, node: name, logger: logger,
          imagesFile: "\(dataDirectory)/images.json",
          volumesFile: "\(dataDirectory)/anonymous-volumes-\(cluster).json",
          tasks: (directory: "\(dataDirectory)/tasks-\(cluster)", secret: credentials.keyPEM),
          endedTaskBytes: $0.endedTaskLogBytes,
          retriesPulls: true, sharedRoot: { try await mounts.readyRoot(of: $0) })
      },
      databases: postgres.map { PostgresServer(configuration: databases($0), logger: logger) },
      caches: caches(group: group, logger: logger),
      balancer: haproxy.map {
        LoadBalancer(configuration: $0.driverConfiguration, group: group, logger: logger)
      },
      network: docker != nil || haproxy != nil
        ? NodeNetwork(
          group: group, keyFile: "\(dataDirectory)/wireguard.key",
          bindAddress: bindAddress == address ? nil : bindAddress) : nil)
    drivers.volumes = drivers.containers.map {
      VolumeDriver(directory: "\(dataDirectory)/volumes", host: EngineVolumes($0), logger: logger)
    }
    drivers.mounts = docker == nil ? nil : mounts
    drivers.outside = outside.map { OutsideProbe(configuration: $0, group: group, logger: logger) }
    drivers.ingress = IngressDriver(
      guardProgram: Self.guardProgram,
      secret: (try? credentials.keyMaterial) ?? Array(credentials.keyPEM.utf8),
      logger: logger)
    drivers.host = HostWatch(
      addresses: localAddresses, hairpin: Hairpin(advertised: address, bound: bindAddress),
      runsDocker: docker != nil, network: drivers.network, ingress: drivers.ingress
    )
    return drivers
  }

  private func databases(_ postgres: Postgres) -> PostgresServer.Configuration {
    var tls = PostgresServer.TLS(
      authority: certificateFiles.authority,
      certificate: postgres.certificate?.certificate ?? certificateFiles.certificate,
      key: postgres.certificate?.key ?? certificateFiles.key)
    tls.isShared = postgres.certificate == nil
    var configuration = PostgresServer.Configuration(
      binaries: postgres.binaries, dataDirectory: postgres.dataDirectory, user: postgres.user,
      address: bindAddress,
      node: name, tls: tls)
    configuration.otherBinaries = postgres.otherBinaries
    configuration.upstreamPatience = .milliseconds(control.databaseFailoverAfter.milliseconds / 2)
    configuration.guardProgram = Self.guardProgram
    return configuration
  }

  /// Containers can be caches too, so there may be some on every node that runs containers.
  private func caches(group: any EventLoopGroup, logger: Logger) -> VarnishCaches? {
    guard varnish != nil || docker != nil else { return nil }
    let sites = Set(purge.sites.all + purge.sites.byHost.values.joined()).sorted()
    let own = varnish.map { varnish in
      var own = VarnishCache.Configuration(
        name: varnish.name,
        commandLine: Endpoint(host: varnish.commandLine.host, port: varnish.commandLine.port),
        secretFile: varnish.secret, purges: Endpoint(host: varnish.http.host, port: varnish.http.port))
      own.statistics = VarnishCache.Statistics(directory: varnish.work)
      own.sites = sites
      return own
    }
    return VarnishCaches(
      own: own, secretFile: cacheSecret ?? varnish?.secret, sites: sites, group: group, logger: logger)
  }

  /// The path is resolved at the start: once an upgrade has replaced the file, the link names a deleted one.
  private static let guardProgram = try? FileManager.default.destinationOfSymbolicLink(
    atPath: "/proc/self/exe")

  private static var architecture: String {
    #if arch(x86_64)
      "x86_64"
    #elseif arch(arm64)
      "aarch64"
    #else
      "unknown"
    #endif
  }
}
