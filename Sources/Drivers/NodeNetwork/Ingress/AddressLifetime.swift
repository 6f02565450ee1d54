// See `RawSocketAddress`.
import CMount
import Cluster
import Glibc
import Timing

/// The lifetime of an ingress address in the kernel, which removes the address when nobody extends it.
enum AddressLifetime {
  /// The time between two extensions.
  static let intervalMilliseconds = 400

  private static func seconds(_ tolerance: Tolerance) -> UInt32 {
    UInt32(tolerance.addressLifetime.milliseconds / 1_000)
  }

  /// The options of `ip address replace`, which `extend` repeats. A deprecated IPv6 address is not chosen as a source.
  static func options(for binding: IngressRecord.Binding, tolerance: Tolerance) -> String {
    let valid = seconds(tolerance)
    if binding.address.isIPv6 { return "nodad noprefixroute valid_lft \(valid) preferred_lft 0" }
    let scope = binding.device == HostInterfaces.loopback ? "scope host " : ""
    return "\(scope)valid_lft \(valid) preferred_lft \(valid)"
  }

  /// An extension also adds a missing address. It speaks rtnetlink(7), because starting `ip` can take too
  /// long on a busy machine.
  static func extend(_ binding: IngressRecord.Binding, tolerance: Tolerance) throws(NetworkError) {
    let socket = try Descriptor.socket(AF_NETLINK)
    let request = request(for: binding, seconds: seconds(tolerance))
    var answer = [Int32](repeating: 0, count: 5)
    // The kernel has answered when `send` returns. The error number follows the header.
    guard send(socket.number, request, request.count, 0) >= 0,
      recv(socket.number, &answer, 20, Int32(MSG_DONTWAIT)) == 20
    else { throw .lastError(of: "netlink") }
    withExtendedLifetime(socket) {}
    guard answer[4] != 0 else { return }
    throw .stepFailed("extending \(binding.target)", reason: String(cString: strerror(-answer[4])))
  }

  private static func request(for binding: IngressRecord.Binding, seconds: UInt32) -> [UInt8] {
    func native(_ numbers: UInt32...) -> [UInt8] { numbers.withUnsafeBytes { Array($0) } }
    func short(_ numbers: UInt16...) -> [UInt8] { numbers.withUnsafeBytes { Array($0) } }
    func attribute(_ kind: UInt16, _ value: [UInt8]) -> [UInt8] {
      short(UInt16(value.count + 4), kind) + value
    }
    let address = binding.address.address
    let scope: UInt8 = binding.device == HostInterfaces.loopback && !address.isIPv6 ? 254 : 0
    // `ifaddrmsg`, IFA_LOCAL, IFA_CACHEINFO, and IFA_FLAGS with IFA_F_NODAD and IFA_F_NOPREFIXROUTE.
    var body = [UInt8(address.isIPv6 ? AF_INET6 : AF_INET), UInt8(address.bitWidth), 0, scope]
    body += native(if_nametoindex(binding.device))
    body += attribute(2, address.bytes)
    body += attribute(6, native(address.isIPv6 ? 0 : seconds, seconds, 0, 0))
    if address.isIPv6 { body += attribute(8, native(0x202)) }
    // RTM_NEWADDR with NLM_F_REQUEST, NLM_F_ACK, NLM_F_REPLACE and NLM_F_CREATE.
    return native(UInt32(body.count + 16)) + short(20, 0x505) + native(0, 0) + body
  }
}
