/// A TCP socket on which a container's program accepts connections.
public struct ListeningSocket: Hashable, Sendable, CustomStringConvertible {
  public var address: IPAddress
  public var port: Int

  public init(address: IPAddress, port: Int) { (self.address, self.port) = (address, port) }

  public var description: String { address.isIPv6 ? "[\(address)]:\(port)" : "\(address):\(port)" }
}

extension ContainerObservation {
  /// The sockets that the program has opened instead of one of these ports; at most eight. Empty if the node can reach
  /// all of the ports.
  public func strayListeners(expecting ports: [Int]) -> [String] {
    guard let listeners else { return [] }
    let right = listeners.filter {
      ports.contains($0.port)
        && ($0.address.bytes.allSatisfy { $0 == 0 } || $0.address.description == address)
    }
    guard !ports.allSatisfy(right.map(\.port).contains) else { return [] }
    return listeners.filter { !right.contains($0) }.prefix(8).map(\.description)
  }
}

/// The closed ports of some tasks, and the sockets that their programs have opened instead.
public struct PortDiagnosis: Sendable {
  private var closed: Set<Port> = []
  private var listeners: Set<String> = []

  public init(of tasks: [(revision: UInt64, report: TaskReport)], in service: ServiceState) {
    for (revision, report) in tasks {
      closed.formUnion(
        service.balancedPorts(of: revision).filter { report.closedPorts.contains($0.published) })
      listeners.formUnion(report.strayListeners)
    }
  }

  /// Nil if there is nothing to report.
  ///
  /// - Parameter place: follows the ports, such as " on a, b".
  public func text(place: String = "") -> String? {
    let ports = closed.sorted { ($0.target, $0.published) < ($1.target, $1.published) }
      .map { "port \($0.target) (published as \($0.published))" }
    var parts = ports.isEmpty ? [] : ["nothing listens on " + ports.joined(separator: " or ") + place]
    if !listeners.isEmpty {
      var text = "the program listens on " + listeners.sorted().joined(separator: ", ")
      if closed.contains(where: { port in listeners.contains { $0.hasSuffix(":\(port.target)") } }) {
        text += ", but has to listen on 0.0.0.0"
      }
      parts.append(text)
    }
    return parts.isEmpty ? nil : parts.joined(separator: "; ")
  }
}
