internal import Cluster
internal import Foundation
internal import NIOHTTP1
internal import StackFile

/// A request that changes the cluster, and its response if the change is accepted.
struct Write: Equatable {
  /// Nil if there is nothing to submit.
  var edit: Edit?
  var status = HTTPResponseStatus.ok
  var reply: JSON?
  /// For the daemon's log: Docker's client drops some of those in a reply.
  var warnings: [String] = []
}

extension SwarmView {
  func write(_ route: Route, _ request: APIRequest, body: JSON?) throws(APIError) -> Write {
    if request.method == "POST", body == nil { throw APIError(.badRequest, "the body is not valid JSON") }
    switch route {
    case .create(.services): return try createService(request, body)
    case .update(.services, let text): return try update(service(text), request, body)
    case .remove(.services, let text): return Write(edit: Edit(.removeService(try service(text).name)))
    case .create(.secrets): return try put(.secret, over: nil, request, body)
    case .create(.configs): return try put(.config, over: nil, request, body)
    case .update(.secrets, let text): return try put(.secret, over: secret(text, .secret), request, body)
    case .update(.configs, let text): return try put(.config, over: secret(text, .config), request, body)
    case .remove(.secrets, let text):
      return Write(edit: Edit(.removeSecret(try secret(text, .secret).id)), status: .noContent)
    case .remove(.configs, let text):
      return Write(edit: Edit(.removeSecret(try secret(text, .config).id)), status: .noContent)
    case .create(.networks): return try createNetwork(body)
    case .remove(.networks, let text):
      return Write(edit: Edit(.removeNetwork(network(text) ?? text)), status: .noContent)
    case .update(.nodes, let text): return try update(node(text), request, body)
    case .remove(.nodes, _): throw .unsupported("use `tercet node remove` or `tercet forget`")
    default: throw .unsupported("it has no such request")
    }
  }

  /// The version that the request names. It must be the one in this view, because the edit is derived from the
  /// view. The log checks it again.
  func version(in request: APIRequest, of object: String, current: UInt64?) throws(APIError) -> UInt64 {
    guard let version = UInt64(request.query["version"] ?? "") else {
      throw APIError(.badRequest, "invalid version: send `version` as it was read from the \(object)")
    }
    guard version == current else {
      throw APIError(
        .conflict, "\(Edit.outOfSequence): the \(object) has changed since it was read; try again")
    }
    return version
  }

  private static func settings(_ labels: [String: String]) -> [Setting] {
    labels.map { Setting($0.key, $0.value) }.sorted()
  }

  // MARK: Secrets and configs

  private func put(_ kind: SecretID.Kind, over stored: StoredSecret?, _ request: APIRequest, _ body: JSON?)
    throws(APIError) -> Write
  {
    let fields = try Fields(body, known: "Name Labels Data")
    let id = SecretID(kind, try fields.text("Name") ?? "")
    if let problem = id.error { throw fields.error("Name", problem) }
    var labels = try fields.dictionary("Labels")
    let stack = labels.removeValue(forKey: Self.stackLabel)
    var definition = SecretDefinition(id, version: stored?.current ?? "", content: nil)
    if let text = try fields.text("Data") {
      guard let bytes = Data(anyBase64: text) else { throw fields.error("Data", "expected Base64") }
      let content = SecretContent(Array(bytes))
      if let problem = content.error { throw fields.error("Data", problem) }
      definition = SecretDefinition(id, content: content)
    } else if stored == nil {
      throw fields.error("Data", "the content is empty")
    }
    let change = Edit.Change.secret(definition, stack: stack, labels: Self.settings(labels))
    guard let stored else { return Write(edit: Edit(change), status: .created, reply: ["ID": self.id(id)]) }
    guard stored.id == id else { throw fields.error("Name", "a \(kind.rawValue) cannot be renamed") }
    let read = try version(in: request, of: kind.rawValue, current: state.version(ofSecret: id))
    return Write(edit: Edit(change, version: read))
  }

  // MARK: Networks

  private func createNetwork(_ body: JSON?) throws(APIError) -> Write {
    let fields = try Fields(
      body,
      known: "Name CheckDuplicate Driver Scope Attachable Labels Internal IPAM Options EnableIPv4 EnableIPv6")
    let name = try fields.text("Name") ?? ""
    let labels = try fields.dictionary("Labels")
    guard (try fields.text("Driver") ?? "overlay") == "overlay" else {
      throw fields.error("Driver", "a network of the cluster has the driver `overlay`")
    }
    let isOfStack = labels[Self.stackLabel] != nil
    guard isOfStack || state.labels(ofNetwork: name) == nil else {
      throw APIError(.conflict, "network with name \(name) already exists")
    }
    var ignored: [String] = []
    if fields.given("Internal") != nil { ignored.append("Internal: containers always reach the outside") }
    if fields.given("EnableIPv6") != nil || fields["EnableIPv4"] == .bool(false) {
      ignored.append("EnableIPv6, EnableIPv4: containers have IPv4 addresses")
    }
    let addresses = try fields.object("IPAM", known: "Driver Config Options")
    let driver = try addresses.text("Driver") ?? "default"
    if driver != "default" || addresses.given("Config") != nil || addresses.given("Options") != nil {
      ignored.append("IPAM: addresses come from the cluster network's range")
    }
    for option in try fields.dictionary("Options").keys.sorted() {
      guard option != "encrypted" || state.network?.encryption != .on else { continue }
      ignored.append(
        "Options.\(option.prefix(100)): all networks share the cluster network; "
          + "`tercet network encrypt` encrypts it")
    }
    // A stack's network gets warnings, as from `tercet deploy`.
    if !isOfStack, let first = ignored.first {
      throw APIError(.badRequest, "Tercet does not support \(first)")
    }
    let warnings = ignored.map { "network \(name.prefix(127)): no effect of \($0)" }
    return Write(
      edit: Edit(.network(name, labels: Self.settings(labels))), status: .created,
      reply: ["Id": id(.networks, name), "Warning": warnings.joined(separator: "\n")], warnings: warnings)
  }

  // MARK: Nodes

  private func update(_ node: Node, _ request: APIRequest, _ body: JSON?) throws(APIError) -> Write {
    let read = try version(in: request, of: "node", current: state.version(ofNode: node.name))
    let fields = try Fields(body, known: "Name Labels Role Availability")
    guard (try fields.text("Name") ?? node.name) == node.name else {
      throw fields.error("Name", "a node cannot be renamed")
    }
    guard (try fields.text("Role") ?? node.role) == node.role else {
      throw fields.error("Role", "a node keeps its role; see `tercet manager` and `tercet join`")
    }
    var availability: Node.Availability?
    switch try fields.text("Availability") ?? node.swarmAvailability {
    case node.swarmAvailability: break
    case "drain": availability = .drained
    case "active" where node.description.runsContainers: availability = .active
    case "active": throw fields.error("Availability", "node \(node.name) has no Docker engine")
    default: throw fields.error("Availability", "a node is `active` or `drain`")
    }
    let (old, new) = (node.labels.dictionary, try fields.dictionary("Labels"))
    let labels = LabelChange(
      node: node.name, set: Self.settings(new.filter { old[$0.key] != $0.value }),
      remove: old.keys.filter { new[$0] == nil }.sorted())
    return Write(edit: Edit(.node(labels, availability), version: read))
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
