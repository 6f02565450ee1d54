package import Cluster

/// Answers who uses a volume, by its name in Docker or its host path. Placeholders are filled in, so it also knows the
/// volumes of single slots and nodes. The services of a shared volume do not use its kept local copy.
package struct VolumeUses {
  private struct Use {
    let service: ServiceName
    let isWriter: Bool
    /// Whether only `tercet rollback` would mount the volume again.
    let isFormer: Bool
    let isShared: Bool
  }

  /// The number that stands for every slot. A service that was scaled down may be scaled up again, so each
  /// slot's volume is in use.
  private static let anySlot = 987_654_321

  private let state: State
  private let operations: [ClusterOperation]
  private let history: MountHistory
  private var byName: [String: [Use]] = [:]
  /// The uses, by the parts of the name between its slot numbers.
  private var bySlotPattern: [[String]: [Use]] = [:]

  package init(in state: State) {
    self.state = state
    operations = state.operations
    history = MountHistory(in: state)
    for version in state.stacks.flatMap(state.runnableVersions) {
      let name = ServiceName(stack: version.name.stack, service: version.service.name)
      let isFormer = version.cause == .requestedRollback
      let template = version.service.template
      add(template, of: name, isFormer: isFormer)
      guard Self.hasPlaceholders(template) else { continue }
      for node in state.nodes.values {
        let task = DesiredTask(
          id: TaskID(0), service: name, slot: Self.anySlot, node: node.name, revision: 0, attempt: 0)
        add(
          template.filled(for: task, on: node.description, serviceLabels: version.service.labels), of: name,
          isFormer: isFormer)
      }
    }
    for task in state.tasks.values.filter({ !$0.isDone }) + state.oneOffs.values { add(task) }
  }

  /// The services with a version that runs or can come to run by itself, or with a one-off container; sorted.
  package func services(mounting source: String) -> (writers: [String], readers: [String]) {
    let uses = uses(of: source).filter { !$0.isFormer && !$0.isShared }
    let writers = Set(uses.filter(\.isWriter).map(\.service.description))
    return (writers.sorted(), Set(uses.map(\.service.description)).subtracting(writers).sorted())
  }

  /// The services that would mount the volume after `tercet rollback`; sorted.
  package func formerServices(mounting source: String) -> [String] {
    Set(uses(of: source).filter(\.isFormer).map(\.service.description)).sorted()
  }

  /// Why the cluster still needs the volume; nil if it does not.
  package func obstacle(toDeleting source: String) -> String? {
    let (writers, readers) = services(mounting: source)
    if case let users = writers + readers, !users.isEmpty {
      return "it is used by \(users.joined(separator: ", "))"
    }
    if let operation = operations.first(where: { $0.claims.contains(.volume(source)) }) {
      return "the operation \(operation.id) uses it"
    }
    return state.storage.user(ofVolume: source).map { "it is used by \($0)" }
  }

  /// The stack that a volume belongs to: one that has mounted it and whose prefix it has, or else its creator.
  package func owner(of source: String, createdBy creator: String? = nil) -> String? {
    let name = source.split(separator: " of ").first.map(String.init) ?? source
    // A record for each service, as `NAME of STACK/SERVICE`.
    if name != source, let service = ServiceName(String(source.dropFirst(name.count + 4))) {
      return service.stack
    }
    let prefixed = history.stacks(thatMounted: source).filter { source.hasPrefix("\($0)_") }
    // The prefix of `shop` also fits the volumes of `shop_old`.
    return prefixed.max { $0.count < $1.count } ?? creator
  }

  private func uses(of source: String) -> [Use] {
    let ofSlots = bySlotPattern.filter { Self.matches(source, parts: $0.key) }.flatMap(\.value)
    return byName[source, default: []] + ofSlots
  }

  private static func matches(_ source: String, parts: [String]) -> Bool {
    guard source.hasPrefix(parts[0]) else { return false }
    let digits = source.dropFirst(parts[0].count).prefix(while: \.isNumber)
    return digits.indices.contains { parts.joined(separator: String(digits[...$0])) == source }
  }

  private static func hasPlaceholders(_ template: TaskTemplate) -> Bool {
    template.mounts.contains { $0.source.contains("{") }
  }

  private mutating func add(_ task: DesiredTask) {
    let name = state.services.updatedService(of: task.service) ?? task.service
    guard var template = state.services[task.service]?.template(of: task.revision) else { return }
    if Self.hasPlaceholders(template), let node = state.nodes[task.node] {
      var task = task
      task.service = name
      template = template.filled(
        for: task, on: node.description, serviceLabels: state.services[name]?.specification.labels ?? [])
    }
    add(template, of: name, isFormer: false)
  }

  private mutating func add(_ template: TaskTemplate, of service: ServiceName, isFormer: Bool) {
    for mount in template.mounts where mount.kind != .temporary && !mount.source.isEmpty {
      let use = Use(
        service: service, isWriter: !mount.isReadOnly, isFormer: isFormer, isShared: mount.isShared)
      let source =
        mount.kind == .bind ? "/" + mount.source.split(separator: "/").joined(separator: "/") : mount.source
      let parts = source.split(separator: String(Self.anySlot), omittingEmptySubsequences: false)
      if parts.count > 1 {
        bySlotPattern[parts.map(String.init), default: []].append(use)
      } else {
        byName[source, default: []].append(use)
        if source.contains("{") { byName["\(source) of \(service)", default: []].append(use) }
      }
    }
  }
}
