import Manager
import Raft
import Support

/// Counts how often this manager has seen the leader change.
package struct LeaderWatch {
  private let gateway: any ManagerGateway
  private let changes: Counter

  /// Polling is enough: a leader lasts seconds at least, while the view changes far more often.
  private static let interval = Swift.Duration.seconds(1)

  package init(gateway: any ManagerGateway, registry: MetricsRegistry) {
    self.gateway = gateway
    changes = registry.counter(
      "tercet_raft_leader_changes_total", help: "Leader changes that this manager has seen."
    )
  }

  /// Watches until it is cancelled.
  package func run() async {
    var last = await gateway.view().leadership.leader
    for await _ in await gateway.changes() {
      let leader = await gateway.view().leadership.leader
      if let leader, leader != last {
        changes.add()
        last = leader
      }
      await nextTick(of: Self.interval)
    }
  }
}
