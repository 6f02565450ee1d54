import ArgumentParser
import Simulation

/// Which seeds a command goes through, for how long, and where their traces go.
struct SeedRange: ParsableArguments {
  @Option(help: "The first seed.")
  var fromSeed: UInt64 = 1

  @Option(help: "How many worlds; without it, 100, or as many as fit into --minutes.")
  var seeds: UInt64?

  @Option(help: "For how long to go on, in minutes.")
  var minutes: Double?

  @Option(help: "How many worlds at the same time.")
  var jobs = SeedRunner.processors

  @Option(
    help: "Write a line for each seed, with its trace hash, to this file: equal for equal worlds.",
    completion: .file())
  var traces: String?

  /// With a time limit alone, as many as there are.
  private var leastSeeds: UInt64 { seeds ?? (minutes == nil ? 100 : 1) }
  private var end: UInt64 { seeds == nil && minutes != nil ? .max : fromSeed + leastSeeds }

  mutating func validate() throws {
    if seeds == 0 { throw ValidationError("--seeds must be at least 1") }
    try SeedRunner.check(leastSeeds, seedsFrom: fromSeed)
    if let minutes, !(minutes > 0 && minutes <= 10_000) {
      throw ValidationError("--minutes must be more than 0 and at most 10000")
    }
    guard (1...256).contains(jobs) else { throw ValidationError("--jobs must be from 1 to 256") }
  }

  /// A command that tells one world goes through no range.
  func checkSingleSeed(_ seed: UInt64?) throws {
    guard seed == nil || (seeds == nil && minutes == nil && traces == nil) else {
      throw ValidationError("--seed tells one world; leave out --seeds, --minutes and --traces")
    }
  }

  /// Does the work for each seed, as `SeedRunner.each` does, and writes the traces down.
  ///
  /// - Parameter command: what shows the run of a seed again, up to the seed.
  /// - Throws: if the file of the traces cannot be made. After an interruption it returns early.
  func each<Outcome: Traceable>(
    again command: String, work: @escaping @Sendable (UInt64) -> Outcome, then take: (Outcome) -> Void
  ) async throws {
    let file = try traces.map { try TraceFile(path: $0) }
    Interruption.watch()
    await SeedRunner.each(
      from: fromSeed, to: end, jobs: jobs, for: minutes.map { .seconds($0 * 60) }, again: command, work: work
    ) { outcome in
      file?.add(outcome)
      take(outcome)
    }
  }
}

/// What came of the world of a seed.
protocol Traceable: Sendable {
  var seed: UInt64 { get }
  /// A number over everything that happened, in order.
  var traceHash: UInt64 { get }
}

extension Traceable {
  var traceText: String { String(traceHash, radix: 16) }
}

extension ScenarioRun.Outcome: Traceable {}
