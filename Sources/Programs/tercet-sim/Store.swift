import ArgumentParser
import StandardStreams
import StoreSimulation

struct Store: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Simulates the log store on a failing disk for each seed.",
    discussion: """
      Runs the real log store and SQLite on a disk in memory. Processes open the store, write as a manager \
      does, and end by a kill, a power cut that loses unsynced data, an I/O error, a full disk or a failed \
      sync. That can happen at any call, also while the store is opened or created. Files are damaged \
      between processes. The seed determines everything. Acknowledged writes must survive, and damage must \
      be refused. The last line is a summary.

      Ctrl-C stops it and prints the summary so far; a second Ctrl-C stops it at once.

      Exit codes: 0 all invariants held, 1 one was violated, 64 usage, 130 interrupted and nothing found.
      """)

  @Option(help: "Run only this seed, and print each step.")
  var seed: UInt64?

  @OptionGroup var range: SeedRange

  @Flag(help: "With --seed: print each call to the disk, too.")
  var all = false

  mutating func validate() throws {
    // SQLite has one source of random numbers in a process.
    range.jobs = 1
    try range.checkSingleSeed(seed)
    if all, seed == nil { throw ValidationError("--all prints the calls of one simulation; add --seed") }
  }

  mutating func run() async throws {
    if let seed { return try printTrace(seed) }
    var tally = StoreTally()
    try await range.each(again: Self.again) { seed in
      var simulation = LogStoreSimulation(seed: seed)
      return simulation.run()
    } then: { outcome in
      tally.add(outcome)
      tally.printProgress()
    }
    tally.printSummary()
    if tally.failed > 0 { throw ExitCode(1) }
    try Interruption.check()
  }

  /// The command that reproduces a run, without the seed.
  static let again = "tercet-sim store --seed "

  private func printTrace(_ seed: UInt64) throws {
    var simulation = LogStoreSimulation(seed: seed, tellsStory: true, tellsCalls: all)
    let outcome = simulation.run()
    for line in outcome.story { console.line(line) }
    if let failure = outcome.failure {
      console.line("\(failure)\(Commit.suffix)")
      throw ExitCode(1)
    }
    console.line("all invariants held")
  }
}

extension LogStoreSimulation.Outcome: Traceable {}
