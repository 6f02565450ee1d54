internal import Cluster
internal import Timing

/// Reads a container's listening TCP sockets from `/proc`, so its image needs no tools.
enum SocketTable {
  static let shortestInterval = Duration.milliseconds(250)
  private static let longestStart = Duration.seconds(15 * 60)
  /// The interval is below the time between two periodic inspections, so that each of them reads.
  private static let longestIntervalOfStart = Duration.seconds(8)
  private static let longestInterval = Duration.seconds(60)
  private static let listeningState = "0A"
  /// Docker's resolver, which the engine opens in the container's network namespace.
  private static let resolver = IPAddress("127.0.0.11")

  /// Whether a container's sockets are read again. Each read walks the machine's whole connection table, so the
  /// interval grows with the container's age. It stays short for the time that a start may take, because outdated sockets
  /// can fail an update.
  static func isReadDue(age: Duration, sinceLastRead: Duration) -> Bool {
    let longest = age < longestStart ? longestIntervalOfStart : longestInterval
    return sinceLastRead >= min(.milliseconds(age.milliseconds / 10), longest)
  }

  /// The listening sockets, sorted by port.
  static func listeners(of process: ContainerProcess) -> [ListeningSocket] {
    // Listening sockets come first in a table. A kernel without IPv6 lacks the second table.
    listeners(in: ["tcp", "tcp6"].map { process.head(of: "net/\($0)") }.joined(separator: "\n"))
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
    return IPAddress(unmapping: bytes)
  }
}

extension IPAddress {
  /// A socket for both families, as Java opens them, has IPv4 addresses in their mapped form.
  init(unmapping bytes: [UInt8]) {
    let isMapped = bytes.starts(with: [UInt8](repeating: 0, count: 10) + [0xFF, 0xFF])
    self.init(bytes: isMapped ? Array(bytes.suffix(4)) : bytes)
  }
}
