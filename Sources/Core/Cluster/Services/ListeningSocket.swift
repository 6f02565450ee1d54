/// A TCP socket on which a container's program accepts connections.
public struct ListeningSocket: Hashable, Sendable, CustomStringConvertible {
  public var address: IPAddress
  public var port: Int

  public init(address: IPAddress, port: Int) {
    self.address = address
    self.port = port
  }

  public var description: String { address.isIPv6 ? "[\(address)]:\(port)" : "\(address):\(port)" }
}

extension ContainerObservation {
  private static let reportedListeners = 8
  private static let reportedPorts = 64

  /// The sockets on these ports, if the node can reach none of them; otherwise empty.
  public func unreachableListeners(on ports: [Int]) -> [String] {
    let open = (listeners ?? []).filter { ports.contains($0.port) }
    return open.contains(where: isReachable) ? [] : open.prefix(Self.reportedListeners).map(\.description)
  }

  /// Whether the program is known to accept connections from outside its container.
  public var listensOnPort: Bool { (listeners ?? []).contains(where: isReachable) }

  /// The ports on which the container listens: see `TaskReport.listeningPorts`.
  public var listeningPorts: [Int] {
    let ports = Set((listeners ?? []).filter(isReachable).map(\.port))
    return ports.count <= Self.reportedPorts ? ports.sorted() : []
  }

  private func isReachable(_ socket: ListeningSocket) -> Bool {
    socket.address.bytes.allSatisfy { $0 == 0 } || socket.address.description == address
  }

  /// The sockets that the program has opened instead of one of these ports. Empty if the node can reach
  /// all of the ports.
  public func strayListeners(expecting ports: [Int]) -> [String] {
    guard let listeners else { return [] }
    let right = listeners.filter { ports.contains($0.port) && isReachable($0) }
    guard !ports.allSatisfy(right.map(\.port).contains) else { return [] }
    return listeners.filter { !right.contains($0) }.prefix(Self.reportedListeners).map(\.description)
  }
}

/// The closed ports of some tasks, and the sockets that their programs have opened instead.
public struct PortDiagnosis: Sendable {
  private var closed: Set<Port> = []
  private var listeners: Set<String> = []
  private var expected: [Int]

  public init(of tasks: [(revision: UInt64, report: TaskReport)], in service: ServiceState) {
    expected = service.specification.declaredProtocols.keys
    for (revision, report) in tasks {
      expected += service.balancedPorts(of: revision).map(\.target)
      closed.formUnion(
        service.balancedPorts(of: revision).filter { report.closedPorts.contains($0.published) })
      listeners.formUnion(report.strayListeners)
    }
  }

  /// The diagnosis as text, or nil if there is nothing to report.
  ///
  /// - Parameter place: follows the ports, such as " on a, b".
  public func text(place: String = "") -> String? {
    let ports = closed.sorted { ($0.target, $0.published) < ($1.target, $1.published) }
      .map { "port \($0.target) (published as \($0.published))" }
    var parts = ports.isEmpty ? [] : ["nothing listens on " + ports.joined(separator: " or ") + place]
    if !listeners.isEmpty {
      var text = "the program listens on " + listeners.sorted().joined(separator: ", ")
      if expected.contains(where: { port in listeners.contains { $0.hasSuffix(":\(port)") } }) {
        text += ", but has to listen on 0.0.0.0"
      }
      parts.append(text)
    }
    return parts.isEmpty ? nil : parts.joined(separator: "; ")
  }
}
