import StandardStreams
import StoreSimulation

/// Adds up what worlds of the store came to, and prints what went wrong as soon as it is known.
struct StoreTally {
  private(set) var failed = 0
  private var runs = 0
  private var counts = StoreCounts()
  private let start = ContinuousClock().now
  private var lastProgress = ContinuousClock().now

  mutating func add(_ outcome: LogStoreSimulation.Outcome) {
    runs += 1
    counts = counts + outcome.counts
    guard let failure = outcome.failure else { return }
    failed += 1
    console.line(
      """
      FAILED store world, seed \(outcome.seed)\(Commit.suffix)
        \(failure)
        again: \(Store.again)\(outcome.seed)
      """)
  }

  /// A line a minute, for whoever waits.
  mutating func printProgress() {
    let now = ContinuousClock().now
    guard now - lastProgress >= .seconds(60) else { return }
    lastProgress = now
    console.diagnostic("\(runs) worlds so far, \(rate) a second, \(failed) failed")
  }

  func printSummary() {
    let kinds = counts.faults.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }
    if !kinds.isEmpty { console.line("faults: " + kinds.joined(separator: ", ")) }
    let parts = [
      "\(runs) worlds", "\(counts.openings) openings", "\(counts.transactions) transactions",
      "\(counts.survived) found whole that were under way", "\(counts.checkpoints) checkpoints",
      "\(counts.faults["power cuts", default: 0]) power cuts", "\(counts.refused) times damage refused",
      "\(counts.whole) times opened with all it held",
      "\(counts.excepted) times less that nothing could tell", "\(rate) worlds a second", "\(failed) failed",
    ]
    console.line(parts.joined(separator: ", "))
  }

  private var rate: Int {
    Int(Double(runs) / max((ContinuousClock().now - start) / .seconds(1), 0.001))
  }
}
