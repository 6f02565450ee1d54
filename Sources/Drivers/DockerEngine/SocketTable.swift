internal import Cluster
internal import Foundation

/// Reads a container's listening TCP sockets from `/proc`, so its image needs no tools.
enum SocketTable {
  /// Each read walks the machine's whole connection table, so it is repeated only for as long as a start may take.
  static let readsForMilliseconds: Int64 = 15 * 60_000
  private static let listeningState = "0A"
  /// Docker's resolver, which the engine opens in the container's network namespace.
  private static let resolver = IPAddress("127.0.0.11")

  /// Sorted by port; nil if the process cannot be seen.
  static func listeners(ofProcess process: Int, container: String) -> [ListeningSocket]? {
    // The process ID may have been reused, or belong to another PID namespace.
    guard head(of: "/proc/\(process)/cgroup").contains(container) else { return nil }
    return listeners(
      in: ["tcp", "tcp6"].map { head(of: "/proc/\(process)/net/\($0)") }.joined(separator: "\n"))
  }

  /// Parses lines such as `0: 0100007F:1F90 00000000:0000 0A …` (Linux, `Documentation/networking/proc_net_tcp.rst`).
  static func listeners(in table: String) -> [ListeningSocket] {
    let sockets = table.split(separator: "\n").compactMap { line -> ListeningSocket? in
      let fields = line.split(separator: " ", maxSplits: 4)
      guard fields.count > 3, fields[3] == listeningState else { return nil }
      let local = fields[1].split(separator: ":")
      guard local.count == 2, let address = address(local[0]), address != resolver,
        let port = Int(local[1], radix: 16)
      else { return nil }
      return ListeningSocket(address: address, port: port)
    }
    return Set(sockets).sorted { ($0.port, $0.address) < ($1.port, $1.address) }
  }

  /// The kernel prints each 32-bit word in the machine's byte order.
  private static func address(_ digits: Substring) -> IPAddress? {
    guard [8, 32].contains(digits.count) else { return nil }
    var bytes: [UInt8] = []
    for start in stride(from: 0, to: digits.count, by: 8) {
      guard let word = UInt32(digits.dropFirst(start).prefix(8), radix: 16) else { return nil }
      bytes += withUnsafeBytes(of: word) { Array($0) }
    }
    // Java binds IPv4 addresses in their mapped form.
    let isMapped = bytes.starts(with: [UInt8](repeating: 0, count: 10) + [0xFF, 0xFF])
    return IPAddress(bytes: isMapped ? Array(bytes.suffix(4)) : bytes)
  }

  /// Listening sockets come first in a table. Empty if the process has ended, or the kernel has no IPv6.
  private static func head(of path: String) -> String {
    guard let file = FileHandle(forReadingAtPath: path) else { return "" }
    defer { try? file.close() }
    return String(decoding: (try? file.read(upToCount: 64 << 10)) ?? Data(), as: UTF8.self)
  }
}
