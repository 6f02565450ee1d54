import ArgumentParser
import Foundation
import LabRunner
import Simulation
import StandardStreams

struct Chaos: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Plays random scenarios on real zones.",
    discussion: """
      Each seed draws a scenario of about a minute of faults and operations. A failed run leaves a directory with its \
      scenario file, which `tercet-sim run --lab` plays again. It needs root; see deploy/docs/chaos.md.

      Exit codes: 0 all runs passed, 1 one failed or the lab cannot start, 64 usage, 130 interrupted.
      """)

  @Option(help: "Begin no more scenarios after this time, counted from the end of the first set-up.")
  var minutes: Double = 10

  @Option(help: "The seed of the first scenario; the others follow it. (default: a random one)")
  var seed: UInt64?

  @Option(help: "How many labs at the same time.")
  var jobs = 1

  @Flag(help: "Print each step and each change of the cluster.")
  var verbose = false

  @Flag(help: "Print the first scenario instead of playing it.")
  var print = false

  @OptionGroup var lab: LabArguments

  func validate() throws {
    guard minutes > 0, minutes <= 100_000 else {
      throw ValidationError("--minutes must be above 0, and 100000 at most")
    }
    guard (1...16).contains(jobs) else { throw ValidationError("--jobs must be from 1 to 16") }
  }

  func run() async throws {
    let first = seed ?? .random(in: 1..<1_000_000_000)
    let isPlone = lab.plone
    let entry: @Sendable (Int) -> LabSeries.Entry? = { number in
      let scenarios = (0...).lazy.map { first &+ $0 }.compactMap { seed in
        Scenario.chaos(seed: seed, isPlone: isPlone).map {
          LabSeries.Entry(scenario: $0, text: $0.text, seed: seed)
        }
      }
      return scenarios.dropFirst(number).first { _ in true }
    }
    if print { return console.write(entry(0)?.text ?? "") }
    let series = LabSeries(
      try lab.options(), comparedSeeds: lab.compare ? LabSeries.defaultSeeds : nil, isVerbose: verbose)
    console.line("chaos from seed \(first) on")
    let seconds = minutes * 60
    let began = Date()
    try await series.play(jobs: jobs, mostFailedStarts: 3) { number, firstSetUp in
      number == 0 || -began.timeIntervalSinceNow - firstSetUp < seconds ? entry(number) : nil
    }
  }
}
