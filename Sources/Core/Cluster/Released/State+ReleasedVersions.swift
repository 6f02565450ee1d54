import WireFormat

extension State {
  /// Below `FeatureLevel.recordsObjects` a version is a hash of the content, cut to the 53 bits that every JSON reader
  /// holds exactly.
  func releasedVersion(of object: ObjectName) -> UInt64 {
    var writer = WireWriter()
    if case .service(let name) = object, let service = services[name] {
      // The revision stands for the template, which is secret.
      var visible = service.specification
      visible.template = TaskTemplate(image: String(service.revision))
      visible.encode(into: &writer)
    } else if case .secret(let id) = object, let secret = secrets[id] {
      writer.field(1, secret.updatedMilliseconds)
      writer.repeated(2, labels(ofSecret: id))
    } else if case .node(let name) = object, let node = nodes[name] {
      writer.field(1, node.availability)
      writer.repeated(2, node.labels)
    }
    return fnv1a(writer.bytes) >> 11
  }
}
