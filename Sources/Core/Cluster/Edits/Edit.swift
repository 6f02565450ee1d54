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
  /// The request as its client is to read it back. The state keeps it in the `ObjectRecord`.
  public var document: String?
  /// The change restores a service's previous version, under its rollback policy.
  public var isRollback = false
  /// The network that the edit creates is internal, whatever its services declare.
  public var isInternal = false
  /// The run of `docker stack deploy` that writes this service and may write others, by the applied index at its start.
  public var deployment: UInt64?

  public init(_ change: Change, version: UInt64? = nil, document: String? = nil) {
    self.change = change
    self.version = version
    self.document = document
  }

  /// Swarm's words, on which its clients retry.
  public static let outOfSequence = "update out of sequence"

  var summary: String {
    let verb = isRollback ? "roll back" : version == nil ? "create" : "update"
    switch change {
    case .service(let service, let stack, _, let restarts):
      var details = service.template.image
      if case .replicated(let count) = service.mode, service.job == nil { details += " ×\(count)" }
      return "\(verb) \(stack)/\(service.name) (\(details)\(restarts ? ", forced" : ""))"
    case .rollBack(let name): return "roll back \(name)"
    case .removeService(let name): return "remove \(name)"
    case .secret(let secret, _, _): return "\(verb) \(secret.id)"
    case .removeSecret(let id): return "remove \(id)"
    case .network(let name, _): return "create \(isInternal ? "internal " : "")network \(name)"
    case .removeNetwork(let name): return "remove network \(name)"
    case .node(let labels, let availability):
      let action = availability.map { "\($0 == .drained ? "drain" : "activate") \(labels.node)" }
      let hasLabels = !labels.set.isEmpty || !labels.remove.isEmpty
      let parts = [action, hasLabels ? labels.summary : nil].compactMap { $0 }
      return parts.isEmpty ? "update node \(labels.node)" : parts.joined(separator: "; ")
    }
  }

  var object: ObjectName {
    switch change {
    case .service(let service, let stack, _, _): .service(ServiceName(stack: stack, service: service.name))
    case .rollBack(let name), .removeService(let name): .service(name)
    case .secret(let secret, _, _): .secret(secret.id)
    case .removeSecret(let id): .secret(id)
    case .network(let name, _), .removeNetwork(let name): .network(name)
    case .node(let labels, _): .node(labels.node)
    }
  }

  package var hasRoutes: Bool {
    if case .service(let service, _, _, _) = change { !service.routes.isEmpty } else { false }
  }

  var hasReplicaOrigin: Bool {
    if case .service(let service, _, _, _) = change { service.replicaOrigin != nil } else { false }
  }

  /// The stack whose service the edit deploys.
  var deployedStack: String? {
    if case .service(_, let stack, _, _) = change { stack } else { nil }
  }
}

/// The labels of a network, secret or config. Only Docker's clients read them.
struct ObjectLabels: Hashable, Sendable {
  var labels: [Setting]
  /// Whether the network is internal: see `Edit.isInternal`.
  var isInternal = false
}

// MARK: Encoding

extension Edit: WireRecord {
  public static let blank = Self(.removeNetwork(""))

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(2, &version)
    coder.field(28, &document)
    coder.field(29, &isRollback)
    coder.field(30, &isInternal)
    coder.field(80, &deployment)
    change.describe(to: &coder)
  }
}

extension Edit.Change: WireRecord {
  public static let blank = removeNetwork("")

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "an edit", tag: .signed(field: 1)) {
      $0.add(1, at: 3, 4, 5, 6, { .service($0, stack: $1 ?? "", login: $2, restarts: $3) }) {
        if case .service(let service, let stack, let login, let restarts) = $0 {
          (service, Optional(stack), login, restarts)
        } else {
          nil
        }
      }
      $0.add(2, at: 7, Self.rollBack) { if case .rollBack(let name) = $0 { name } else { nil } }
      $0.add(3, at: 7, Self.removeService) { if case .removeService(let name) = $0 { name } else { nil } }
      $0.add(4, at: 8, 4, 9, Self.secret) {
        if case .secret(let secret, let stack, let labels) = $0 { (secret, stack, labels) } else { nil }
      }
      $0.add(5, at: 10, Self.removeSecret) { if case .removeSecret(let id) = $0 { id } else { nil } }
      $0.add(6, at: 11, 9, Self.network) {
        if case .network(let name, let labels) = $0 { (name, labels) } else { nil }
      }
      $0.add(7, at: 11, Self.removeNetwork) { if case .removeNetwork(let name) = $0 { name } else { nil } }
      $0.add(8, at: 12, 13, Self.node) {
        if case .node(let labels, let availability) = $0 { (labels, availability) } else { nil }
      }
    }
  }
}

extension ObjectLabels: WireRecord {
  static let blank = Self(labels: [])

  mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &labels)
    coder.field(2, &isInternal)
  }
}
