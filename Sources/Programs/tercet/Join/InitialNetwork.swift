import Cluster
import Foundation
import NIOCore

extension NetworkSettings {
  /// The default, and others for machines whose own networks are in the way.
  private static let ranges = [NetworkSettings().range, "10.200.0.0/16", "100.100.0.0/16"]

  /// For a cluster whose first machine has these addresses.
  ///
  /// - Parameter linkMTU: that of the interface with the node's address; nil if it is unknown.
  init(besides addresses: [String], node: String, linkMTU: Int?) {
    self.init()
    let own = addresses.compactMap { IPAddress(ipv4: $0) }
    range =
      Self.ranges.first { text in !own.contains { IPPrefix(ipv4Network: text)?.contains($0) == true } }
      ?? range
    // VXLAN's headers.
    if let linkMTU { mtu = max(576, min(mtu, linkMTU - (node.contains(":") ? 70 : 50))) }
  }

  static func forThisMachine(at address: String) -> NetworkSettings {
    let devices = ((try? System.enumerateDevices()) ?? []).filter { !$0.name.hasPrefix("tercet") }
    let name = devices.first { $0.address?.ipAddress == address }?.name
    let text = name.flatMap { try? String(contentsOfFile: "/sys/class/net/\($0)/mtu", encoding: .utf8) }
    return NetworkSettings(
      besides: devices.compactMap(\.address?.ipAddress), node: address,
      linkMTU: text.flatMap { Int($0.prefix(while: \.isNumber)) })
  }
}
