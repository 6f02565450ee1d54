/// For how long excuses have suspended each invariant, and how many single cases they have let pass.
public struct ExcuseTally: Sendable {
  /// One a simulated second.
  var samples = 0
  var suspended: [Invariant: [Excuse: Int]] = [:]
  public internal(set) var cases: [Excuse: Int] = [:]

  mutating func add(_ other: ExcuseTally) {
    samples += other.samples
    suspended.merge(other.suspended) { $0.merging($1, uniquingKeysWith: +) }
    cases.merge(other.cases, uniquingKeysWith: +)
  }

  /// The share of the time, from 0 to 1, for which no excuse suspended it.
  public func shareInForce(_ invariant: Invariant) -> Double {
    1 - Double(suspended[invariant]?.values.reduce(0, +) ?? 0) / Double(max(1, samples))
  }

  /// The shares of the remaining time, in the order of the table.
  public func suspensions(of invariant: Invariant) -> [(excuse: Excuse, share: Double)] {
    Excuse.allCases.compactMap { excuse in
      suspended[invariant]?[excuse].map { (excuse, Double($0) / Double(samples)) }
    }
  }
}
