import Cluster
import Manager
package import Raft

/// A run's externally visible availability, recorded alike in the simulator and on real zones.
package struct Availability: Sendable {
  package struct Sample: Sendable {
    package var time: Instant
    /// A running manager leads, and a majority follows it.
    package var hasLeader: Bool
    /// The log has the database in the mode `sync`.
    package var isReplicated: Bool

    package init(time: Instant, hasLeader: Bool, isReplicated: Bool) {
      self.time = time
      self.hasLeader = hasLeader
      self.isReplicated = isReplicated
    }
  }

  /// The time between two samples, and between two of the probe's inserts at each server.
  package static let interval = Duration.milliseconds(100)

  package var samples: [Sample] = []
  /// When a server acknowledged rows.
  package var writes: [Instant] = []
  /// When the scenario's steps were taken.
  package var steps: [Instant] = []
  package var failovers: UInt64 = 0
  package var switchovers: UInt64 = 0
  /// The database's mode at the end, and the position of its primary among the scenario's nodes.
  package var mode: Scenario.ModeName?
  package var primary: Int?

  package init() {}
}

extension ClusterSimulation {
  /// Takes a sample and offers every server a row, until the run ends.
  mutating func sampleAvailability() {
    let database = newestState?.databases[ExampleStack.database]
    let mode = database.map { Scenario.ModeName($0.mode) }
    let sample = Availability.Sample(time: now, hasLeader: hasFollowedLeader, isReplicated: mode == .sync)
    let primary = machines.firstIndex { $0.name == database?.primary }
    availability?.samples.append(sample)
    availability?.mode = mode
    availability?.primary = primary
    // Above the load's rows, and below the one of the goal `fresh-row`.
    for index in machines.indices { insert(1 << 62 | sequence, into: ExampleStack.database, at: index) }
    schedule(.sample, after: Availability.interval)
  }

  private var hasFollowedLeader: Bool {
    guard let leader, !machines[leader].isPaused else { return false }
    let id = machines[leader].id
    return machines.count { !$0.isPaused && $0.process?.manager.raft.leader == id } > machines.count / 2
  }
}
