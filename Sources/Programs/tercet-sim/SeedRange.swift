import ArgumentParser
import Simulation

/// The options that select seeds, a time limit and a trace file.
struct SeedRange: ParsableArguments {
  @Option(help: "The first seed.")
  var fromSeed: UInt64 = 1

  @Option(help: "How many seeds to run. (default: 100, or as many as fit into --minutes)")
  var seeds: UInt64?

  @Option(help: "The time limit, in minutes.")
  var minutes: Double?

  @Option(help: "How many simulations at the same time.")
  var jobs = SeedRunner.processors

  @Option(
    help: "Write a line for each seed, with its trace hash, to this file. Identical runs have equal hashes.",
    completion: .file())
  var traces: String?

  /// With only a time limit, the range is open-ended and needs just one seed.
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

  /// Rejects range options together with `--seed`.
  func checkSingleSeed(_ seed: UInt64?) throws {
    guard seed == nil || (seeds == nil && minutes == nil && traces == nil) else {
      throw ValidationError("--seed runs one simulation; leave out --seeds, --minutes and --traces")
    }
  }

  /// Runs `work` for each seed, like `SeedRunner.each`, and records the trace hashes.
  ///
  /// - Parameter command: reproduces a run when the seed is appended.
  /// - Throws: if the trace file cannot be created. After an interruption it returns early.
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

/// The result of one seed's simulation.
protocol Traceable: Sendable {
  var seed: UInt64 { get }
  /// A hash of all events, in order.
  var traceHash: UInt64 { get }
}

extension Traceable {
  var traceText: String { String(traceHash, radix: 16) }
}

extension ScenarioRun.Outcome: Traceable {}
