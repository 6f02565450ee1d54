internal import Cluster
internal import Foundation
internal import NIOHTTP1
internal import StackFile

/// A request that changes the cluster, and its response if the change is accepted.
struct Write: Equatable {
  /// The edit, or nil if there is nothing to submit.
  var edit: Edit?
  /// The intent that is submitted after the edit.
  var followUp: Intent?
  /// The write is made again with this image's digest, if its registry answers.
  var imageToResolve: ImageRequest?
  var status = HTTPResponseStatus.ok
  var reply: JSON?
  /// The warnings for the daemon's log: Docker's client drops some of those in a reply.
  var warnings: [DeployWarning] = []
  /// The warnings about replicas, as in `ServiceTranslation`.
  var replicaWarnings: [DeployWarning] = []

  /// Only the replies about services have a place for warnings.
  mutating func add(_ more: [DeployWarning]) {
    warnings += more
    if !more.isEmpty, case .service? = edit?.change {
      reply?["Warnings"] = .array(warnings.map { .string($0.text) })
    }
  }
}

extension SwarmView {
  func write(_ route: Route, _ request: APIRequest, body: JSON?) throws(APIError) -> Write {
    if request.method == "POST", body == nil { throw APIError(.badRequest, "the body is not valid JSON") }
    let body = body ?? .null
    switch route {
    case .create(.services): return try createService(request, body)
    case .update(.services, let text): return try update(service(text), request, body)
    case .remove(.services, let text):
      let name = try service(text).name
      _ = try overtakesWriter(of: .service(name), in: name.stack)
      return Write(edit: Edit(.removeService(name)))
    case .create(.secrets): return try put(.secret, over: nil, request, body)
    case .create(.configs): return try put(.config, over: nil, request, body)
    case .update(.secrets, let text): return try put(.secret, over: secret(text, .secret), request, body)
    case .update(.configs, let text): return try put(.config, over: secret(text, .config), request, body)
    case .remove(.secrets, let text):
      return Write(edit: Edit(.removeSecret(try secret(text, .secret).id)), status: .noContent)
    case .remove(.configs, let text):
      return Write(edit: Edit(.removeSecret(try secret(text, .config).id)), status: .noContent)
    case .create(.networks): return try createNetwork(body)
    case .remove(.networks, let text): return try removeNetwork(text)
    case .update(.nodes, let text): return try update(node(text), request, body)
    case .remove(.nodes, _): throw .unsupported("use `tercet node remove` or `tercet node forget`")
    default: throw .unsupported("it has no such request")
    }
  }

  /// The request must name the version in this view, because the edit is derived from the view. The log checks it
  /// again.
  func checkVersion(in request: APIRequest, of object: String, current: UInt64?) throws(APIError) {
    guard let version = UInt64(request.query["version"] ?? "") else {
      throw APIError(.badRequest, "invalid version: send `version` as it was read from the \(object)")
    }
    guard version == current else {
      throw APIError(
        .conflict, "\(Edit.outOfSequence): the \(object) has changed since it was read; try again")
    }
  }

  // MARK: Secrets and configs

  private func put(_ kind: SecretID.Kind, over stored: StoredSecret?, _ request: APIRequest, _ body: JSON)
    throws(APIError) -> Write
  {
    let fields = try Schema.secret.read(body)
    let id = SecretID(kind, fields["Name"]?.text ?? "")
    if let problem = id.error { throw APIError(at: "Name", problem) }
    guard stored?.id ?? id == id else { throw APIError(at: "Name", "a \(kind.rawValue) cannot be renamed") }
    var labels = fields["Labels"]?.dictionary ?? [:]
    let stack = labels.removeValue(forKey: Self.stackLabel)
    let definition = try Self.definition(of: id, fields, over: stored)
    let run = deployment(of: stack)
    var version = stored == nil ? nil : state.version(ofSecret: id)
    if try overtakesWriter(of: .secret(id), in: stack) {
      version = state.version(ofSecret: id)
    } else if let stored, run == nil || stored.current != definition.version {
      // Stacks that declare the same secret write it back at each deployment, which is no conflict.
      try checkVersion(in: request, of: kind.rawValue, current: version)
      let shown = self.labels(of: stored)[Self.stackLabel]
      let isDeclared = stack != nil && fields["Data"] != nil
      guard isDeclared || stored.current != definition.version || stack == stored.stack || stack == shown
      else {
        throw APIError(
          at: "Labels", "\(Self.stackLabel) cannot change; a \(kind.rawValue) stays in its stack")
      }
    }
    let edit = Edit(
      .secret(definition, stack: stack, labels: labels.settings), version: version,
      document: run.map { WrittenDocument(deployment: $0).text })
    return stored == nil ? Write(edit: edit, status: .created, reply: ["ID": self.id(id)]) : Write(edit: edit)
  }

  private static func definition(of id: SecretID, _ fields: JSON, over stored: StoredSecret?) throws(APIError)
    -> SecretDefinition
  {
    let driver = fields["Templating"]?["Name"]?.text
    guard driver ?? "golang" == "golang" else {
      throw APIError(at: "Templating.Name", "the only driver is `golang`")
    }
    guard let text = fields["Data"]?.text else {
      guard let stored, let version = stored.current else {
        throw APIError(at: "Data", "the content is empty")
      }
      guard driver == nil || stored.isTemplate else {
        throw APIError(at: "Templating", "it changes only with the content; send `Data` too")
      }
      return SecretDefinition(id, version: version, content: nil)
    }
    guard let bytes = Data(anyBase64: text) else { throw APIError(at: "Data", "expected Base64") }
    let content = SecretContent(Array(bytes))
    if let problem = content.error ?? (driver == nil ? nil : content.templateError) {
      throw APIError(at: "Data", problem)
    }
    return SecretDefinition(id, content: content, isTemplate: driver != nil)
  }

  // MARK: Nodes

  private func update(_ node: Node, _ request: APIRequest, _ body: JSON) throws(APIError) -> Write {
    let version = state.version(ofNode: node.name)
    try checkVersion(in: request, of: "node", current: version)
    let fields = try Schema.node.read(body)
    guard fields["Name"]?.text ?? node.name == node.name else {
      throw APIError(at: "Name", "a node cannot be renamed")
    }
    guard fields["Role"]?.text ?? node.role == node.role else {
      throw APIError(at: "Role", "a node keeps its role; see `tercet manager` and `tercet join`")
    }
    let old = node.labels.dictionary
    let new = fields["Labels"]?.dictionary ?? [:]
    var availability: Node.Availability?
    switch fields["Availability"]?.text ?? node.swarmAvailability {
    // The drain for a shutdown would end with the next boot.
    case "drain" where node.isDrainedForShutdown == true && old == new: availability = .drained
    case node.swarmAvailability: break
    case "drain": availability = .drained
    case "active" where node.description.runsContainers: availability = .active
    case "active": throw APIError(at: "Availability", "node \(node.name) has no Docker engine")
    default: throw APIError(at: "Availability", "a node is `active` or `drain`")
    }
    let labels = LabelChange(
      node: node.name, set: new.filter { old[$0.key] != $0.value }.settings,
      remove: old.keys.filter { new[$0] == nil }.sorted())
    return Write(edit: Edit(.node(labels, availability), version: version))
  }
}

extension Data {
  /// Reads Base64 in the standard alphabet or in that for URLs, with or without padding.
  init?(anyBase64 text: String) {
    var bytes: [UInt8] = text.utf8.map { byte in
      byte == UInt8(ascii: "-") ? UInt8(ascii: "+") : byte == UInt8(ascii: "_") ? UInt8(ascii: "/") : byte
    }
    while bytes.count % 4 != 0 { bytes.append(UInt8(ascii: "=")) }
    self.init(base64Encoded: Data(bytes))
  }
}
