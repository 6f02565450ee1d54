import Raft
import Simulation
import Testing

@Suite("slow disks")
struct SlowDiskTests {
  /// Three members whose disks sync all waiting writes together, as the log store does.
  private struct Run {
    var cluster: RaftCluster
    var syncMilliseconds: [Int]
    private var syncs: [NodeID: (writes: Int, end: Instant)] = [:]
    private var random: SplitMix64

    init(_ syncMilliseconds: [Int], leader: NodeID? = nil, seed: UInt64 = 1) {
      cluster = RaftCluster(3, seed: seed)
      random = SplitMix64(seed: seed)
      self.syncMilliseconds = syncMilliseconds
      if let leader { cluster.elect(leader) }
    }

    /// The leader gets about three proposals a second.
    mutating func pass(seconds: Int) {
      for _ in 0..<seconds * 100 {
        cluster.now = cluster.now + .milliseconds(10)
        if let leader = cluster.leader, random.next() % 30 == 0 { cluster.propose(1, at: leader) }
        cluster.deliver()
        for (id, time) in zip(cluster.ids, syncMilliseconds) where cluster.isUp(id) {
          if cluster[id].nextDeadline <= cluster.now { cluster.step(id, .timer) }
          if let sync = syncs[id], sync.end <= cluster.now {
            cluster.sync(id, sync.writes)
            syncs[id] = nil
          }
          let waiting = cluster.disk(id).waiting.count
          if syncs[id] == nil, waiting > 0 { syncs[id] = (waiting, cluster.now + .milliseconds(time)) }
        }
      }
    }

    mutating func expectStableLeader() throws {
      let leader = try #require(cluster.leader)
      let term = cluster[leader].term
      let committed = cluster.committedIndex
      pass(seconds: 20)
      #expect(cluster.leader == leader && cluster[leader].term == term)
      #expect(cluster.committedIndex > committed + 20 && cluster.violation == nil)
    }
  }

  private static let slowMajorities = [
    [600, 600, 600], [600, 600, 0], [0, 900, 900], [1_500, 1_200, 1_000],
  ]

  @Test("a leader stays while the majority's disks are slow", arguments: slowMajorities)
  func stays(disks: [Int]) throws {
    var run = Run(disks, leader: 1)
    try run.expectStableLeader()
  }

  @Test("members with slow disks elect a leader", arguments: slowMajorities, 1...10 as ClosedRange<UInt64>)
  func elects(disks: [Int], seed: UInt64) throws {
    var run = Run(disks, seed: seed)
    run.pass(seconds: 12)
    try run.expectStableLeader()
  }

  @Test(
    "two members replace a lost leader although a vote takes longer than any election timeout",
    arguments: [[0, 600, 600], [0, 0, 1_200]], 1...10 as ClosedRange<UInt64>)
  func replaces(disks: [Int], seed: UInt64) throws {
    var run = Run(disks, leader: 1, seed: seed)
    run.pass(seconds: 3)
    run.cluster.crash(1)
    run.pass(seconds: 8)
    try run.expectStableLeader()
  }

  @Test(
    "a leader whose disk is far slower than the others hands over",
    arguments: [[600, 0, 0], [60_000, 600, 600]])
  func handsOver(disks: [Int]) throws {
    var run = Run(disks, leader: 1)
    run.cluster.propose(1, at: 1)
    run.pass(seconds: disks[1] == 0 ? 1 : 3)
    #expect(!run.cluster[1].isLeader)
    run.pass(seconds: 5)
    try run.expectStableLeader()
  }

  @Test("a leader whose disk hangs steps down even if no majority is faster")
  func hangs() {
    var run = Run([60_000, 60_000, 0], leader: 1)
    run.cluster.propose(1, at: 1)
    run.pass(seconds: 6)
    #expect(run.cluster.leader == nil)
  }

  @Test("a transfer between slow disks takes one term")
  func transfers() {
    var run = Run([600, 600, 600], leader: 1)
    run.cluster.propose(1, at: 1)
    run.cluster.step(1, .transfer(to: 2))
    run.pass(seconds: 1)
    run.cluster.propose(2, at: 1)
    run.pass(seconds: 2)
    #expect(run.cluster.leader == 2 && run.cluster[2].term == 2)
  }

  @Test("a repeated vote does not make a former leader lead in the same term again")
  func repeatedVote() {
    var cluster = RaftCluster(3)
    cluster.elect(1)
    cluster.pass(.seconds(3)) { _ in false }
    for voter: NodeID in [2, 3] { cluster.tell(1, from: voter, term: 1, .voteReply(granted: true)) }
    #expect(cluster[1].role == .preCandidate && cluster[1].term == 1)
  }
}
