internal import Cluster
internal import Timing

/// Reads a container's listening TCP sockets from the kernel, so its image needs no tools.
enum SocketTable {
  static let shortestInterval = Duration.milliseconds(250)
  private static let longestStart = Duration.seconds(15 * 60)
  /// The interval is below the time between two periodic inspections, so that each of them reads.
  private static let longestIntervalOfStart = Duration.seconds(8)
  private static let longestInterval = Duration.seconds(60)
  /// Docker's resolver, which the engine opens in the container's network namespace.
  private static let resolver = IPAddress("127.0.0.11")

  /// Whether a container's sockets are read again. The interval grows with the container's age. It stays short for
  /// the time that a start may take, because outdated sockets can fail an update.
  static func isReadDue(age: Duration, sinceLastRead: Duration) -> Bool {
    let longest = age < longestStart ? longestIntervalOfStart : longestInterval
    return sinceLastRead >= min(.milliseconds(age.milliseconds / 10), longest)
  }

  /// The listening sockets; nil if they cannot be seen.
  static func listeners(of process: ContainerProcess) -> [ListeningSocket]? {
    SocketDiagnostics(of: process)?.sockets(in: [.listening]).map(listeners(among:))
  }

  /// The listening sockets of the container's own programs, each once and sorted by port.
  static func listeners(among sockets: [TCPSocket]) -> [ListeningSocket] {
    let own = sockets.filter { $0.localAddress != resolver }.map {
      ListeningSocket(address: $0.localAddress, port: $0.localPort)
    }
    return Set(own).sorted { ($0.port, $0.address) < ($1.port, $1.address) }
  }
}
