import Cluster

extension IPAddress {
  /// A locally administered MAC address for the device that has this address, as the kernel writes it.
  var macAddress: String {
    "02:74:" + bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined(separator: ":")
  }
}
