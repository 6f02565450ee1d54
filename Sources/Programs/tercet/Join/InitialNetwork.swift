import Cluster
import Foundation
import NIOCore

extension NetworkSettings {
  /// The default, and others for machines whose own networks are in the way.
  private static let ranges = [NetworkSettings().range, "10.200.0.0/16", "100.100.0.0/16"]

  /// For a cluster whose first machine uses these addresses and networks.
  ///
  /// - Parameter linkMTU: that of the interface with the node's address; nil if it is unknown.
  init(besides addresses: [String], node: String, linkMTU: Int?) {
    self.init()
    let own = addresses.compactMap { IPPrefix($0) }
    range =
      Self.ranges.first { text in !own.contains { IPPrefix(ipv4Network: text)?.overlaps($0) == true } }
      ?? range
    // VXLAN's headers.
    if let linkMTU { mtu = max(576, min(mtu, linkMTU - (node.contains(":") ? 70 : 50))) }
  }

  /// The destinations in /proc/net/route. A provider's private network may be only a route beside a /32 address.
  static func networks(inRoutes text: String) -> [String] {
    text.split(separator: "\n").compactMap { line -> String? in
      let fields = line.split(separator: "\t")
      guard fields.count > 7, !fields[0].hasPrefix("tercet"), let destination = UInt32(fields[1], radix: 16),
        let length = UInt32(fields[7], radix: 16)?.nonzeroBitCount, length > 1
      else { return nil }
      let octets: [String] = withUnsafeBytes(of: destination) { bytes in bytes.map { String($0) } }
      return "\(octets.joined(separator: "."))/\(length)"
    }
  }

  static func forThisMachine(at address: String) -> NetworkSettings {
    let devices = ((try? System.enumerateDevices()) ?? []).filter { !$0.name.hasPrefix("tercet") }
    let name = devices.first { $0.address?.ipAddress == address }?.name
    let text = name.flatMap { try? String(contentsOfFile: "/sys/class/net/\($0)/mtu", encoding: .utf8) }
    let routes = try? String(contentsOfFile: "/proc/net/route", encoding: .utf8)
    return NetworkSettings(
      besides: devices.compactMap(\.address?.ipAddress) + networks(inRoutes: routes ?? ""), node: address,
      linkMTU: text.flatMap { Int($0.prefix(while: \.isNumber)) })
  }
}
