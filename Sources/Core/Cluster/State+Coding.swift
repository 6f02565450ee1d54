import DequeModule
public import WireFormat

/// The snapshot encoding of the whole state. Field 1 is the format version; a newer one is refused.
extension State: WireCodable {
  private static let formVersion: UInt64 = 1

  public func encode(into writer: inout WireWriter) {
    writer.field(1, Self.formVersion)
    writer.field(2, cluster)
    writer.field(3, appliedIndex)
    writer.repeated(4, nodes.values)
    writer.repeated(5, stacks)
    for (name, service) in services {
      writer.record(6) {
        $0.field(1, name)
        $0.field(2, service)
      }
    }
    writer.repeated(7, tasks.values)
    writer.repeated(120, oneOffs.values)
    writer.repeated(8, databases.values)
    writer.repeated(9, caches.values)
    writer.field(10, purges)
    writer.repeated(11, history.intents)
    writer.repeated(12, history.purges)
    for request in requests.order {
      writer.record(13) {
        $0.field(1, request)
        $0.field(2, requests[request]?.index ?? 0)
        $0.field(3, requests[request]?.outcome ?? .accepted)
      }
    }
    if !managers.isEmpty { writer.field(14, managers) }
    if featureLevel > .first { writer.field(15, featureLevel.rawValue) }
    if recoveries > 0 { writer.field(16, recoveries) }
    writer.field(17, network)
    writer.entries(18, purgers) { $0.present(1, $1) }
    writer.entries(105, ingresses) { $0.present(1, $1) }
    writer.repeated(19, volumeRecords.values)
    writer.entries(34, jobs) { $0.field(1, $1) }
    writer.entries(20, removedDatabases) { $0.present(1, $1) }
    writer.repeated(30, secrets.values)
    writer.entries(130, objectLabels) { $0.present(1, $1) }
    writer.repeated(110, certificates.values)
    writer.entries(40, registryLogins) { $0.present(1, $1) }
    if access != Access() { writer.field(64, access) }
    writer.entries(84, stackRecords) { $0.present(1, $1) }
  }

  public init(from reader: inout WireReader) throws(WireError) {
    guard try reader.next() == 1 else { throw .malformed("a state without its version") }
    let version = try reader.uint()
    guard version == Self.formVersion else { throw .unsupportedVersion(version) }
    guard try reader.next() == 2 else { throw .malformed("a state without its cluster") }
    self.init(cluster: try reader.string())
    while let field = try reader.next() {
      switch field {
      case 3: appliedIndex = try reader.uint()
      case 4:
        let node = try reader.record(Node.self)
        nodes[node.name] = node
      case 5: stacks.append(try reader.string())
      case 6: try readService(reader.nested())
      case 7:
        let task = try reader.record(Task.self)
        tasks[task.id] = task
      case 120:
        let task = try reader.record(Task.self)
        oneOffs[task.id] = task
      case 8:
        let database = try reader.record(Database.self)
        databases[database.specification.name] = database
      case 9:
        let cache = try reader.record(Cache.self)
        caches[cache.name] = cache
      case 10: purges = try reader.record()
      case 11: history.intents.append(try reader.record())
      case 12: history.purges.append(try reader.record())
      case 13: try readRequest(reader.nested())
      case 14: managers = try reader.record()
      case 15: featureLevel = FeatureLevel(rawValue: try reader.uint())
      case 16: recoveries = try reader.uint()
      case 64: access = try reader.record()
      case 84: try reader.entry(into: &stackRecords) { key throws(WireError) in try key.string() }
      case 130: try reader.entry(into: &objectLabels) { key throws(WireError) in try key.string() }
      case 17: network = try reader.record()
      case 18: try reader.entry(into: &purgers) { key throws(WireError) in try key.string() }
      case 105: try reader.entry(into: &ingresses) { key throws(WireError) in try key.string() }
      case 34: try reader.entry(into: &jobs) { key throws(WireError) in try key.record() }
      case 40: try reader.entry(into: &registryLogins) { key throws(WireError) in try key.string() }
      case 19:
        let record = try reader.record(VolumeRecord.self)
        volumeRecords[record.service] = record
      case 20: try reader.entry(into: &removedDatabases) { key throws(WireError) in try key.string() }
      case 110:
        let certificate = try reader.record(CertificateState.self)
        certificates[certificate.name] = certificate
      case 30:
        let secret = try reader.record(StoredSecret.self)
        secrets[secret.id] = secret
      default: throw reader.unknown(field)
      }
    }
  }

  private mutating func readService(_ reader: consuming WireReader) throws(WireError) {
    var name: ServiceName?
    var service: ServiceState?
    while let field = try reader.next() {
      switch field {
      case 1: name = try reader.record()
      case 2: service = try reader.record()
      default: throw reader.unknown(field)
      }
    }
    services[try name.required("a service's name")] = try service.required("a service")
  }

  private mutating func readRequest(_ reader: consuming WireReader) throws(WireError) {
    var request: RequestID?
    var index: UInt64 = 0
    var outcome: Outcome?
    while let field = try reader.next() {
      switch field {
      case 1: request = try reader.record()
      case 2: index = try reader.uint()
      case 3: outcome = try reader.record()
      default: throw reader.unknown(field)
      }
    }
    requests.record(
      try request.required("a request's identity"),
      RequestLedger.Answer(index: index, outcome: try outcome.required("a request's outcome")))
  }
}
