import Cluster

extension IPAddress {
  /// A locally administered MAC address for the device that has this address.
  var macAddress: String { "02:74:" + bytes.map { String($0, radix: 16) }.joined(separator: ":") }
}
