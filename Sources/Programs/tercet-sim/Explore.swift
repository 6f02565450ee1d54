import ArgumentParser
import Simulation
import StandardStreams
import Timing

struct Explore: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Simulates a random cluster scenario for each seed.",
    discussion: """
      The seed determines the machines, the stacks, the load, the operations and the faults. After the \
      faults the cluster must converge and stay healthy. Each failed seed is printed with its violation; \
      `tercet-sim replay --seed N` prints its events, and with --print its scenario. The last line is a summary.

      Ctrl-C stops it and prints the summary so far; a second Ctrl-C stops it at once.

      Exit codes: 0 all invariants held, 1 one was violated or --coverage found a gap, 64 usage, \
      130 interrupted and nothing found.
      """)

  @OptionGroup var range: SeedRange
  @OptionGroup var length: ScenarioLength

  @Flag(help: "Print the speed beside the targets, measured on one processor.")
  var benchmark = false

  @Flag(
    help: """
      Print how often each operation was completed and hit by a fault, and for how much of the time each invariant \
      was in force. Fail if there is a gap. With --tolerated, judge only the time in force.
      """)
  var coverage = false

  mutating func validate() throws {
    if benchmark { range.jobs = 1 }
    if coverage, length.short {
      throw ValidationError("--coverage judges only long scenarios; leave out --short")
    }
  }

  mutating func run() async throws {
    var tally = Tally()
    var covered = Coverage()
    let command = "tercet-sim explore\(length.argument) --seeds 1 --from-seed "
    try await range.each(again: command) { [length] seed in
      var run = ScenarioRun(length.scenario(seed: seed), seed: seed)
      return run.run()
    } then: { outcome in
      tally.add(outcome) { command + "\(outcome.seed)" }
      covered.add(outcome.coverage)
      tally.printProgress()
    }
    let gaps = length.tolerated ? covered.gapsOfToleratedFaults : covered.gaps
    if coverage { report(covered, gaps: gaps) }
    tally.printSummary()
    if benchmark { tally.printSpeed() }
    if tally.failed > 0 { throw ExitCode(1) }
    try Interruption.check()
    if coverage, !gaps.isEmpty { throw ExitCode(1) }
  }

  private func report(_ excused: ExcuseTally) {
    func percent(_ share: Double) -> String { "\((share * 1_000).rounded() / 10)%" }
    for invariant in Invariant.allCases {
      let rest = excused.suspensions(of: invariant).map { ", \($0.excuse.name) \(percent($0.share))" }
      console.line(
        "invariant \(invariant.rawValue): in force \(percent(excused.shareInForce(invariant)))"
          + rest.joined())
    }
    for excuse in Excuse.allCases {
      guard let count = excused.cases[excuse] else { continue }
      console.line("excuse \(excuse.name): \(count) checks. \(excuse.terms.reason)")
    }
  }

  private func report(_ covered: Coverage, gaps: [String]) {
    for (name, count) in covered.rows where !length.tolerated {
      console.line("\(name): \(count.completed) completed, \(count.hit) hit")
    }
    console.line(
      "tolerated faults: \(covered.tolerated.faults) in \(covered.tolerated.runs) of \(covered.runs) runs")
    console.line(
      "unhealed minorities: \(covered.unhealed.runs) runs, \(covered.unhealed.served) served at their end; "
        + "outages of a minute: \(covered.longOutages); seconds with deployers: \(covered.secondsWithDeployers)"
    )
    report(covered.excused)
    guard !gaps.isEmpty else { return }
    let remedy =
      length.tolerated
      ? "find the excuse that took the time in the invariant's line above, and the fault that caused it"
      : "run at least 200 seeds; if a gap stays, correct that episode's prerequisites or weight in Scenario/Drawing"
    console.line(
      """
      FAILED coverage
        \(gaps.joined(separator: "; "))
        \(remedy)
      """)
  }
}
