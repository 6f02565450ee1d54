import ArgumentParser
import StandardStreams
import StoreSimulation

struct Store: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Lives through random worlds of the log store on a disk that fails.",
    discussion: """
      The shipped store, with SQLite under it, on a disk in memory: processes open it, write as a manager does, and \
      end by a kill, a power cut that loses what was not synced, an I/O error, a full disk or a failed sync, at any \
      call and while the store is being opened or made, too. Between them its files are damaged. A seed draws \
      everything. What was acknowledged must be there, and what is damaged must be refused. The last line sums up.

      Ctrl-C ends it with the sum of what was lived so far; a second one at once.

      Exit codes: 0 every promise was kept, 1 one was broken, 64 usage, 130 interrupted and nothing found.
      """)

  @Option(help: "Tell the world of this seed, step by step, and no other.")
  var seed: UInt64?

  @OptionGroup var range: SeedRange

  @Flag(help: "With --seed: tell each call to the disk, too.")
  var all = false

  mutating func validate() throws {
    // SQLite has one source of random numbers in a process.
    range.jobs = 1
    try range.checkSingleSeed(seed)
    if all, seed == nil { throw ValidationError("--all tells the calls of one world; give it a --seed") }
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

  /// What shows a world again, up to its seed.
  static let again = "tercet-sim store --seed "

  private func printTrace(_ seed: UInt64) throws {
    var simulation = LogStoreSimulation(seed: seed, tellsStory: true, tellsCalls: all)
    let outcome = simulation.run()
    for line in outcome.story { console.line(line) }
    if let failure = outcome.failure {
      console.line("\(failure)\(Commit.suffix)")
      throw ExitCode(1)
    }
    console.line("every promise was kept")
  }
}

extension LogStoreSimulation.Outcome: Traceable {}
