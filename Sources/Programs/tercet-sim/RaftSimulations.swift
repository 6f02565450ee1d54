import ArgumentParser
import Simulation
import StandardStreams

struct RaftSimulations: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "raft",
    abstract: "Runs a random simulation of the Raft core alone for each seed.",
    discussion: """
      Simulates one to five voters, with learners and membership changes, on networks that lose, duplicate \
      and delay messages for seconds. The settings are small enough to reach every limit: messages in \
      flight, uncommitted bytes, and snapshots in one-byte chunks. Raft's invariants are checked after \
      each step. After the faults the cluster must recover. The last line is a summary.

      Exit codes: 0 all invariants held, 1 one was violated, 64 usage, 130 interrupted and nothing found.
      """)

  @Option(help: "Run only this seed, and print each step.")
  var seed: UInt64?

  @OptionGroup var range: SeedRange

  mutating func validate() throws { try range.checkSingleSeed(seed) }

  mutating func run() async throws {
    if let seed { return try printTrace(seed) }
    var reached = Reached()
    let command = "tercet-sim raft --seed "
    try await range.each(again: command) { seed in
      var simulation = RaftSimulation(seed: seed)
      let failure = simulation.run()
      return Outcome(simulation, failure)
    } then: { outcome in
      reached.add(outcome.simulation)
      guard let failure = outcome.failure else { return }
      reached.failed += 1
      console.line(
        """
        FAILED Raft simulation, seed \(outcome.seed), step \(outcome.simulation.steps)\(Commit.suffix)
          \(failure)
          again: \(command)\(outcome.seed)
        """)
    }
    console.line(reached.text)
    if reached.failed > 0 { throw ExitCode(1) }
    try Interruption.check()
  }

  private func printTrace(_ seed: UInt64) throws {
    var simulation = RaftSimulation(seed: seed, keepsTrace: true)
    let failure = simulation.run()
    for line in simulation.trace { console.line(line) }
    if let failure {
      console.line("\(failure)\(Commit.suffix)")
      throw ExitCode(1)
    }
    console.line("all invariants held")
  }

  private struct Outcome: Traceable {
    let simulation: RaftSimulation
    let failure: String?
    var seed: UInt64 { simulation.seed }
    var traceHash: UInt64 { simulation.digest }

    init(_ simulation: RaftSimulation, _ failure: String?) {
      self.simulation = simulation
      self.failure = failure
    }
  }

  /// Coverage counters: a run without truncations, for example, proves nothing about truncation.
  private struct Reached {
    var runs = 0
    var steps = 0
    var elections = 0
    var truncations = 0
    var restores = 0
    var reads = 0
    var committed: UInt64 = 0
    var failed = 0

    mutating func add(_ simulation: RaftSimulation) {
      runs += 1
      steps += simulation.steps
      elections += simulation.cluster.elections
      truncations += simulation.cluster.truncations
      restores += simulation.cluster.restores
      reads += simulation.readsAnswered
      committed += simulation.cluster.committedIndex
    }

    var text: String {
      "\(runs) runs, \(steps) steps, \(elections) elections, \(truncations) truncations, "
        + "\(restores) snapshots restored, \(reads) reads, \(committed) entries committed, \(failed) failed"
    }
  }
}
