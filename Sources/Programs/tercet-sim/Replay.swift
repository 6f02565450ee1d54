import ArgumentParser
import Simulation
import StandardStreams
import Timing

struct Replay: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Runs one simulation and prints its events.",
    discussion: """
      With --at the simulation stops at that time, and the state of every machine is printed.

      Exit codes: 0 all invariants held, 1 one was violated or the file could not be read, 64 usage.
      """)

  @Argument(help: "A scenario file; without it, the seed's random scenario.")
  var file: String?

  @Option(help: "The seed.")
  var seed: UInt64 = 1

  @OptionGroup var length: ScenarioLength

  @Option(help: "Print only events from this time on, in simulated seconds.")
  var from: Double = 0

  @Option(help: "Print only events up to this time.")
  var to: Double = .infinity

  @Option(help: "Stop at this time and print the state of every machine.")
  var at: Double?

  @Flag(help: "Print each index that a machine applies and each link that is cut, too.")
  var all = false

  @Flag(name: .customLong("print"), help: "Print the scenario as a file, and do not run it.")
  var printsScenario = false

  mutating func validate() throws {
    if let at, !(at >= 0 && at < 1e9) { throw ValidationError("--at must be a time in seconds, from 0 on") }
  }

  mutating func run() async throws {
    let scenario = try length.scenario(file: file, seed: seed)
    if printsScenario { return console.write(scenario.text) }
    var run = ScenarioRun(scenario, seed: seed, trace: Trace(keepsMessages: false))
    let end = at.map { Instant(nanoseconds: Int64($0 * 1e9)) }
    let outcome = run.run(until: end ?? .never)
    let names = run.simulation.machines.map(\.name)
    for line in run.simulation.trace?.lines ?? [] {
      let seconds = Double(line.time.nanoseconds) / 1e9
      guard seconds >= from, seconds <= to else { continue }
      switch line.kind {
      case .applied where !all, .cut where !all, .mended where !all: continue
      default: break
      }
      console.line(line.text(names: names))
    }
    if at != nil { for text in run.simulation.portrait { console.line(text) } }
    if let failure = outcome.failure {
      console.line("\(failure)\(Commit.suffix)")
      throw ExitCode(1)
    }
    if at == nil { console.line("all invariants held") }
  }
}
