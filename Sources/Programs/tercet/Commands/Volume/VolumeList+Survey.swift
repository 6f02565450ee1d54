import APIClient
import APIDocuments
import Cluster

extension OperatorClient {
  /// The named volumes, or else all, with the copies of every node that answers.
  func survey(volumes names: [String], measuringFor seconds: Int) async throws -> VolumeList {
    var list = try await volumes()
    let (answers, failures) = await EngineNodes(try await nodes(), self).ask {
      try await self.volumeCopies(at: $0, measuringFor: seconds)
    }
    list.add(answers.flatMap { $0.value.engineVolumes ?? [] })
    list.add(
      answers.flatMap(\.value.copies),
      unreachable: Dictionary(uniqueKeysWithValues: failures.map { ($0.node, "\($0.failure)") }))
    list.anonymousVolumes = answers.flatMap { $0.value.anonymousVolumes ?? [] }.sorted {
      ($0.service, $0.slot, $0.keptMilliseconds) < ($1.service, $1.slot, $1.keptMilliseconds)
    }
    let stopping = Set(answers.flatMap { $0.value.stoppingServices ?? [] })
    if !stopping.isEmpty { list.stoppingServices = stopping.sorted() }
    if !names.isEmpty { try list.keep(only: names) }
    return list
  }
}

extension VolumeList {
  /// Docker's name for `STACK/VOLUME`, or the host path. A volume that no stack uses has no other name.
  static func source(named text: String) -> String {
    let parts = text.split(separator: "/")
    return text.hasPrefix("/") ? "/" + parts.joined(separator: "/") : parts.joined(separator: "_")
  }

  /// - Throws: `CommandFailure` unless each text names a volume, or a kept anonymous one by 12 or more characters.
  mutating func keep(only names: [String]) throws {
    func isNamed(_ volume: KeptAnonymousVolume, by text: String) -> Bool {
      text.count >= volume.shortName.count && volume.name.hasPrefix(text)
    }
    let anonymous = (anonymousVolumes ?? []).filter { volume in names.contains { isNamed(volume, by: $0) } }
    let others = names.filter { text in !anonymous.contains { isNamed($0, by: text) } }
    let chosen = try others.map { try volume(named: $0).source }
    volumes.removeAll { !chosen.contains($0.source) }
    anonymousVolumes = anonymous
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
      throw CommandFailure(.error, "there is no volume \(text)\(silence); see `tercet volume ls`")
    }
    return volume
  }

  /// Ends a sentence which says that something was not found.
  var silence: String {
    guard let nodes = unreachable?.keys.sorted(), !nodes.isEmpty else { return "" }
    return ", but node \(nodes.joined(separator: " and ")) did not answer"
  }

  /// Adds the volumes of the nodes' engines. The log has no record of some: those that services only read, those with
  /// placeholders in their names, and those on a file server.
  mutating func add(_ found: [EngineVolume]) {
    var bySource = Dictionary(grouping: found, by: \.source)
    for place in volumes.indices {
      volumes[place].engineVolumes = bySource.removeValue(forKey: volumes[place].source) ?? []
    }
    volumes += bySource.map { source, found in
      var volume = Volume(name: source, source: source)
      volume.nodes = found.map(\.node).sorted()
      volume.writers = Set(found.flatMap(\.writers)).sorted()
      volume.readers = Set(found.flatMap(\.readers)).sorted()
      volume.engineVolumes = found
      return volume
    }
    for place in volumes.indices where volumes[place].stack == nil {
      volumes[place].stack = volumes[place].engineVolumes?.compactMap(\.stack).min()
    }
    volumes.sort { ($0.name, $0.source) < ($1.name, $1.source) }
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
