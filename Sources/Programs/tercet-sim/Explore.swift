import ArgumentParser
import Raft
import Simulation

struct Explore: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Simulates a random cluster scenario for each seed.",
    discussion: """
      The seed determines the cluster, its settings, the load and the faults: partitions of every kind, \
      kills, reboots, stalls, full disks, clocks that drift and jump, and failing services. After the \
      faults the cluster must converge, and stay healthy until two minutes have passed. The last line is a \
      summary.

      Ctrl-C stops it and prints the summary so far; a second Ctrl-C stops it at once.

      Exit codes: 0 all invariants held, 1 one was violated, 64 usage, 130 interrupted and nothing found.
      """)

  @OptionGroup var range: SeedRange

  @Flag(help: "Print the speed beside the targets, measured on one processor.")
  var benchmark = false

  mutating func validate() throws {
    if benchmark { range.jobs = 1 }
  }

  mutating func run() async throws {
    var tally = Tally()
    let command = "tercet-sim explore --seeds 1 --from-seed "
    try await range.each(again: command) { seed in
      var run = ScenarioRun(.drawn(seed: seed), seed: seed)
      return run.run()
    } then: { outcome in
      tally.add(outcome) { command + "\(outcome.seed)" }
      tally.printProgress()
    }
    tally.printSummary()
    if benchmark { tally.printSpeed() }
    if tally.failed > 0 { throw ExitCode(1) }
    try Interruption.check()
  }
}
