import Cluster
import Raft

/// The controllers' wait after an upgrade of all nodes at once. The daemons never start in the same instant, and a
/// node whose daemon is late still serves, so it must not count as lost.
struct UpgradeGrace: Sendable {
  static let duration = Duration.seconds(30)

  /// An index at which the state is operable. An older program exits before it can report that index.
  private let index: Index
  private let end: Instant

  init(operableAt index: Index, at now: Instant) {
    self.index = index
    end = now + Self.duration
  }

  /// A node that was lost before the upgrade is not waited for.
  func isOver(_ state: State, reports: SortedMap<String, Report>, at now: Instant) -> Bool {
    now >= end
      || state.nodes.values.allSatisfy { $0.health != .ready || reports[$0.name]?.appliedIndex ?? 0 >= index }
  }
}
