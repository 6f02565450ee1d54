import ArgumentParser
import Raft
import Simulation
import StandardStreams

struct Check: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Model-checks the Raft implementation with a few nodes, within bounds.",
    discussion: """
      Tries every order of timers, deliveries, losses, duplicates, slow disks and crashes, breadth first, \
      and checks Raft's invariants in each state. A violation is printed with the shortest path to it.

      Without bounds it runs a series of deep, narrow searches. With any bound it runs one search, in \
      which only the events that you give can happen.

      Exit codes: 0 all invariants held, 1 one was violated, 64 usage.
      """)

  @Option(help: "Nodes, all of them voters: 1 to 4; 3 if not given.")
  var nodes: Int?

  @Option(help: "The highest term: 1 to 5; 2 if not given.")
  var terms: Int?

  @Option(help: "Entries that clients propose.")
  var entries: Int?

  @Option(help: "Crashes of one node; what its disk had not synced is lost.")
  var crashes: Int?

  @Option(help: "Connections that break, losing their messages in flight.")
  var losses: Int?

  @Option(help: "Messages that are delivered twice.")
  var duplicates: Int?

  @Option(help: "Steps whose writes the disk leaves waiting.")
  var lateWrites: Int?

  @Option(help: "Heartbeats that a leader sends.")
  var heartbeats: Int?

  @Option(help: "Linearizable reads.")
  var reads: Int?

  @Flag(help: "Begin with empty disks rather than with a leader in term 1.")
  var fromNothing = false

  @Option(help: "The maximum number of steps.")
  var depth: Int?

  @Option(help: "End a search after this many distinct states; each takes about 250 bytes.")
  var states = 3_000_000

  @Option(help: "Stop after this many minutes.")
  var minutes: Double?

  /// The bounds of a single search; nil for the default series.
  private var bounds: SearchBounds? {
    let given = [nodes, terms, entries, crashes, losses, duplicates, lateWrites, heartbeats, reads]
    guard fromNothing || given.contains(where: { $0 != nil }) else { return nil }
    var bounds = SearchBounds()
    bounds.nodes = nodes ?? 3
    bounds.terms = terms ?? 2
    bounds.entries = entries ?? 0
    bounds.crashes = crashes ?? 0
    bounds.losses = losses ?? 0
    bounds.duplicates = duplicates ?? 0
    bounds.lateWrites = lateWrites ?? 0
    bounds.heartbeats = heartbeats ?? 0
    bounds.reads = reads ?? 0
    bounds.startsWithLeader = !fromNothing
    return bounds
  }

  mutating func validate() throws {
    if let diagnostic = bounds?.diagnostic { throw ValidationError(diagnostic) }
    if let depth, depth < 1 { throw ValidationError("--depth must be at least 1") }
    guard (1...1_000_000_000).contains(states) else {
      throw ValidationError("--states must be from 1 to 1000000000")
    }
    if let minutes, !(minutes > 0 && minutes <= 10_000) {
      throw ValidationError("--minutes must be more than 0 and at most 10000")
    }
  }

  mutating func run() async throws {
    let clock = ContinuousClock()
    let start = clock.now
    let end = minutes.map { start + .seconds($0 * 60) }
    var generated = 0
    var distinct = 0
    var deepest = 0
    var found: ExhaustiveSearch.Counterexample?
    let searches = bounds.map { [("one search", $0)] } ?? SearchSlice.all.map { ($0.name, $0.bounds) }
    for (name, bounds) in searches {
      if let end, clock.now >= end { break }
      let search = explore(bounds, until: end)
      let extent = search.isComplete ? "all there are" : "to depth \(search.depth)"
      console.line("\(name): \(search.distinct) states, \(extent)")
      generated += search.generated
      distinct += search.distinct
      deepest = max(deepest, search.depth)
      found = search.counterexample
      if found != nil { break }
    }
    if let found {
      console.line("broken: \(found.violation)\(Commit.suffix)")
      for step in found.steps { console.line("  \(step)") }
      console.line("again: \(CommandLine.arguments.joined(separator: " "))")
    }
    let seconds = max((clock.now - start) / .seconds(1), 0.001)
    console.line(
      "\(generated) states generated, \(distinct) different, to depth \(deepest), "
        + "\(Int(Double(generated) / seconds)) a second, "
        + (found == nil ? "no rule broken" : "a rule broken"))
    if found != nil { throw ExitCode(1) }
  }

  private func explore(_ bounds: SearchBounds, until end: ContinuousClock.Instant?) -> ExhaustiveSearch {
    var search = ExhaustiveSearch(bounds)
    while search.advance(10_000, maximumDepth: depth ?? .max), search.distinct < states {
      if let end, ContinuousClock.now >= end { break }
    }
    return search
  }
}
