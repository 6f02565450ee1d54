import Raft
import Simulation
import Testing

/// Always the same seeds; `tercet-sim raft` lives through others, and tells what happens in one.
@Suite("Random simulations")
struct RandomSimulationTests {
  #if DEBUG
    static let seeds: UInt64 = 15
  #else
    static let seeds: UInt64 = 1_000
  #endif

  @Test("no random simulation breaks an invariant, and every one recovers")
  func manySeeds() {
    var elections = 0
    var truncations = 0
    var restores = 0
    var reads = 0
    var reverts = 0
    for seed in 1...RandomSimulationTests.seeds {
      var simulation = RaftSimulation(seed: seed)
      let failure = simulation.run()
      #expect(failure == nil, "step \(simulation.steps); tercet-sim raft --seed \(seed)")
      elections += simulation.cluster.elections
      truncations += simulation.cluster.truncations
      restores += simulation.cluster.restores
      reads += simulation.readsAnswered
      reverts += simulation.reverts.total
    }
    // Simulations without them prove nothing about them.
    #expect(elections > 0 && truncations > 0 && restores > 0 && reads > 0 && reverts > 0)
  }

  /// About one seed in seventy draws this, so the seeds of a debug build would miss it.
  @Test("a joiner takes a snapshot before it knows any voters", arguments: [102, 157, 220] as [UInt64])
  func earlySnapshot(seed: UInt64) {
    var simulation = RaftSimulation(seed: seed)
    let failure = simulation.run()
    #expect(failure == nil)
    #expect(simulation.earlySnapshots > 0, "the draws have changed: choose a seed that has such a joiner")
  }

  @Test("a leader that resumes from a snapshot is asked to add members")
  func joinersAfterRevert() {
    var simulation = RaftSimulation(seed: 1_799_153_053_412)
    let failure = simulation.run()
    #expect(failure == nil)
    #expect(simulation.reverts.total > 0, "the draws have changed: choose a seed that has such a revert")
  }

  @Test("equal seeds give equal runs")
  func deterministic() {
    for seed: UInt64 in 1...3 {
      var one = RaftSimulation(seed: seed)
      var two = RaftSimulation(seed: seed)
      _ = one.run()
      _ = two.run()
      #expect(one.digest == two.digest && one.steps == two.steps)
    }
  }
}
