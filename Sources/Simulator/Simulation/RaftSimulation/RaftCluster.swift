package import Raft

/// A few nodes whose messages and disks advance only when a test says so. The invariants of `RaftInvariants`
/// are checked after every step.
package struct RaftCluster: Sendable {
  package struct Node: Sendable {
    package let id: NodeID
    /// Nil while it is down.
    package internal(set) var raft: Raft?
    package internal(set) var disk: RaftDisk
    package internal(set) var machine = ChainMachine()
    package internal(set) var lives: UInt64 = 0
    package internal(set) var halted: String?
    /// The time that its clock missed when it resumed from a snapshot.
    var clockLag = Duration.zero

    /// When its timer is due, by the cluster's clock.
    var nextDeadline: Instant? { raft.map { $0.nextDeadline + clockLag } }
  }

  /// A snapshot of a node's machine.
  package struct Saved: Sendable {
    package let node: Node
    fileprivate let record: RaftInvariants.Known?
    fileprivate let takenAt: Instant
  }

  package let settings: Settings
  private let seed: UInt64
  package var now: Instant = .origin
  package private(set) var nodes: [Node]
  /// Messages on their way.
  package var network: [Message] = []
  /// The nodes' results for their callers.
  package var answers: [(node: NodeID, effect: Effect)] = []
  private var invariants = RaftInvariants()
  /// The first error that a test or a disk found.
  private var diagnostic: String?
  private var effects: [Effect] = []

  /// Nodes with the ids 1, 2 and so on: voters, then learners, then nodes outside the membership.
  package init(
    _ count: Int, learners: Int = 0, nonMembers: Int = 0, settings: Settings = .standard, seed: UInt64 = 1,
    recognizesReverts: Bool = false
  ) {
    var admission = Admission()
    admission.recognizesReverts = recognizesReverts
    let ids = (1...UInt64(count + learners + nonMembers)).map { NodeID($0) }
    let membership = Membership(
      voters: Array(ids[..<count]), learners: Array(ids[count..<count + learners]))
    self.init(
      ids.map {
        ($0, .fresh(membership.isMember($0) ? membership : Membership(voters: []), admission: admission))
      },
      settings: settings, seed: seed)
  }

  package init(_ disks: [(NodeID, Restored)], settings: Settings = .standard, seed: UInt64 = 1) {
    self.settings = settings
    self.seed = seed
    nodes = disks.map { Node(id: $0.0, disk: RaftDisk($0.1)) }
    for disk in disks { invariants.exists(disk.0, store: disk.1) }
    for node in nodes { start(node.id) }
  }

  // MARK: Inspection

  package func slot(_ id: NodeID) -> Int {
    guard let slot = nodes.firstIndex(where: { $0.id == id }) else {
      preconditionFailure("there is no \(id)")
    }
    return slot
  }

  /// A node that is up.
  package subscript(_ id: NodeID) -> Raft {
    guard let raft = nodes[slot(id)].raft else { preconditionFailure("\(id) is down") }
    return raft
  }

  package mutating func fail(_ text: String) { diagnostic = diagnostic ?? text }

  /// The first violation.
  package var violation: String? { diagnostic ?? invariants.violation?.description }

  package func disk(_ id: NodeID) -> RaftDisk { nodes[slot(id)].disk }

  /// The highest committed index.
  package var committedIndex: Index { invariants.committedIndex }
  package var elections: Int { invariants.elections }
  package var truncations: Int { invariants.truncations }
  package var restores: Int { invariants.restores }

  package var ids: [NodeID] { nodes.map(\.id) }

  package func isUp(_ id: NodeID) -> Bool { nodes[slot(id)].raft != nil }

  /// The leader of the highest term.
  package var leader: NodeID? {
    nodes.compactMap(\.raft).filter(\.isLeader).max { $0.term < $1.term }?.id
  }

  // MARK: Starts and crashes

  package mutating func start(_ id: NodeID) {
    let slot = slot(id)
    nodes[slot].lives += 1
    nodes[slot].machine = ChainMachine()
    nodes[slot].halted = nil
    nodes[slot].clockLag = .zero
    var raft = Raft(
      id: id, settings: settings, restored: nodes[slot].disk.durable,
      seed: seed &* 1_000_003 &+ id.rawValue &* 7_919 &+ nodes[slot].lives, at: now)
    raft.start(into: &effects)
    nodes[slot].raft = raft
    invariants.started(raft, from: nodes[slot].disk.durable)
    carryOut(slot)
  }

  package mutating func crash(_ id: NodeID, survivingWrites count: Int = 0) {
    let slot = slot(id)
    nodes[slot].raft = nil
    invariants.crashed(id, survivingWrites: count)
    nodes[slot].disk.crash(surviving: count)
  }

  package func save(_ id: NodeID) -> Saved {
    Saved(node: nodes[slot(id)], record: invariants.known.first { $0.id == id }, takenAt: now)
  }

  /// Puts a node's disk back, and leaves the node down. Its connections end.
  package mutating func revertDisk(to saved: Saved) {
    let id = saved.node.id
    crash(id)
    drop { $0.to == id }
    nodes[slot(id)].disk = saved.node.disk
    nodes[slot(id)].disk.crash()
    invariants.reverted(id, to: saved.node.disk.durable)
  }

  /// Puts a node's disk, memory and clock back: its process continues as if nothing had happened.
  package mutating func resume(from saved: Saved) {
    let id = saved.node.id
    let slot = slot(saved.node.id)
    crash(id)
    drop { $0.to == id }
    let lives = nodes[slot].lives + 1
    nodes[slot] = saved.node
    nodes[slot].lives = lives
    nodes[slot].clockLag = saved.node.clockLag + (now - saved.takenAt)
    if let record = saved.record { invariants.resumed(as: record) }
  }

  /// An operator rewrites the store of a node that is down.
  package mutating func recover(_ id: NodeID, voters: [NodeID], record: [UInt8]) throws(RecoveryError) {
    let slot = slot(id)
    let recovered = try nodes[slot].disk.durable.recovered(at: id, voters: voters, record: record)
    nodes[slot].disk = RaftDisk(recovered)
    invariants.recovered(id, store: recovered)
  }

  // MARK: Steps

  package mutating func step(_ id: NodeID, _ input: Input) {
    let slot = slot(id)
    guard nodes[slot].raft != nil else { return }
    let local = Instant(nanoseconds: now.nanoseconds - nodes[slot].clockLag.nanoseconds)
    nodes[slot].raft?.step(input, at: local, into: &effects)
    carryOut(slot)
  }

  /// Syncs the oldest writes of a node and tells it.
  package mutating func sync(_ id: NodeID, _ count: Int = .max) {
    let slot = slot(id)
    let last = nodes[slot].disk.sync(count)
    if let diagnostic = nodes[slot].disk.diagnostic { fail("\(id) \(diagnostic)") }
    guard let last else { return }
    invariants.stored(through: last, by: id)
    step(id, .stored(last))
  }

  private mutating func carryOut(_ slot: Int) {
    let id = nodes[slot].id
    var todo: [Effect] = []
    swap(&todo, &effects)
    for effect in todo {
      switch effect {
      case .write(let write):
        invariants.wrote(write, by: id)
        nodes[slot].disk.submit(write)
      case .send(let message):
        invariants.sent(message)
        network.append(message)
      case .apply(let entries):
        for entry in entries { apply(entry, at: slot) }
      case .restore(let snapshot):
        nodes[slot].machine = ChainMachine(snapshot.state)
        tellState(of: slot)
      case .halted(let reason):
        nodes[slot].halted = reason
        answers.append((id, effect))
      case .appended, .refused, .readReady, .leadership:
        answers.append((id, effect))
      }
    }
    if let raft = nodes[slot].raft { invariants.stepped(raft) }
  }

  private mutating func apply(_ entry: Entry, at slot: Int) {
    if entry.index != nodes[slot].machine.index + 1 {
      fail("\(nodes[slot].id) applied \(entry.index) after \(nodes[slot].machine.index)")
    }
    nodes[slot].machine.apply(entry)
    tellState(of: slot)
  }

  private mutating func tellState(of slot: Int) {
    let machine = nodes[slot].machine
    invariants.applied(machine.index, digest: machine.digest, at: nodes[slot].id)
  }
}

// MARK: - Manual control

extension RaftCluster {
  /// Delivers the messages that are on their way now and satisfy the condition.
  package mutating func deliver(where condition: (Message) -> Bool = { _ in true }) {
    let due = network.filter(condition)
    network.removeAll(where: condition)
    for message in due where nodes.contains(where: { $0.id == message.to }) {
      step(message.to, .message(message))
    }
  }

  package mutating func drop(where condition: (Message) -> Bool = { _ in true }) {
    network.removeAll(where: condition)
  }

  /// Delivers and syncs until the cluster is idle or an invariant is violated. Messages that do not satisfy
  /// the condition are lost, and the disk of `hanging` does nothing.
  package mutating func settle(hanging: NodeID? = nil, where condition: (Message) -> Bool = { _ in true }) {
    func isBusy(_ node: Node) -> Bool {
      node.raft != nil && node.id != hanging && !node.disk.waiting.isEmpty
    }
    while violation == nil, !network.isEmpty || nodes.contains(where: isBusy) {
      drop { !condition($0) }
      deliver()
      for node in nodes where isBusy(node) { sync(node.id) }
    }
  }

  /// Lets time pass, with all timers on time, and settles after each.
  package mutating func pass(
    _ duration: Duration, hanging: NodeID? = nil, where condition: (Message) -> Bool = { _ in true }
  ) {
    let end = now + duration
    settle(hanging: hanging, where: condition)
    while violation == nil, let next = nodes.compactMap(\.nextDeadline).min(), next <= end {
      now = max(now, next)
      for node in nodes where node.nextDeadline ?? .never <= now { step(node.id, .timer) }
      settle(hanging: hanging, where: condition)
    }
    now = end
  }

  /// Makes a node the leader: its election timer fires first.
  package mutating func elect(_ id: NodeID) {
    now = max(now, nodes.compactMap(\.nextDeadline).max() ?? now)
    now = max(now, self[id].nextDeadline) + settings.electionTimeout.upperBound
    step(id, .timer)
    settle()
  }

  /// Proposes one command at the leader.
  package mutating func propose(_ command: UInt8, at id: NodeID, token: UInt64 = 0) {
    step(id, .propose(token: token, commands: [[command]]))
  }

  package mutating func takeAnswers() -> [Effect] {
    defer { answers = [] }
    return answers.map(\.effect)
  }
}
