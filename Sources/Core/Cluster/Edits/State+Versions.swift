import WireFormat

// An object's version is a hash of what an edit can overwrite. So it needs no state, every kind of intent
// changes it, and the progress of tasks does not. Clients can read it, so it covers nothing secret.

extension State {
  /// The revision stands for the template.
  public func version(ofService name: ServiceName) -> UInt64? {
    guard let service = services[name] else { return nil }
    var visible = service.specification
    visible.template = TaskTemplate(image: String(service.revision))
    return Self.version(of: visible.encoded())
  }

  public func version(ofSecret id: SecretID) -> UInt64? {
    guard let secret = secrets[id], secret.current != nil else { return nil }
    var writer = WireWriter()
    writer.field(1, secret.updatedMilliseconds)
    writer.repeated(2, labels(ofSecret: id))
    return Self.version(of: writer.bytes)
  }

  public func version(ofNode name: String) -> UInt64? {
    guard let node = nodes[name] else { return nil }
    var writer = WireWriter()
    writer.field(1, node.availability)
    writer.repeated(2, node.labels)
    return Self.version(of: writer.bytes)
  }

  /// Cut to the 53 bits that every JSON reader holds exactly.
  private static func version(of bytes: [UInt8]) -> UInt64 { fnv1a(bytes) >> 11 }
}
