import ArgumentParser
import Simulation
import StandardStreams

struct CheckDatabase: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Model-checks the database protocol, within bounds.",
    discussion: """
      Runs the real state machine, controllers and reconciler against a small model of Postgres, and tries commits, \
      faults and delays at every point, breadth first. No acknowledged commit may be lost or deleted, and from every \
      state the healed cluster must replicate the database, by itself or after the command that the status names. A \
      violation is printed with the shortest path to it.

      Without bounds it runs a series of narrow searches. With any bound it runs one search, in which only the events \
      that you give can happen.

      Exit codes: 0 all invariants held, 1 one was violated, 64 usage.
      """)

  @Flag(help: "Add the searches that take minutes to the series.")
  var full = false

  @Option(help: "Commits of clients: 0 to 7. Each other count is from 0 to 3.")
  var commits: UInt8 = 0

  @Option(help: "Power cuts of one of the three nodes.")
  var crashes: UInt8 = 0

  @Option(help: "Ends of a manager or of a server alone.")
  var kills: UInt8 = 0

  @Option(help: "Cuts of one link, or of both links of a node.")
  var cuts: UInt8 = 0

  @Option(help: "Snapshots, each of which may be put back after a power cut.")
  var reverts: UInt8 = 0

  @Option(help: "Planned switchovers.")
  var switchovers: UInt8 = 0

  @Option(help: "Runs of a command that the status names, before the faults have ended.")
  var remedies: UInt8 = 0

  @Option(help: "Steps that fail, before or after their effect.")
  var failures: UInt8 = 0

  @Option(help: "Times that a node's reports, log, observations or steps, or the WAL stream, stand still.")
  var delays: UInt8 = 0

  @Flag(help: "Give the database `relax_after: never`.")
  var neverRelax = false

  @Flag(help: "Try the cluster's own activities in every order.")
  var everyOrder = false

  @Flag(help: "Let time pass in jumps of 1 s and 6 s too, not only in jumps that outlast every timeout.")
  var shortJumps = false

  @Option(help: "End a search after this many distinct states.")
  var states = 50_000_000

  /// The bounds of a single search; nil for the series.
  private var bounds: DatabaseSearchBounds? {
    var bounds = DatabaseSearchBounds()
    bounds.budget.commits = commits
    bounds.budget.crashes = crashes
    bounds.budget.kills = kills
    bounds.budget.cuts = cuts
    bounds.budget.reverts = reverts
    bounds.budget.switchovers = switchovers
    bounds.budget.remedies = remedies
    bounds.budget.failures = failures
    bounds.budget.delays = delays
    bounds.relaxes = !neverRelax
    bounds.triesEveryOrder = everyOrder
    bounds.hasShortJumps = shortJumps
    return bounds == DatabaseSearchBounds() ? nil : bounds
  }

  mutating func validate() throws {
    if let diagnostic = bounds?.diagnostic { throw ValidationError(diagnostic) }
    if full, bounds != nil { throw ValidationError("--full runs a series of searches; leave the bounds out") }
    if reverts > 0, crashes == 0 {
      throw ValidationError("only a node that is off is reverted; add --crashes")
    }
    guard (1...1_000_000_000).contains(states) else {
      throw ValidationError("--states must be from 1 to 1000000000")
    }
  }

  mutating func run() async throws {
    let slices = DatabaseSearchSlice.small + (full ? DatabaseSearchSlice.large : [])
    var total = 0
    for (name, bounds) in bounds.map({ [("one search", $0)] }) ?? slices.map({ ($0.name, $0.bounds) }) {
      let start = ContinuousClock.now
      var search = DatabaseSearch(bounds)
      while search.advance(10_000), search.distinct < states {}
      total += search.distinct
      console.line(
        "\(name): \(search.distinct) states, \(search.isComplete ? "all there are" : "to depth \(search.depth)"), "
          + "\(search.distinctHealing) more after healing, \(Int((ContinuousClock.now - start) / .seconds(1))) s"
      )
      guard let found = search.counterexample else { continue }
      console.line("broken: \(found.violation)\(Commit.suffix)")
      for step in found.steps { console.line("  \(step)") }
      console.line("again: \(CommandLine.arguments.joined(separator: " "))")
      throw ExitCode(1)
    }
    console.line("\(total) different states, no rule broken")
  }
}
