import APIClient
import APIDocuments
import Cluster

extension OperatorClient {
  /// The named volumes, or else all, with the copies of every node that answers.
  func survey(volumes names: [String], measuringFor seconds: Int) async throws -> VolumeList {
    var list = try await volumes()
    let chosen = try names.map { try list.volume(named: $0).source }
    if !chosen.isEmpty { list.volumes.removeAll { !chosen.contains($0.source) } }
    let (answers, failures) = await EngineNodes(try await nodes(), self).ask {
      try await self.volumeCopies(at: $0, measuringFor: seconds)
    }
    list.add(
      answers.flatMap(\.value.copies),
      unreachable: Dictionary(uniqueKeysWithValues: failures.map { ($0.node, "\($0.failure)") }))
    return list
  }
}

extension VolumeList {
  /// Docker's name for `STACK/VOLUME`, or the host path. A volume that no stack uses has no other name.
  static func source(named text: String) -> String {
    let parts = text.split(separator: "/")
    return text.hasPrefix("/") ? "/" + parts.joined(separator: "/") : parts.joined(separator: "_")
  }

  /// - Throws: `CommandFailure` unless the text names exactly one.
  func volume(named text: String) throws -> Volume {
    let source = Self.source(named: text)
    let named = volumes.filter { $0.name == text }
    guard named.count < 2 else {
      throw CommandFailure(
        .error, "\(text) is ambiguous; write \(named.map(\.source).joined(separator: " or "))")
    }
    guard let volume = named.first ?? volumes.first(where: { $0.source == source }) else {
      throw CommandFailure(.error, "there is no volume \(text); see `tercet volume ls`")
    }
    return volume
  }

  /// Adds the nodes' copies, and judges the kept ones by what the other nodes have.
  mutating func add(_ copies: [VolumeCopy], unreachable: [String: String]) {
    self.unreachable = unreachable
    let bySource = Dictionary(grouping: copies, by: \.source)
    for place in volumes.indices {
      volumes[place].add(bySource[volumes[place].source] ?? [], silentNodes: Set(unreachable.keys))
    }
  }
}

extension VolumeList.Volume {
  /// The directory that the node has under the volume's name.
  func copy(on node: String) -> VolumeCopy? { copies?.first { $0.kind == .volume && $0.node == node } }

  /// Whether the copy was moved or restored later than the log knows. Nil if the marks do not tell.
  func isNewer(_ copy: VolumeCopy) -> Bool? { epoch.flatMap { own in copy.epoch.map { $0 > own } } }

  fileprivate mutating func add(_ found: [VolumeCopy], silentNodes: Set<String>) {
    // A move leaves an empty directory behind.
    copies = found.filter {
      $0.kind != .volume || !$0.isEmpty || nodes.contains($0.node) || isNewer($0) == true
    }
    copies = copies?.map { [self] in
      var copy = $0
      // The marks change before the log does.
      if activity != nil {
        copy.problem = nil
        copy.epoch = nil
      }
      guard copy.kind == .kept else { return copy }
      copy.obstacle = copy.obstacle ?? activity.map { "the volume is busy: \($0)" }
      if !copy.isEmpty { copy.doubt = doubt(silentNodes: silentNodes) ?? copy.doubt }
      return copy
    }
  }

  /// Why a kept copy may be the best that is left; nil if the volume's own data was seen.
  private func doubt(silentNodes: Set<String>) -> String? {
    guard !nodes.isEmpty else { return "the volume is on no node" }
    for node in nodes {
      if silentNodes.contains(node) { return "node \(node), which has the volume, did not answer" }
      guard let own = copy(on: node), own.problem == nil else {
        return "node \(node) lacks the volume's data"
      }
      if own.isEmpty { return "the volume on node \(node) is empty" }
    }
    if let unreadyService { return "\(unreadyService) has no ready task on the present data" }
    return copies?.first { $0.kind != .restored && isNewer($0) == true }
      .map { "node \($0.node) has a newer copy than the one in use" }
  }
}
