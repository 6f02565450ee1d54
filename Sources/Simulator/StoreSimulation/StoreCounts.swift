/// Statistics of store simulations.
public struct StoreCounts: Hashable, Sendable {
  /// Openings of a store, those that were refused included.
  public internal(set) var openings = 0
  /// Transactions that the store acknowledged.
  public internal(set) var transactions = 0
  /// Transactions that were under way when their process ended, and were found whole.
  public internal(set) var survived = 0
  /// Transfers of the write-ahead log into the main file, those at openings and ends not counted.
  public internal(set) var checkpoints = 0
  /// Injected faults and damage, by name.
  public internal(set) var faults: [String: Int] = [:]
  /// Damaged stores that were refused.
  public internal(set) var refused = 0
  /// Damaged stores that were opened with all that they had held.
  public internal(set) var whole = 0
  /// Damaged stores that were opened with less: the exception that `LogStore` documents.
  public internal(set) var excepted = 0

  public init() {}

  mutating func count(_ fault: String) { faults[fault, default: 0] += 1 }

  /// Adds the counts of two simulations.
  public static func + (one: StoreCounts, other: StoreCounts) -> StoreCounts {
    var sum = one
    sum.openings += other.openings
    sum.transactions += other.transactions
    sum.survived += other.survived
    sum.checkpoints += other.checkpoints
    sum.faults.merge(other.faults, uniquingKeysWith: +)
    sum.refused += other.refused
    sum.whole += other.whole
    sum.excepted += other.excepted
    return sum
  }
}
