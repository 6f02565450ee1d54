import APIDocuments
import Cluster
import ClusterAuthority
import Foundation
import Manager
import ManagerRuntime
import Monitoring
import NIOCore
import NIOPosix
import ProgramRunner
import ServerSupport
import SharedMounts
import Support
import SystemPackage
import Timing

/// Measures this node, and its paths to the cluster's other nodes, for `tercet doctor`.
struct Inspector: Sendable {
  let configuration: DaemonConfiguration
  let store: CredentialStore
  let gateway: any ManagerGateway
  let monitor: Monitor
  let drivers: Drivers
  let restarts: RestartWatch

  func inspect(probes: Bool, programs: Bool) async -> NodeInspection {
    let view = await gateway.view()
    var result = NodeInspection(node: configuration.name, version: Release.version, boot: Self.boot)
    func expiry(_ pem: String?) -> Int64? {
      pem.flatMap { try? CertificateDetails(pem: $0) }.map { Int64($0.expiry.timeIntervalSince1970 * 1_000) }
    }
    result.certificateExpiresMilliseconds = expiry(store.current.certificatePEM)
    result.authorityExpiresMilliseconds = expiry(store.current.authorityPEM)
    result.postgresCertificateExpiresMilliseconds = expiry(
      configuration.postgres?.certificate.flatMap {
        try? String(contentsOfFile: $0.certificate, encoding: .utf8)
      })
    if view.isWorker || view.state.access.authorityKey != nil {
      result.renewalSeconds = view.state.access.certificateSeconds
    }
    result.settings = configuration.settings(beside: view.state.settings)
    if programs { await addPrograms(to: &result, in: view) }
    if probes {
      result.disks = await monitor.monitoring().disks
      let directories =
        view.isWorker ? [] : [configuration.dataDirectory, configuration.postgres?.dataDirectory]
      for case let directory? in directories { result.syncs.append(await Self.sync(in: directory)) }
      result.links = await links(in: view)
      result.unattendedUpgrades = await Self.unattendedUpgrades()
    }
    result.clockMilliseconds = Int64(Date().timeIntervalSince1970 * 1_000)
    return result
  }

  /// The boot's ID, with the start time of process 1: containers and namespaces share the kernel's boot ID.
  private static var boot: String {
    func read(_ path: String) -> String { (try? String(contentsOfFile: path, encoding: .utf8)) ?? "" }
    let fields = read("/proc/1/stat").split(separator: ")").last?.split(separator: " ") ?? []
    return read("/proc/sys/kernel/random/boot_id").trimmingCharacters(in: .newlines) + "/"
      + (fields.dropFirst(19).first ?? "")
  }

  // MARK: Programs

  private func addPrograms(to result: inout NodeInspection, in view: ClusterView) async {
    async let mountObstacle = missingMountRequirement()
    let processes = await restarts.scan()
    var versions = await drivers.programVersions(of: processes, isManager: !view.isWorker)
    let node = view.state.nodes[configuration.name]?.description
    let allNeeds = node.map { ProgramNeed.all(in: view.state, on: $0) } ?? []
    let own = HostProgram.all(
      isManager: !view.isWorker, runsTasks: drivers.containers != nil,
      runsDatabases: drivers.databases != nil,
      runsCache: false)
    // Only the network driver can tell whether the kernel needs wireguard-go, and it reports that itself.
    let helpers = own.filter { $0.isHelper && $0 != .wireguardGo }.map { program in
      let version = versions.first { $0.name == program.rawValue }?.version
      return NodeInspection.Helper(
        program, isInstalled: version != nil || Self.isOnSearchPath(program), version: version)
    }
    let mounts = drivers.mounts == nil ? [] : allNeeds.filter { $0.program == HostProgram.juicefs.rawValue }
    let needs = allNeeds.filter { need in helpers.contains { $0.name == need.program } } + mounts
    result.mountObstacle = await mountObstacle
    if !mounts.isEmpty, result.mountObstacle == nil { versions += await Self.juiceFSVersion() }
    // Clients warn of every listed program whose version is unknown or untested.
    let unused = Set([HostProgram.lego, .restic].map(\.rawValue)).subtracting(needs.map(\.program))
    result.programs = versions.filter { !unused.contains($0.name) }
    result.helpers = helpers
    result.needs = needs
    result.restartsDue = processes.dueRestarts
  }

  /// The missing requirement. Nil also if the driver does not answer in time. A node without JuiceFS runs no
  /// program for this.
  private func missingMountRequirement() async -> String? {
    guard let mounts = drivers.mounts else { return nil }
    let obstacle = try? await withDeadline(.seconds(3)) { await mounts.missingRequirement() }
    return obstacle?.encoded
  }

  private static func isOnSearchPath(_ program: HostProgram) -> Bool {
    guard let command = program.row.command else { return false }
    return Program.find(command, fallback: "/usr/local/bin:/usr/sbin:/usr/bin") != nil
  }

  // MARK: Disks

  private static func sync(in directory: String) async -> NodeInspection.Sync {
    await withCheckedContinuation { continuation in
      // A stalled disk blocks a thread of Dispatch, and none of those that run tasks.
      DispatchQueue.global().async { continuation.resume(returning: timeSyncs(in: directory)) }
    }
  }

  private static func timeSyncs(in directory: String) -> NodeInspection.Sync {
    var result = NodeInspection.Sync(directory: directory)
    let path = "\(directory)/.doctor-\(randomSecret())"
    do {
      let file = try FileDescriptor.open(
        path, .writeOnly, options: [.create, .exclusiveCreate, .closeOnExec], permissions: .ownerReadWrite)
      unlink(path)
      let times = try file.closeAfter {
        try (0..<9).map { _ in
          try ContinuousClock().measure {
            try file.writeAll([UInt8](repeating: 1, count: 8_192))
            guard fdatasync(file.rawValue) == 0 else { throw Errno(rawValue: errno) }
          }
        }
      }
      result.milliseconds = times.sorted()[times.count / 2] / .milliseconds(1)
    } catch {
      result.error = "\(error)"
    }
    return result
  }

  // MARK: Links

  private func links(in view: ClusterView) async -> [NodeInspection.Link] {
    let state = view.state
    let members =
      ViewReader(view).managerMembers(configured: configuration.managers) + state.access.workers.values
    return await withTaskGroup(of: NodeInspection.Link.self) { group in
      for member in members where member.name != configuration.name {
        var ports = view.isWorker && member.node.isWorker ? [] : [member.operatorsPort, member.peersPort]
        if configuration.docker != nil || configuration.postgres != nil {
          ports += state.databases.values.filter { $0.members.contains(member.name) }.map(
            \.specification.port)
        }
        let overhead = member.address.contains(":") ? 70 : 50
        let needed = state.network.map { $0.settings.mtu + overhead } ?? 1_500
        group.addTask { [ports] in await Self.probe(member, ports: ports, mtu: needed) }
      }
      return await group.reduce(into: []) { $0.append($1) }.sorted { $0.node < $1.node }
    }
  }

  private static func probe(_ node: ManagerMember, ports: [Int], mtu: Int) async -> NodeInspection.Link {
    var link = NodeInspection.Link(node: node.name, address: node.address, neededMTU: mtu)
    let client = { ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connectTimeout(.seconds(2)) }
    for port in ports {
      let channel = try? await client().connect(host: node.address, port: port).get()
      channel?.close(promise: nil)
      if channel == nil { link.closedPorts.append(port) } else { link.openPorts.append(port) }
    }
    if await pings(node.address, size: mtu) {
      link.mtu = mtu
    } else if await pings(node.address, size: 576) {
      var passing = 576
      var failing = mtu
      while failing - passing > 1 {
        let middle = (passing + failing) / 2
        if await pings(node.address, size: middle) { passing = middle } else { failing = middle }
      }
      link.mtu = passing
    }
    return link
  }

  /// - Parameter size: of the whole packet, which may not be fragmented.
  private static func pings(_ address: String, size: Int) async -> Bool {
    let payload = size - (address.contains(":") ? 48 : 28)
    let arguments = ["-nq", "-c", "2", "-i", "0.2", "-W", "1", "-M", "do", "-s", "\(payload)", "--", address]
    return (try? await Program(["ping"] + arguments).run())?.code == 0
  }
}
