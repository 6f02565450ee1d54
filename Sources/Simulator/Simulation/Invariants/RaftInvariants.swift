public import Raft

/// Records the history of a whole cluster, across restarts, and checks Raft's invariants (`Invariant`).
/// Checks are incremental: an event costs a few comparisons, whatever the length of the log.
///
/// The simulation reports each event in order: a step's writes and messages (`wrote`, `sent`), the node's
/// state after it (`stepped`), completed writes (`stored`), and crashes and starts (`crashed`, `wiped`,
/// `started`).
///
/// The checker avoids relying on a node's own bookkeeping: it computes the durable state from the writes that
/// the disk completed.
public struct RaftInvariants: Sendable {
  struct Ballot: Hashable {
    let node: NodeID
    let term: Term
  }

  /// The checker's record of a node. It survives restarts.
  struct Known: Sendable {
    let id: NodeID
    /// The store as it will be when all submitted writes are complete.
    var submitted: StoreImage
    /// The store with only the completed writes.
    var durable: StoreImage
    /// Writes not completed yet, oldest first.
    var waiting: [Write] = []
    var lastWrite: WriteID = 0
    var isLeader = false
    var term: Term
    var commit: Index
    /// Memberships in the writes since the last `stepped`, and whether the one in force may be another one.
    var newMemberships: [Index] = []
    var membershipsChanged = true
    /// Whether entries were removed from the log since the last `stepped`.
    var removed = false
    /// It resumed from a snapshot and has not noticed yet. As a leader it may write entries in places that it has
    /// filled before; no other node may take them.
    var mayFork = false

    init(id: NodeID, store: StoreImage) {
      self.id = id
      submitted = store
      durable = store
      term = store.hardState.term
      commit = store.snapshot.index
    }
  }

  /// The first violation, if any.
  public private(set) var violation: Violation?
  /// How often a node became leader.
  public internal(set) var elections = 0
  /// How often a follower removed entries that the leader did not have.
  public internal(set) var truncations = 0
  /// How often a node installed another node's snapshot.
  public internal(set) var restores = 0

  var known: [Known] = []
  /// The contents of lost and reverted disks. Their acknowledgements still count.
  var lost: [Known] = []
  var leaders: [Term: NodeID] = [:]
  var votes: [Ballot: NodeID] = [:]
  var origins = EntryOrigins()
  /// The terms of all committed entries; index 1 is at position 0.
  var committed: [Term] = []
  /// For each range of `committed`, its last index and the term in which it was committed, ascending.
  var commitTerms: [Position] = []
  private var digests: [UInt64?] = []

  public init() {}

  /// The highest commit index that any node has reached.
  public var committedIndex: Index { Index(committed.count) }

  // MARK: Starts and crashes

  /// Registers a node that does not run yet, with its disk's contents. All founding members must be
  /// registered before the first one starts.
  public mutating func exists(_ node: NodeID, store restored: Restored) {
    known.append(Known(id: node, store: StoreImage(restored)))
    guard var previous = restored.entries.first else { return }
    for entry in restored.entries.dropFirst() {
      if !origins.add(entry, after: previous.term) {
        fail(.logMatching, "\(node) begins with another entry \(entry.index) than is known", [node])
      }
      previous = entry
    }
  }

  /// Called after `Raft.start`: the node must have lost no durable state.
  public mutating func started(_ raft: Raft, from restored: Restored) {
    if case .halted(let reason) = raft.role {
      halted(raft.id, reason: reason)
      return
    }
    let image = StoreImage(restored)
    let id = raft.id
    guard let slot = slot(id) else {
      exists(id, store: restored)
      stepped(raft)
      return
    }
    let old = known[slot].durable
    if image.hardState != old.hardState || image.last != old.last || image.snapshot != old.snapshot {
      fail(.nothingGoesBack, "\(id) restarts with \(image.summary), but \(old.summary) was durable", [id])
    }
    let mayFork = known[slot].mayFork
    known[slot] = Known(id: id, store: image)
    known[slot].mayFork = mayFork
    stepped(raft)
  }

  /// A node's process or machine stops. The first `count` of its pending writes became durable.
  public mutating func crashed(_ node: NodeID, survivingWrites count: Int = 0) {
    guard let slot = slot(node) else { return }
    for write in known[slot].waiting.prefix(count) { known[slot].durable.apply(write) }
    known[slot].waiting = []
    known[slot].isLeader = false
  }

  /// A node lost its disk, including its votes and acknowledgements: it may not return under the same
  /// identity.
  public mutating func wiped(_ node: NodeID) {
    lost += known.filter { $0.id == node }
    known.removeAll { $0.id == node }
  }

  /// The store of a node that is down returned to an earlier state. Its earlier votes and acknowledgements
  /// still bind it.
  public mutating func reverted(_ node: NodeID, to restored: Restored) {
    forgetPast(of: node)
    known.append(Known(id: node, store: StoreImage(restored)))
  }

  /// A node resumes from a snapshot of its disk and memory, which this record described.
  mutating func resumed(as record: Known) {
    forgetPast(of: record.id)
    known.append(record)
    known[known.count - 1].mayFork = true
  }

  /// A vote for itself in a campaign that it did not win binds nobody once the node has forgotten it.
  private mutating func forgetPast(of node: NodeID) {
    wiped(node)
    votes = votes.filter { $0.key.node != node || $0.value != node || leaders[$0.key.term] == node }
  }

  /// An operator rewrote a node's store because a majority is permanently lost. Committed entries that are
  /// not in that store are lost, which is not a violation.
  public mutating func recovered(_ node: NodeID, store restored: Restored) {
    let image = StoreImage(restored)
    let lost = committed.indices.first { place in
      let position = Position(index: Index(place + 1), term: committed[place])
      return !image.holds(position)
    }
    if let lost {
      committed.removeSubrange(lost...)
      digests.removeSubrange(min(lost, digests.count)...)
      commitTerms.removeAll { $0.index > Index(lost) }
    }
    known.removeAll { $0.id == node }
    known.append(Known(id: node, store: image))
  }

  // MARK: Events outside Raft

  /// A machine's state machine has this digest after the entry at `index`.
  public mutating func applied(_ index: Index, digest: UInt64, at node: NodeID) {
    guard index > 0 else { return }
    while Index(digests.count) < index { digests.append(nil) }
    let slot = Int(index) - 1
    if let other = digests[slot], other != digest { failEqualStates(index, at: node) }
    digests[slot] = digest
  }

  mutating func failEqualStates(_ index: Index, at node: NodeID) {
    fail(.equalStates, "\(node) has another state after entry \(index) than others", [node], index)
  }

  /// A node halted. This must never happen while disks are reliable.
  public mutating func halted(_ node: NodeID, reason: String) {
    fail(.noHalt, "\(node) halted: \(reason)", [node])
  }

  /// Records a violation; only the first is kept.
  mutating func fail(
    _ invariant: Invariant, _ text: String, _ nodes: [NodeID],
    _ index: Index? = nil, term: Term? = nil
  ) {
    guard violation == nil else { return }
    violation = Violation(invariant: invariant, text: text, nodes: nodes, index: index, term: term)
  }

  func slot(_ node: NodeID) -> Int? { known.firstIndex { $0.id == node } }
}

extension StoreImage {
  var summary: String {
    "term \(hardState.term), vote \(hardState.vote.map(\.description) ?? "none"), snapshot "
      + "\(snapshot.index), last entry \(last.index) of term \(last.term)"
  }
}
