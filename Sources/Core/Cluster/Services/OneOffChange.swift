public import WireFormat

/// A change of the one-off containers: those of `tercet run`, and those that `docker run` attaches to a stack
/// network. The log gives each an ID and an address; it is never scheduled, restarted or routed to.
public enum OneOffChange: Hashable, Sendable {
  // MARK: Operators
  /// A container with the service's current template.
  case run(ServiceName, node: String)
  /// A container that a Docker client creates, on these stack networks.
  case attach(node: String, networks: [String])
  // MARK: The leader's controller
  /// Their containers are gone, or were never created.
  case end([TaskID])

  /// Without the command, whose arguments may hold secrets.
  var summary: String {
    switch self {
    case .run(let service, let node): "run a one-off container of \(service) on \(node)"
    case .attach(let node, let networks):
      "attach a container on \(node) to \(networks.joined(separator: ", "))"
    case .end(let ids): "end \(ids.count) one-off containers"
    }
  }
}

extension OneOffChange: WireRecord {
  public static let blank = end([])

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a change of one-off containers") {
      $0.add(1, at: 1, 2, { .run($1, node: $0) }) {
        if case .run(let service, let node) = $0 { (node, service) } else { nil }
      }
      $0.add(2, at: 1, 3, Self.attach) {
        if case .attach(let node, let networks) = $0 { (node, networks) } else { nil }
      }
      $0.add(3, at: 1, Self.end) { if case .end(let tasks) = $0 { tasks } else { nil } }
    }
  }
}
