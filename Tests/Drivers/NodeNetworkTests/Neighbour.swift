import Cluster
import Testing

/// The machine at the other end of `Machine`'s link, which has the address of node b.
enum Neighbour {
  static let address = IPAddress(ipv4Bits: 0x0A00_0002)
  /// The prefix that runs a command there.
  static let enter = "nsenter --net=/run/netns/neighbour"

  static func start() async throws {
    try await shell(
      """
      ip netns add neighbour
      ip link set far netns neighbour
      \(enter) ip address add \(address)/24 dev far
      \(enter) ip link set far up
      """)
  }
}
