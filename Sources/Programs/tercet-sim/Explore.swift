import ArgumentParser
import Raft
import Simulation

struct Explore: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Lives through random worlds: one for each seed.",
    discussion: """
      A seed draws everything: the cluster and its settings, the load, and the faults — partitions of every kind, \
      kills, reboots, stalls, full disks, clocks that drift and jump, services that fail. Then the faults end, and \
      everything must come right, and stay so until two minutes are over. The last line sums up.

      Ctrl-C ends it with the sum of what was lived so far; a second one at once.

      Exit codes: 0 every promise was kept, 1 one was broken, 64 usage, 130 interrupted and nothing found.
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
