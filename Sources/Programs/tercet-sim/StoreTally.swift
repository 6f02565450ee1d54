import StandardStreams
import StoreSimulation

/// Totals the results of log store simulations, and prints each failure at once.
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
      FAILED log store simulation, seed \(outcome.seed)\(Commit.suffix)
        \(failure)
        again: \(Store.again)\(outcome.seed)
      """)
  }

  /// Prints at most one progress line a minute.
  mutating func printProgress() {
    let now = ContinuousClock().now
    guard now - lastProgress >= .seconds(60) else { return }
    lastProgress = now
    console.diagnostic("\(runs) runs so far, \(rate) a second, \(failed) failed")
  }

  func printSummary() {
    let kinds = counts.faults.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }
    if !kinds.isEmpty { console.line("faults: " + kinds.joined(separator: ", ")) }
    let parts = [
      "\(runs) runs", "\(counts.openings) openings", "\(counts.transactions) transactions",
      "\(counts.survived) interrupted transactions found complete", "\(counts.checkpoints) checkpoints",
      "\(counts.faults["power cuts", default: 0]) power cuts", "\(counts.refused) times damage refused",
      "\(counts.whole) times opened with all it held",
      "\(counts.excepted) undetectable losses", "\(rate) runs a second", "\(failed) failed",
    ]
    console.line(parts.joined(separator: ", "))
  }

  private var rate: Int {
    Int(Double(runs) / max((ContinuousClock().now - start) / .seconds(1), 0.001))
  }
}
