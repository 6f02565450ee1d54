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

extension OneOffChange: WireCodable {
  public func encode(into writer: inout WireWriter) {
    switch self {
    case .run(let service, let node):
      writer.record(1) {
        $0.field(1, node)
        $0.field(2, service)
      }
    case .attach(let node, let networks):
      writer.record(2) {
        $0.field(1, node)
        $0.repeated(3, networks)
      }
    case .end(let ids): writer.record(3) { $0.packed(1, ids.map(\.rawValue)) }
    }
  }

  public init(from reader: inout WireReader) throws(WireError) {
    switch try reader.kind(of: "a change of one-off containers") {
    case 1: self = try Self.start(reader.nested(), isRun: true)
    case 2: self = try Self.start(reader.nested(), isRun: false)
    case 3: self = .end(try Intent.tasks(reader.nested()))
    case let other: throw reader.unknownKind(other)
    }
    try reader.end()
  }

  private static func start(_ reader: consuming WireReader, isRun: Bool) throws(WireError) -> OneOffChange {
    var node = ""
    var service: ServiceName?
    var networks: [String] = []
    while let field = try reader.next() {
      switch field {
      case 1: node = try reader.string()
      case 2 where isRun: service = try reader.record()
      case 3 where !isRun: networks.append(try reader.string())
      default: throw reader.unknown(field)
      }
    }
    guard isRun else { return .attach(node: node, networks: networks) }
    return .run(try service.required("the service to run"), node: node)
  }
}
