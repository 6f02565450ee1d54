import Cluster
import Foundation

/// The VXLAN or WireGuard device and the routes through it. Nothing is learned: all entries follow from the list of nodes.
struct Tunnel {
  let topology: NetworkPlan.Topology
  /// Nil for VXLAN.
  let wireGuard: WireGuard?

  private static let device = ClusterNetwork.tunnelDevice

  static var exists: Bool { if_nametoindex(device) != 0 }

  static func remove() async throws(NetworkError) { try await Tool.ip.run(["link", "delete", device]) }

  /// The settings that cannot change without a new device. Stored as the device's alias.
  private var fingerprint: String {
    "\(topology.range),\(topology.local.subnet),\(topology.local.address),\(topology.settings.port)"
      + (wireGuard == nil ? "" : ",wireguard")
  }

  /// WireGuard adds 10 bytes more than VXLAN. Running containers keep their MTU, and TCP's segments are clamped.
  private var mtu: Int { topology.settings.mtu - (wireGuard == nil ? 0 : 10) }

  var requirements: [HostRequirement] {
    let device = Self.device
    let local = topology.local
    let own: [HostRequirement] = [
      .link(device, mtu: mtu, mac: wireGuard == nil ? Self.mac(of: local) : nil),
      .address(IPPrefix(local.subnet.gateway), device: device), .route(topology.range, device: device),
    ]
    return own
      + topology.peers.flatMap { peer -> [HostRequirement] in
        let route = HostRequirement.route(peer.subnet, device: device, gateway: peer.subnet.gateway)
        guard wireGuard == nil else {
          return [route]
            + (peer.publicKey.map { [.wireGuardPeer($0, subnet: peer.subnet, port: topology.settings.port)] }
              ?? [])
        }
        let mac = Self.mac(of: peer)
        return [
          route, .neighbour(peer.subnet.gateway, mac: mac), .forwardingEntry(mac: mac, node: peer.address),
        ]
      }
  }

  /// Keeps a device that fits, so that a restart of the manager drops no packet.
  func configure(on host: HostNetwork) async throws(NetworkError) {
    var stale: [HostNetwork.Route] = []
    if host.tunnel?.ifalias == fingerprint {
      stale = host.routes.filter { route in
        route.dev == Self.device && route.gateway != nil
          && !topology.peers.contains { $0.subnet == route.subnet }
      }
    } else {
      if host.tunnel != nil { try await Self.remove() }
      if let wireGuard { try await wireGuard.create() } else { try await create() }
    }
    try await wireGuard?.configure(topology)
    let mac = host.interfaces.first { $0.ifname == Self.device }?.address
    let lines = commands(mac: mac) + stale.map { "route delete \($0.dst) dev \(Self.device)" }
    do {
      try await Tool.ip.run(["-batch", "-"], input: lines.joined(separator: "\n") + "\n")
    } catch .programFailed(_, let output) where output.contains("Address already in use") {
      throw .portInUse(topology.settings.port)
    }
    guard wireGuard == nil else { return }
    let entries = topology.peers.map {
      "fdb replace \(Self.mac(of: $0)) dev \(Self.device) dst \($0.address)\n"
    }
    try await Tool.bridge.run(["-batch", "-"], input: entries.joined())
  }

  private func create() async throws(NetworkError) {
    do {
      try await Tool.ip.run([
        "link", "add", Self.device, "address", Self.mac(of: topology.local), "type", "vxlan", "id", "7445",
        "local", topology.local.address, "dstport", "\(topology.settings.port)", "nolearning",
      ])
    } catch .programFailed(_, let output)
      where output.contains("Unknown device type") || output.contains("not supported")
    {
      throw .kernelLacks("VXLAN", modules: "vxlan", output: output)
    }
  }

  private func commands(mac present: String?) -> [String] {
    let device = Self.device
    let gateway = topology.local.subnet.gateway
    // Setting a MAC address flushes the neighbours, even if it is the same.
    let mac =
      wireGuard == nil && Self.mac(of: topology.local) != present
      ? " address \(Self.mac(of: topology.local))" : ""
    return [
      "link set \(device) alias \(fingerprint)\(mac) mtu \(mtu) up",
      // The bridge has this address too, but exists only once Docker has made it.
      "address replace \(gateway)/32 dev \(device)",
      // Service addresses need a route before they can be translated, and nothing in the range takes the default one.
      "route replace \(topology.range) dev \(device) src \(gateway)",
    ]
      + topology.peers.flatMap { peer in
        [
          "neighbour replace \(peer.subnet.gateway) lladdr \(Self.mac(of: peer)) dev \(device) nud permanent",
          "route replace \(peer.subnet) via \(peer.subnet.gateway) dev \(device) onlink src \(gateway)",
        ].dropFirst(wireGuard == nil ? 0 : 1)
      }
  }

  private static func mac(of host: NetworkPlan.Host) -> String { host.subnet.gateway.macAddress }
}
