import ArgumentParser
import Foundation
import Simulation
import StandardStreams
import Timing

struct Render: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Draws one simulation as an HTML timeline.",
    discussion: """
      The page is a single file that needs no network. It has a row for each machine, grouped by zone, and \
      shows the leader, stopped and frozen machines, votes and entries in flight, the faults, and any \
      violated invariant.

      Exit codes: 0 the page is written, 1 it could not be, 64 usage.
      """)

  @Argument(help: "A scenario file; without it, the seed's random scenario.")
  var file: String?

  @Option(help: "The seed.")
  var seed: UInt64 = 1

  @Option(name: .shortAndLong, help: "Where to write the page.", completion: .file(extensions: ["html"]))
  var output = "timeline.html"

  mutating func run() async throws {
    let scenario = try file.map { try Scenario.read($0) } ?? .drawn(seed: seed)
    var run = ScenarioRun(scenario, seed: seed, trace: Trace(keepsMessages: true))
    let outcome = run.run()
    let page = try TimelinePage(run: run, outcome: outcome).html()
    do {
      try page.write(toFile: output, atomically: true, encoding: .utf8)
    } catch {
      throw Scenario.FileFailure(text: "\(output) cannot be written: \(error.localizedDescription)")
    }
    console.line("\(output): \(outcome.time.milliseconds / 1_000) s of \(scenario.name), seed \(seed)")
  }
}
