import Cluster

extension IPv4 {
  /// In network order.
  var octets: [UInt8] { [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: rawValue >> $0) } }

  /// A locally administered MAC address for the device that has this address.
  var macAddress: String { "02:74:" + octets.map { String($0, radix: 16) }.joined(separator: ":") }
}
