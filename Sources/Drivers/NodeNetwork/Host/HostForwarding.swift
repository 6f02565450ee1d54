import Cluster
import Glibc

/// The settings that let packets pass between the tunnel and Docker's bridge. Docker makes most of them once, at its
/// start or with the bridge.
struct HostForwarding {
  private static let bridge = ClusterNetwork.bridgeDevice

  let plan: NetworkPlan

  private var subnet: IPPrefix { plan.topology.local.subnet }
  private var address: IPPrefix { IPPrefix(subnet.gateway, prefixLength: subnet.prefixLength) }

  private var sysctls: [String] {
    // See `PacketFilter.databaseTranslation`.
    let toLoopback =
      plan.topology.isOverIPv6 ? ["net/ipv4/conf/\(ClusterNetwork.tunnelDevice)/route_localnet"] : []
    // A node that forwards nothing does not become a router.
    guard !plan.tasks.isEmpty || !plan.datagramPorts.isEmpty else { return toLoopback }
    return toLoopback + ["net/ipv4/ip_forward"]
      + [ClusterNetwork.tunnelDevice, Self.bridge].map { "net/ipv4/conf/\($0)/forwarding" }
  }

  var requirements: [HostRequirement] {
    let own: [HostRequirement] = [.dockerBridge, .bridge(address)]
    return sysctls.map { .forwarding(sysctl: $0) } + (plan.tasks.isEmpty ? [] : own)
  }

  func configure() async throws(NetworkError) {
    for name in sysctls where Self.isOff(name) {
      let file = try Descriptor(
        open("/proc/sys/" + name, O_WRONLY | O_CLOEXEC), from: "opening /proc/sys/\(name)")
      let count = withExtendedLifetime(file) { write(file.number, "1", 1) }
      guard count == 1 else { throw .lastError(of: "writing /proc/sys/\(name)") }
    }
    guard !plan.tasks.isEmpty, try await Self.fault(ofBridge: address, on: HostSnapshot()) != nil else {
      return
    }
    try await Tool.runIP([
      "link set \(Self.bridge) up", "address replace \(address) broadcast + dev \(Self.bridge)",
      "route replace \(subnet) dev \(Self.bridge) proto kernel scope link src \(subnet.gateway)",
    ])
  }

  /// Docker has to turn forwarding on first: only then does it set the policy that drops other forwarded packets.
  static func isOff(_ name: String) -> Bool {
    sysctl(name) == 0 && (DockerRules.hasBridge || !name.contains("forward"))
  }

  /// A bridge without a container is left to Docker, which may be making or replacing it.
  static func fault(ofBridge address: IPPrefix, on host: HostSnapshot) async throws(NetworkError) -> String? {
    guard
      try await host.interfaces.contains(where: {
        $0.master == bridge && $0.ifname != ClusterNetwork.probeDevice
      })
    else { return nil }
    let parts: [HostRequirement] = [
      .link(bridge, mtu: nil, mac: nil), .address(address, device: bridge),
      .route(address.network, device: bridge),
    ]
    for part in parts {
      if let fault = try await part.fault(on: host) { return fault }
    }
    return nil
  }
}
