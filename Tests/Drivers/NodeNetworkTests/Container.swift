import Cluster
import Testing

/// A network namespace on the node's bridge, as Docker would attach a task.
struct Container {
  let address: IPAddress
  private let gateway: IPAddress

  private var name: String { "task\(address.ipv4Bits & 255)" }

  /// The prefix that runs a command inside.
  var enter: String { "nsenter --net=/run/netns/\(name)" }

  init(_ interface: TaskInterface) async throws {
    address = interface.address
    gateway = interface.subnet.gateway
    let bridge = ClusterNetwork.bridgeDevice
    let length = interface.subnet.prefixLength
    try await shell(
      """
      if ! ip link show \(bridge); then
        ip link add \(bridge) address 02:00:00:00:00:01 type bridge
        ip address add \(gateway)/\(length) dev \(bridge)
        ip link set \(bridge) up
      fi
      ip netns add \(name)
      ip link add \(name) type veth peer name eth0 mtu \(interface.mtu) netns \(name)
      ip link set \(name) master \(bridge) up
      \(enter) ip address add \(address)/\(length) dev eth0
      \(enter) ip link set eth0 up
      \(enter) ip route add default via \(gateway)
      """)
  }

  /// Whether the web server there answers. A dropped connection costs the whole time limit.
  func fetches(from host: IPAddress, port: Int, seconds: Int = 20) async throws -> Bool {
    try await attempt("\(enter) curl --silent --noproxy '*' --max-time \(seconds) http://\(host):\(port)/")
      .output == "page"
  }

  /// The node's answer for a name: its sorted addresses, or else `NXDOMAIN`, `REFUSED` or `none`.
  func lookUp(_ host: String) async throws -> String {
    let output = try await attempt("\(enter) busybox nslookup -type=A \(host). \(gateway)").output
    // The first two lines name the server.
    let lines = output.split(separator: "\n").dropFirst(2)
    let addresses = lines.filter { $0.hasPrefix("Address: ") }.map { $0.dropFirst("Address: ".count) }
    guard addresses.isEmpty else { return addresses.sorted().joined(separator: " ") }
    if output.hasPrefix("Server:"), lines.isEmpty { return "none" }
    return ["NXDOMAIN", "REFUSED"].first { output.contains($0) } ?? output
  }
}
