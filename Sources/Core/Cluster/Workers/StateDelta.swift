import DequeModule
public import Raft
public import WireFormat

/// The difference between two states of one worker. Both halves are sparse states, so they need no encoding of their
/// own.
public struct StateDelta: Hashable, Sendable {
  /// The new and the changed entries, and the purges that follow those already sent.
  private var changed: State
  /// The entries that are gone.
  private var removed: State
  /// Whether `changed` has the parts that are not maps. If not, nothing but the index and the purges has changed.
  public private(set) var changesState = false
  private var hasAccess = false
  /// Whether more purges wait than this delta holds.
  public private(set) var isBehind = false

  private static let purgesAtOnce = 2_000

  /// A delta that only moves the index.
  public init(cluster: String, appliedIndex: Index) {
    changed = State(cluster: cluster)
    removed = changed
    changed.appliedIndex = appliedIndex
  }

  public mutating func addChanges(from old: State, to new: State) {
    changesState = true
    changed.featureLevel = new.featureLevel
    changed.recoveries = new.recoveries
    changed.managers = new.managers
    changed.stacks = new.stacks
    changed.settings = new.settings
    changed.reservedImages = new.reservedImages
    if old.access != new.access {
      hasAccess = true
      changed.access = new.access
    }
    (changed.nodes, removed.nodes) = new.nodes.difference(from: old.nodes)
    (changed.services, removed.services) = new.services.difference(from: old.services)
    (changed.tasks, removed.tasks) = new.tasks.difference(from: old.tasks)
    (changed.oneOffs, removed.oneOffs) = new.oneOffs.difference(from: old.oneOffs)
    (changed.jobs, removed.jobs) = new.jobs.difference(from: old.jobs)
    (changed.volumes, removed.volumes) = new.volumes.difference(from: old.volumes)
    (changed.volumeMoves, removed.volumeMoves) = new.volumeMoves.difference(from: old.volumeMoves)
    (changed.staleCopies, removed.staleCopies) = new.staleCopies.difference(from: old.staleCopies)
    (changed.localVolumes, removed.localVolumes) = new.localVolumes.difference(from: old.localVolumes)
    (changed.sharedVolumes, removed.sharedVolumes) = new.sharedVolumes.difference(from: old.sharedVolumes)
    (changed.registryLogins, removed.registryLogins) = new.registryLogins.difference(from: old.registryLogins)
    (changed.databases, removed.databases) = new.databases.difference(from: old.databases)
    (changed.secrets, removed.secrets) = new.secrets.difference(from: old.secrets)
    (changed.certificates, removed.certificates) = new.certificates.difference(from: old.certificates)
    (changed.caches, removed.caches) = new.caches.difference(from: old.caches)
    (changed.purgers, removed.purgers) = new.purgers.difference(from: old.purgers)
    (changed.ingresses, removed.ingresses) = new.ingresses.difference(from: old.ingresses)
    guard let network = new.network else { return }
    var added = network
    var gone = network
    (added.nodes, gone.nodes) = network.nodes.difference(from: old.network?.nodes ?? SortedMap())
    (added.publicKeys, gone.publicKeys) = network.publicKeys.difference(
      from: old.network?.publicKeys ?? SortedMap())
    (added.serviceAddresses, gone.serviceAddresses) = network.serviceAddresses.difference(
      from: old.network?.serviceAddresses ?? SortedMap())
    (added.attachments, gone.attachments) = network.attachments.difference(
      from: old.network?.attachments ?? SortedMap())
    changed.network = added
    removed.network = gone
  }

  /// Adds the purges that the node's caches lack.
  ///
  /// - Parameter sent: the value that this function returned for the previous delta; 0 for the first.
  /// - Returns: the index up to which the node has all purges that it needs.
  public mutating func addPurges(of state: State, for node: String, after sent: Index) -> Index {
    let queue = state.purges
    changed.purges.droppedThrough = queue.droppedThrough
    changed.purges.last = queue.last
    guard let position = state.oldestCachePosition(on: node) else { return queue.last }
    let start = max(sent, position, queue.droppedThrough)
    let batches = queue.pending(after: start, limit: Self.purgesAtOnce) ?? []
    for batch in batches { changed.purges.take(batch) }
    isBehind = batches.last.map { $0.index < queue.last } ?? false
    if !isBehind { changed.purges.last = queue.last }
    return changed.purges.last
  }

  public func apply(to state: inout State, of node: String) {
    state.appliedIndex = changed.appliedIndex
    if changesState { applyChanges(to: &state) }
    for batch in changed.purges.batches { _ = state.purges.append(batch, boundsBytes: true) }
    state.purges.last = changed.purges.last
    state.purges.droppedThrough = max(state.purges.droppedThrough, changed.purges.droppedThrough)
    state.purges.remove(through: state.oldestCachePosition(on: node) ?? state.appliedIndex)
  }

  private func applyChanges(to state: inout State) {
    state.featureLevel = changed.featureLevel
    state.recoveries = changed.recoveries
    state.managers = changed.managers
    state.stacks = changed.stacks
    state.settings = changed.settings
    state.reservedImages = changed.reservedImages
    if hasAccess { state.access = changed.access }
    state.nodes.merge(changed.nodes, removing: removed.nodes)
    state.services.merge(changed.services, removing: removed.services)
    state.tasks.merge(changed.tasks, removing: removed.tasks)
    state.oneOffs.merge(changed.oneOffs, removing: removed.oneOffs)
    state.jobs.merge(changed.jobs, removing: removed.jobs)
    state.volumes.merge(changed.volumes, removing: removed.volumes)
    state.volumeMoves.merge(changed.volumeMoves, removing: removed.volumeMoves)
    state.staleCopies.merge(changed.staleCopies, removing: removed.staleCopies)
    state.localVolumes.merge(changed.localVolumes, removing: removed.localVolumes)
    state.sharedVolumes.merge(changed.sharedVolumes, removing: removed.sharedVolumes)
    state.registryLogins.merge(changed.registryLogins, removing: removed.registryLogins)
    state.databases.merge(changed.databases, removing: removed.databases)
    state.secrets.merge(changed.secrets, removing: removed.secrets)
    state.certificates.merge(changed.certificates, removing: removed.certificates)
    state.caches.merge(changed.caches, removing: removed.caches)
    state.purgers.merge(changed.purgers, removing: removed.purgers)
    state.ingresses.merge(changed.ingresses, removing: removed.ingresses)
    guard let added = changed.network, let gone = removed.network else {
      state.network = nil
      return
    }
    var network = added
    if let old = state.network {
      network.nodes = old.nodes
      network.publicKeys = old.publicKeys
      network.serviceAddresses = old.serviceAddresses
      network.attachments = old.attachments
      network.nodes.merge(added.nodes, removing: gone.nodes)
      network.publicKeys.merge(added.publicKeys, removing: gone.publicKeys)
      network.serviceAddresses.merge(added.serviceAddresses, removing: gone.serviceAddresses)
      network.attachments.merge(added.attachments, removing: gone.attachments)
    }
    state.network = network
  }
}

extension State {
  /// The oldest position of the node's caches, or nil if the node has no cache.
  public func oldestCachePosition(on node: String) -> Index? {
    caches.values.lazy.filter { $0.node == node }.map(\.position).min()
  }
}

extension SortedMap {
  /// The entries that `old` lacks or has with another value, and those that only `old` has.
  @inlinable
  public func difference(from old: Self) -> (changed: Self, removed: Self) {
    var changed = Self()
    var removed = Self()
    guard self != old else { return (changed, removed) }
    var next = 0
    for place in storedKeys.indices {
      while next < old.count, old.storedKeys[next] < storedKeys[place] {
        removed[old.storedKeys[next]] = old.storedValues[next]
        next += 1
      }
      let isKnown = next < old.count && old.storedKeys[next] == storedKeys[place]
      if !isKnown || old.storedValues[next] != storedValues[place] {
        changed[storedKeys[place]] = storedValues[place]
      }
      if isKnown { next += 1 }
    }
    for place in next..<old.count { removed[old.storedKeys[place]] = old.storedValues[place] }
    return (changed, removed)
  }

  fileprivate mutating func merge(_ changed: Self, removing removed: Self) {
    if !removed.isEmpty { removeAll { key, _ in removed.has(key) } }
    for (key, value) in changed { self[key] = value }
  }
}

extension StateDelta: WireRecord {
  public static let blank = Self(cluster: "", appliedIndex: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &changed, required: "a delta's list of changes")
    let removals = coder.value(2, changesState ? removed : nil)
    coder.field(3, &hasAccess)
    coder.field(4, &isBehind)
    removed = removals ?? State(cluster: changed.cluster)
    changesState = removals != nil
  }
}
