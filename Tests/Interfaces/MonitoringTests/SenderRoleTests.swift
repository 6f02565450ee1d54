import APIDocuments
import Monitoring
import Testing

@Suite("Managers take turns at a receiver that the leader does not reach")
struct SenderRoleTests {
  private static let names = ["a", "b", "c"]

  private var roles = Self.names.map { SenderRole(receiver: "webhook", manager: $0) }
  private var now = ContinuousClock.now
  private var leader = "a"
  /// The nodes that take no turns, and those that do not answer.
  private var workers: Set<String> = []
  private var silent: Set<String> = []
  /// How often the leader has learnt that another manager has sent everything.
  private var deliveries = 0

  private var nodes: [NodeMonitoring] {
    zip(Self.names, roles).map { name, role in
      var node = NodeMonitoring(node: name, zone: name)
      node.hasQuorum = !silent.contains(name)
      if !workers.contains(name) { node.sendingTurns = role.turn.map { [$0] } ?? [] }
      return node
    }
  }

  private var senders: [String] {
    zip(Self.names, roles).filter { $1.maySend && !silent.contains($0) }.map(\.0)
  }

  /// Lets the managers read each other's documents twice, and checks who may send then.
  private mutating func expect(
    _ expected: [String], deaf: String? = nil, at place: SourceLocation = #_sourceLocation
  ) {
    for index in [0, 1, 2, 0, 1, 2] where Self.names[index] != deaf && !silent.contains(Self.names[index]) {
      let nodes = nodes
      if roles[index].update(sender: leader, nodes: nodes, at: now) { deliveries += 1 }
    }
    #expect(senders == expected, sourceLocation: place)
  }

  private mutating func fail(_ index: Int) {
    let nodes = nodes
    roles[index].fail(peers: nodes, at: now)
  }

  @Test("each manager tries once, and then the leader again")
  mutating func round() {
    for (index, name) in Self.names.enumerated() {
      expect([name])
      fail(index)
      #expect(senders.isEmpty)
    }
    expect(["a"])
    #expect(deliveries == 0)
  }

  @Test("a manager keeps its turn until it has sent everything")
  mutating func delivery() {
    expect(["a"])
    fail(0)
    expect(["b"])
    now += .seconds(60)
    expect(["b"])
    roles[1].finish()
    expect(["a"])
    #expect(deliveries == 1)
  }

  @Test("a helper that has to pause passes its turn on, and the leader keeps its own")
  mutating func pause() {
    expect(["a"])
    roles[0].pause()
    expect(["a"])
    fail(0)
    expect(["b"])
    roles[1].pause()
    expect(["c"])
    roles[2].pause()
    expect(["a"])
  }

  @Test("a worker gets no turn", arguments: [(["b"], "c"), (["b", "c"], "a")])
  mutating func worker(workers: [String], sender: String) {
    self.workers = Set(workers)
    expect(["a"])
    fail(0)
    expect([sender])
  }

  @Test("a manager loses its turn if it fails, or does not read the offer")
  mutating func noAnswer() {
    expect(["a"])
    fail(0)
    expect([], deaf: "b")
    now += .seconds(10)
    expect(["c"])
    silent = ["c"]
    expect(["a"])
  }

  @Test("a new leader ends the turns")
  mutating func newLeader() {
    expect(["a"])
    fail(0)
    expect(["b"])
    leader = "c"
    expect(["c"])
  }
}
