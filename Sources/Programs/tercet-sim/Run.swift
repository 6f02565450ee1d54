import ArgumentParser
import Foundation
import Simulation
import StandardStreams
import Timing

struct Run: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Runs scenario files.",
    discussion: """
      Each file is run with the seed given, or with several from it on. The format is described in simulations/README.md.

      With --lab each file is played once on real zones, which needs root; see deploy/docs/chaos.md.

      Exit codes: 0 all invariants held, 1 one was violated or a file could not be read, 64 usage, 130 a run on the \
      lab was interrupted.
      """)

  @Argument(help: "Scenario files.", completion: .file(extensions: ["scn"]))
  var files: [String]

  @Option(help: "The first seed.")
  var seed: UInt64 = 1

  @Option(help: "How many seeds for each file. (default: 1, or 20 with --compare)")
  var seeds: UInt64?

  @Option(help: "How many runs at the same time. (default: the number of processors, or 1 with --lab)")
  var jobs: Int?

  @Flag(
    help:
      "Print a line for each run, with its trace hash; with --lab, each step and each change of the cluster.")
  var verbose = false

  @Flag(help: "Play the files on real zones, each on a lab that is started and removed for it.")
  var lab = false

  @Flag(help: "Only show which of the files can run on real zones, and why the others cannot.")
  var list = false

  @OptionGroup(title: "With --lab") var labArguments: LabArguments

  mutating func validate() throws {
    guard seeds ?? 1 >= 1 else { throw ValidationError("--seeds must be at least 1") }
    try SeedRunner.check(seeds ?? 1, seedsFrom: seed)
    let mostJobs = lab ? 16 : 256
    guard (1...mostJobs).contains(jobs ?? 1) else {
      throw ValidationError("--jobs must be from 1 to \(mostJobs)")
    }
    guard lab || list || !labArguments.isUsed else {
      throw ValidationError("--plone, --compare, --output, --keep, --source and --after-setup need --lab")
    }
    guard !lab || labArguments.compare || seeds == nil else {
      throw ValidationError("with --lab, --seeds is the number of simulated runs of --compare")
    }
  }

  mutating func run() async throws {
    guard !list else { return try listForLab() }
    guard !lab else { return try await runOnLab() }
    let seeds = seeds ?? 1
    let jobs = jobs ?? SeedRunner.processors
    var tally = Tally()
    // All files are read first: an error in the last one must not wait for an hour of runs.
    let scenarios = try files.map { (path: $0, scenario: try Scenario.read($0)) }
    let isVerbose = verbose
    for (path, scenario) in scenarios {
      let command = "tercet-sim run \(path) --seed "
      await SeedRunner.each(from: seed, to: seed + seeds, jobs: jobs, for: nil, again: command) { seed in
        var run = ScenarioRun(scenario, seed: seed)
        return run.run()
      } then: { outcome in
        tally.add(outcome) { command + "\(outcome.seed)" }
        if isVerbose { console.line("\(path) seed \(outcome.seed): trace \(outcome.traceText)") }
      }
    }
    tally.printSummary()
    if tally.failed > 0 { throw ExitCode(1) }
  }
}

extension Scenario {
  /// Reads a scenario file; an error in it ends the program, with file and line.
  static func read(_ path: String) throws -> Scenario { try readWithText(path).scenario }

  static func readWithText(_ path: String) throws -> (scenario: Scenario, text: String) {
    let text: String
    do {
      text = try String(contentsOfFile: path, encoding: .utf8)
    } catch {
      throw FileFailure(text: "\(path) cannot be read: \(error.localizedDescription)")
    }
    do {
      return (try Scenario(parsing: text, file: path), text)
    } catch {
      throw FileFailure(text: "\(error)")
    }
  }

  struct FileFailure: Error, CustomStringConvertible {
    let text: String
    var description: String { text }
  }
}
