/// NodeNetwork: sets up a node's part of the cluster network with iproute2, nftables and Unbound. All of it keeps
/// working when this process ends.

public import Cluster
import Foundation
public import NIOCore
import NIOPosix
import Support

/// The actor guards the plan that is in force. The reconciler sends one plan at a time.
public actor NodeNetwork {
  public nonisolated let dataPath = DataPathProbe()
  public nonisolated let packetSizes = PacketSizeProbe()
  private let group: any EventLoopGroup
  private let resolver = Resolver()
  /// Nil before the first plan and after a failure: the next plan is then applied in full.
  private var applied: NetworkPlan?
  /// The packet filter's text for `applied`, if that is not nil.
  private var loadedRules: String?
  private var isChanging = false
  private var revision = 0
  /// Those of `applied`; nil until they are asked for.
  private var requirements: [HostRequirement]?
  private let wireGuard: WireGuard
  private let bindAddress: String?
  private var publicKey: WireGuardKey?

  /// - Parameters:
  ///   - keyFile: where the node's private WireGuard key is kept.
  ///   - bindAddress: behind NAT, the address that the kernel has in place of the plan's.
  public init(group: any EventLoopGroup, keyFile: String, bindAddress: String? = nil) {
    self.bindAddress = bindAddress
    self.group = group
    wireGuard = WireGuard(keyFile: keyFile)
  }

  /// Applies a plan; nil removes the network from the node. The plan in force is applied in full, which repairs the host.
  public func perform(_ plan: NetworkPlan?) async -> ActionResult {
    var plan = plan
    if let bindAddress { plan?.topology.local.address = bindAddress }
    isChanging = true
    defer {
      isChanging = false
      revision = revision + 1
      requirements = nil
      packetSizes.configure(applied?.topology)
    }
    do throws(NetworkError) {
      if let plan { try await apply(plan, after: applied) } else { try await remove() }
      applied = plan
      return .done
    } catch {
      applied = nil
      return .failed(error.text)
    }
  }

  /// Whether the packet filter and the resolver know the task's address.
  public func isAttached(_ task: TaskID) -> Bool { applied?.tasks.contains(task) == true }

  /// Nil during a change.
  var demand: HostDemand? {
    get async {
      let resolver = await resolver.requirements
      guard !isChanging else { return nil }
      guard let plan = applied else {
        return HostDemand(owner: .network, revision: revision, requirements: [])
      }
      let own = requirements ?? requirements(of: plan)
      requirements = own
      return HostDemand(owner: .network, revision: revision, requirements: own + resolver)
    }
  }

  private func requirements(of plan: NetworkPlan) -> [HostRequirement] {
    let needs: [HostRequirement] = [
      .localAddress(plan.topology.local.address), .uplink(plan.topology), .unshadowed(plan.topology.range),
      .connectionTracking,
    ]
    return needs + tunnel(of: plan).requirements + PacketFilter(plan).requirements
      + HostForwarding(plan: plan).requirements
  }

  private func tunnel(of plan: NetworkPlan) -> Tunnel {
    Tunnel(topology: plan.topology, wireGuard: plan.isEncrypted ? wireGuard : nil)
  }

  private func apply(_ plan: NetworkPlan, after old: NetworkPlan?) async throws(NetworkError) {
    let isWhole = plan.topology != old?.topology || plan == old
    if isWhole {
      for tool in Tool.required { _ = try tool.path() }
      let host = try await HostNetwork.read()
      // A route that somebody adds later must not stop a network that tasks are using.
      if plan.tasks.isEmpty || host.tunnel == nil { try host.check(plan.topology) }
      if plan.tasks.isEmpty { try await HostNetwork.checkContacts(plan.topology.range) }
      // The filter comes first: the tunnel is never open without it.
      loadedRules = try await PacketFilter(plan).load(isReplacing: plan == old)
      try await tunnel(of: plan).configure(on: host)
      try await HostForwarding(plan: plan).configure()
    } else {
      loadedRules = try await PacketFilter(plan).load(over: loadedRules)
    }
    if isWhole || old?.datagramPorts.isEmpty != plan.datagramPorts.isEmpty {
      try await PacketFilter(plan).openDockerChains()
    }
    try await resolver.serve(plan)
    if let old { await PacketFilter(plan).forgetDatagramFlows(since: old) }
  }

  private func remove() async throws(NetworkError) {
    await resolver.stop()
    if Tunnel.exists { try await Tunnel.remove() }
    await PacketFilter.remove()
  }

  /// Probes the peers until cancelled.
  public func run(_ report: @Sendable (Observation) -> Void) async {
    var wasSettled = false
    while !Task.isCancelled {
      var isSettled = false
      if let topology = applied?.topology {
        if topology.encryption != .off {
          // Errors are dropped: the leader reports the nodes that it waits for and their prerequisites.
          if publicKey == nil { publicKey = try? await wireGuard.prepare() }
          if let publicKey { report(.network(.publicKey(publicKey))) }
        }
        let reached = await probe(topology.peers)
        // Discard the result if the tunnel was replaced during the probe.
        if topology.encryption == applied?.topology.encryption {
          report(.network(.reached(reached, topology.settings)))
        }
        isSettled = reached.count == topology.peers.count
      }
      // The kernel does not announce a change of WireGuard's peers.
      if wasSettled, !isSettled { revision += 1 }
      wasSettled = isSettled
      await nextTick(of: .milliseconds(isSettled ? 1_500 : 500))
    }
  }

  /// The peers whose resolver accepts a connection through the tunnel, sorted.
  private func probe(_ peers: [NetworkPlan.Host]) async -> [String] {
    await withTaskGroup(of: String?.self) { [group] probes in
      for peer in peers {
        probes.addTask {
          let address = try? SocketAddress(
            ipAddress: "\(peer.subnet.gateway)", port: ClusterNetwork.resolverPort)
          let client = ClientBootstrap(group: group).connectTimeout(.seconds(1))
          guard let address, let channel = try? await client.connect(to: address).get() else { return nil }
          channel.close(promise: nil)
          return peer.name
        }
      }
      var reached: [String] = []
      for await case let name? in probes { reached.append(name) }
      return reached.sorted()
    }
  }
}
