public import WireFormat

/// A change of one object, as Docker's clients make them. It is merged into the state when its entry is
/// applied, so concurrent edits of one stack all take effect, and the stack's other parts stay as they are.
public struct Edit: Hashable, Sendable {
  public enum Change: Hashable, Sendable {
    /// With `restarts`, the tasks are replaced even if their template is the same, and a job runs again.
    case service(Service, stack: String, login: RegistryLogin?, restarts: Bool)
    case rollBack(ServiceName)
    case removeService(ServiceName)
    case secret(SecretDefinition, stack: String?, labels: [Setting])
    case removeSecret(SecretID)
    case network(String, labels: [Setting])
    case removeNetwork(String)
    /// A nil availability is left as it is.
    case node(LabelChange, Node.Availability?)
  }

  public var change: Change
  /// The version of the object that the author has read; nil to create or remove one.
  public var version: UInt64?

  public init(_ change: Change, version: UInt64? = nil) {
    self.change = change
    self.version = version
  }

  /// Swarm's words, on which its clients retry.
  public static let outOfSequence = "update out of sequence"

  var summary: String {
    let verb = version == nil ? "create" : "update"
    switch change {
    case .service(let service, let stack, _, let restarts):
      var details = service.template.image
      if case .replicated(let count) = service.mode, service.job == nil { details += " ×\(count)" }
      return "\(verb) \(stack)/\(service.name) (\(details)\(restarts ? ", forced" : ""))"
    case .rollBack(let name): return "roll back \(name)"
    case .removeService(let name): return "remove \(name)"
    case .secret(let secret, _, _): return "\(verb) \(secret.id)"
    case .removeSecret(let id): return "remove \(id)"
    case .network(let name, _): return "create network \(name)"
    case .removeNetwork(let name): return "remove network \(name)"
    case .node(let labels, let availability):
      let action = availability.map { "\($0 == .drained ? "drain" : "activate") \(labels.node)" }
      let hasLabels = !labels.set.isEmpty || !labels.remove.isEmpty
      let parts = [action, hasLabels ? labels.summary : nil].compactMap { $0 }
      return parts.isEmpty ? "update node \(labels.node)" : parts.joined(separator: "; ")
    }
  }

  /// The stack whose service it deploys.
  var deployedStack: String? {
    if case .service(_, let stack, _, _) = change { stack } else { nil }
  }

  var changesSecret: Bool {
    if case .secret = change { true } else { false }
  }
}

/// The labels of a network, secret or config. Only Docker's clients read them.
struct ObjectLabels: Hashable, Sendable {
  var labels: [Setting]
}

// MARK: Encoding

extension Edit: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.optional(2, version)
    switch change {
    case .service(let service, let stack, let login, let restarts):
      writer.field(1, 1 as Int)
      writer.field(3, service)
      writer.present(4, stack)
      writer.field(5, login)
      writer.field(6, restarts)
    case .rollBack(let name):
      writer.field(1, 2 as Int)
      writer.field(7, name)
    case .removeService(let name):
      writer.field(1, 3 as Int)
      writer.field(7, name)
    case .secret(let secret, let stack, let labels):
      writer.field(1, 4 as Int)
      writer.field(8, secret)
      writer.optional(4, stack)
      writer.repeated(9, labels)
    case .removeSecret(let id):
      writer.field(1, 5 as Int)
      writer.field(10, id)
    case .network(let name, let labels):
      writer.field(1, 6 as Int)
      writer.field(11, name)
      writer.repeated(9, labels)
    case .removeNetwork(let name):
      writer.field(1, 7 as Int)
      writer.field(11, name)
    case .node(let labels, let availability):
      writer.field(1, 8 as Int)
      writer.field(12, labels)
      if let availability { writer.present(13, availability.rawValue) }
    }
  }

  public init(from reader: inout WireReader) throws(WireError) {
    var (kind, restarts, network) = (0, false, "")
    var version: UInt64?
    var service: Service?
    var stack: String?
    var login: RegistryLogin?
    var name: ServiceName?
    var secret: SecretDefinition?
    var labels: [Setting] = []
    var id: SecretID?
    var node: LabelChange?
    var availability: Node.Availability?
    while let field = try reader.next() {
      switch field {
      case 1: kind = try reader.int()
      case 2: version = try reader.uint()
      case 3: service = try reader.record()
      case 4: stack = try reader.string()
      case 5: login = try reader.record()
      case 6: restarts = try reader.bool()
      case 7: name = try reader.record()
      case 8: secret = try reader.record()
      case 9: labels.append(try reader.record())
      case 10: id = try reader.record()
      case 11: network = try reader.string()
      case 12: node = try reader.record()
      case 13: availability = try reader.enumeration(Node.Availability.self)
      default: throw reader.unknown(field)
      }
    }
    let change: Change
    switch kind {
    case 1:
      change = .service(
        try service.required("an edit's service"), stack: stack ?? "", login: login, restarts: restarts)
    case 2: change = .rollBack(try name.required("the service to roll back"))
    case 3: change = .removeService(try name.required("the service to remove"))
    case 4: change = .secret(try secret.required("an edit's secret"), stack: stack, labels: labels)
    case 5: change = .removeSecret(try id.required("the secret to remove"))
    case 6: change = .network(network, labels: labels)
    case 7: change = .removeNetwork(network)
    case 8: change = .node(try node.required("an edit's node"), availability)
    default: throw .malformed("an edit of an unknown kind")
    }
    self.init(change, version: version)
  }
}

extension ObjectLabels: WireCodable {
  func encode(into writer: inout WireWriter) { writer.repeated(1, labels) }

  init(from reader: inout WireReader) throws(WireError) {
    self.init(labels: [])
    while let field = try reader.next() {
      guard field == 1 else { throw reader.unknown(field) }
      labels.append(try reader.record())
    }
  }
}
