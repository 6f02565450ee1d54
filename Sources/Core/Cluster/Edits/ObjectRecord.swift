public import WireFormat

/// An object that Docker's clients read and write.
public enum ObjectName: Hashable, Sendable {
  case service(ServiceName)
  case secret(SecretID)
  case network(String)
  case node(String)

  /// Such as `service shop/web`.
  var key: String {
    switch self {
    case .service(let name): "service \(name)"
    case .secret(let id): id.description
    case .network(let name): "network \(name)"
    case .node(let name): "node \(name)"
    }
  }
}

/// The version of an object, and the text in which a client wrote it. No decision reads the text.
public struct ObjectRecord: Hashable, Sendable {
  public struct Document: Hashable, Sendable {
    /// See `Edit.document`. It may hold passwords.
    public var text: String
    /// The service that the text stood for, if something else has changed it since.
    @Indirect public var service: Service?
  }

  /// The index of the entry that last wrote or changed the object.
  public var version: UInt64 = 0
  /// Milliseconds since 1970; 0 for an object from before `FeatureLevel.recordsObjects`.
  public var createdMilliseconds: Int64 = 0
  public var updatedMilliseconds: Int64 = 0
  public var document: Document?
  /// A service before its last change. Nil after an automatic rollback, as in Swarm.
  @Indirect public var previous: Service?
  public var previousDocument: Document?
  /// `docker stack deploy` has changed the service's secrets and is about to write the service. As in Swarm, that is
  /// one change, so `previous` stays.
  var awaitsWrite = false
}

extension ObjectRecord: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &version)
    coder.field(2, &createdMilliseconds)
    coder.field(3, &updatedMilliseconds)
    coder.field(4, &document)
    coder.field(5, &previous)
    coder.field(6, &previousDocument)
    coder.field(7, &awaitsWrite)
  }
}

extension ObjectRecord.Document: WireRecord {
  public static let blank = Self(text: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &text)
    coder.field(2, &service)
  }
}
