internal import Cluster
internal import Foundation
internal import Manager
internal import NIOHTTP1
internal import Timing

extension SwarmView {
  func createNetwork(_ body: JSON) throws(APIError) -> Write {
    var warnings: [DeployWarning] = []
    var network = try Schema.network.read(body, warnings: &warnings)
    let name = network["Name"]?.text ?? ""
    let labels = network["Labels"]?.dictionary ?? [:]
    guard network["Driver"]?.text == "overlay" else {
      throw APIError(at: "Driver", "a network of the cluster has the driver `overlay`")
    }
    guard ["swarm", "global"].contains(network["Scope"]?.text ?? "swarm") else {
      throw APIError(at: "Scope", "an overlay has the scope `swarm`")
    }
    // Two runs of `docker stack deploy` may both have found it missing.
    let isOfStack = labels[Self.stackLabel] != nil
    guard isOfStack || state.labels(ofNetwork: name) == nil, !isIngress(name) else {
      throw APIError(.conflict, "network with name \(name) already exists")
    }
    let options = network["Options"]?.dictionary ?? [:]
    // Without the cluster network, no traffic of a stack's network leaves its node.
    if options["encrypted"] != nil, state.network?.encryption != .on, !isOfStack || state.network != nil {
      throw APIError(at: "Options.encrypted", "the cluster network is not; run `tercet network encrypt`")
    }
    if Array(options.keys) == ["encrypted"] { warnings.removeAll { $0.text.hasPrefix("Options") } }
    let isInternal = network["Internal"] == .bool(true)
    if isInternal, !state.hasActiveNetwork {
      throw APIError(at: "Internal", "containers would reach the outside; run `tercet network enable`")
    }
    for key in ["Name", "Labels", "Scope", "CheckDuplicate"] { network[key] = nil }
    warnings = warnings.map { DeployWarning($0.kind, "network \(name.prefix(127)): \($0.text)") }
    let document = WrittenDocument(specification: network).text
    var edit = Edit(.network(name, labels: labels.settings), document: document)
    // The services of a stack declare it, so that a later `tercet deploy` of the stack decides.
    edit.isInternal = isInternal && !isOfStack
    return Write(
      edit: edit, status: .created,
      reply: ["Id": id(.networks, name), "Warning": warnings.map(\.text).joined(separator: "\n")],
      warnings: warnings)
  }

  func removeNetwork(_ text: String) throws(APIError) -> Write {
    guard let name = network(text) else {
      throw APIError(.forbidden, "the ingress network cannot be removed: it stands for the published ports")
    }
    guard !hasOneOffs(network: name) else {
      throw APIError(.conflict, "network \(name) is in use by a container of `docker run` or `tercet run`")
    }
    return Write(edit: Edit(.removeNetwork(name)), status: .noContent)
  }

  /// The created networks that `POST /networks/prune` removes.
  func prunableNetworks(_ request: APIRequest) throws(APIError) -> [String] {
    let filters = try Filters(request, allowed: ["label", "label!", "until"])
    var limit = Int64.max
    for text in filters["until"] {
      guard let time = Self.milliseconds(of: text, at: view.wallClockMilliseconds) else {
        throw APIError(.badRequest, "invalid filter 'until': use a duration such as 24h, or a timestamp")
      }
      limit = min(limit, time)
    }
    let used = Set(state.services.flatMap { $1.specification.template.networks(inStack: $0.stack) })
    return state.createdNetworks.filter { name in
      let labels = labels(ofNetwork: name)
      return !used.contains(name) && !hasOneOffs(network: name) && filters.accepts("label", labels: labels)
        && (filters["label!"].isEmpty || !filters.accepts("label!", labels: labels))
        && state.record(of: .network(name))?.createdMilliseconds ?? 0 <= limit
    }
  }

  private func hasOneOffs(network name: String) -> Bool {
    state.oneOffs.keys.contains { state.network?.attachments[$0]?.networks.contains(name) == true }
  }

  /// Reads Unix seconds, RFC 3339, or a duration before `now` such as `1h30m`.
  static func milliseconds(of text: String, at now: Int64) -> Int64? {
    var seconds = Double(text) ?? (try? Date(text, strategy: .iso8601))?.timeIntervalSince1970
    let isAhead = text.hasPrefix("-")
    if seconds == nil, let age = try? GoDuration.duration(String(text.dropFirst(isAhead ? 1 : 0))) {
      seconds = (Double(now) + Double(isAhead ? age.milliseconds : -age.milliseconds)) / 1_000
    }
    return seconds.flatMap { abs($0) < 9e9 ? Int64($0 * 1_000) : nil }
  }
}
