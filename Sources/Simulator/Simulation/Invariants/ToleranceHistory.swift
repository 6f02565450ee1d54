import Cluster
import Timing

/// The tolerances that were in force, from which the invariants take their bounds.
struct ToleranceHistory: Sendable {
  private(set) var present = Tolerance.shortest
  private var former: [(tolerance: Tolerance, until: Instant)] = []

  mutating func note(_ tolerance: Tolerance, at now: Instant) {
    guard tolerance != present else { return }
    former.append((present, now))
    present = tolerance
  }

  func longest(since start: Instant) -> Tolerance {
    former.reduce(present) { $1.until >= start ? max($0, $1.tolerance) : $0 }
  }
}

extension ClusterSimulation {
  /// Whether a wait has outlasted its bound at the shortest tolerance by more than a longer tolerance explains.
  func isOverdue(since start: Instant, bound: Duration) -> Bool {
    now - start > tolerances.longest(since: start).extending(bound)
  }
}
