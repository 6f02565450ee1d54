import CMount
import Cluster
import Glibc

/// A network namespace on the node's bridge, attached as Docker attaches a container. It has no process and no name,
/// and ends with this object.
struct ProbeNamespace {
  private static let device = ClusterNetwork.probeDevice
  private static let bridge = ClusterNetwork.bridgeDevice

  /// Docker makes the bridge for the node's first task.
  static var hasBridge: Bool { if_nametoindex(bridge) != 0 }

  private let subnet: IPPrefix
  private let mtu: Int
  private let bridgeIndex = if_nametoindex(bridge)
  private let host: Descriptor
  private let namespace: Descriptor
  /// Stands for a task: HAProxy forwards the probe's requests to it.
  private let listener: Descriptor

  init(subnet: IPPrefix, mtu: Int) async throws(NetworkError) {
    self.subnet = subnet
    self.mtu = mtu
    host = try Descriptor(tercet_open_network_namespace(), from: "opening the network namespace")
    namespace = try Descriptor(
      tercet_new_network_namespace(host.number), from: "creating a network namespace")
    listener = try Descriptor(tercet_socket_in(namespace.number, host.number, 1), from: "socket")
    guard listener.call(bind, IPAddress(ipv4Bits: 0), port: ClusterNetwork.probeServicePort) == 0,
      listen(listener.number, 16) == 0
    else { throw .lastError(of: "listen") }

    await Self.removeDevice()
    let path = "/proc/\(getpid())/fd/\(namespace.number)"
    let address = subnet.probeAddress
    // The MAC address is fixed, so that the host's neighbour entry stays valid across a restart.
    try await Tool.ip.run([
      "link", "add", Self.device, "mtu", "\(mtu)", "type", "veth", "peer", "name", "eth0", "address",
      address.macAddress, "mtu", "\(mtu)", "netns", path,
    ])
    let commands = """
      address add \(address)/32 dev eth0
      link set eth0 up
      route add default via \(subnet.gateway) dev eth0 onlink

      """
    try await Tool.nsenter.run(["--net=\(path)", try Tool.ip.path(), "-batch", "-"], input: commands)
    try await Self.attach(in: subnet)
  }

  /// Idempotent.
  static func attach(in subnet: IPPrefix) async throws(NetworkError) {
    try await Tool.ip.run(["link", "set", device, "master", bridge, "up"])
    // Before Linux 5.14 a subnet's first address is a broadcast address.
    _ = await Tool.ip.succeeds([
      "route", "delete", "table", "local", "broadcast", "\(subnet.probeAddress)", "dev", bridge,
    ])
  }

  /// The kernel would remove it only after the namespace's last connection has timed out.
  static func removeDevice() async {
    if if_nametoindex(device) != 0 { _ = await Tool.ip.succeeds(["link", "delete", device]) }
  }

  /// False also if the device was deleted or the bridge replaced.
  func fits(_ targets: DataPathTargets) -> Bool {
    subnet == targets.subnet && mtu == targets.mtu && if_nametoindex(Self.bridge) == bridgeIndex
      && if_nametoindex(Self.device) != 0
  }

  /// A non-blocking socket inside.
  func socket(isStream: Bool) throws(NetworkError) -> Descriptor {
    try Descriptor(tercet_socket_in(namespace.number, host.number, isStream ? 1 : 0), from: "socket")
  }

  /// Closes the connections that have arrived at the listener, and returns whether there were any.
  func takeArrivals() -> Bool {
    var count = 0
    while (try? Descriptor(tercet_accept(listener.number), from: "accept")) != nil { count += 1 }
    return count > 0
  }
}
