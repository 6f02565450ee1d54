public import Cluster
import Manager

// MARK: Resolving targets

extension ClusterSimulation {
  /// The indices of the machines that the target currently selects; may be empty.
  func machines(_ target: Target) -> [Int] {
    switch target {
    case .all: Array(machines.indices)
    case .zone(let zone): machines.indices.filter { machines[$0].zone == zone }
    case .named(let name):
      machines.firstIndex { $0.name == name }.map { [$0] } ?? machines(.zone(name))
    case .leader: leader.map { [$0] } ?? []
    case .follower:
      machines.indices.first { machines[$0].process?.manager.isLeader == false }.map { [$0] } ?? []
    case .primary: databaseMembers.first.map { [$0] } ?? []
    case .secondary: databaseMembers.dropFirst().first.map { [$0] } ?? []
    case .lastKilled: lastKilled
    case .witness: machines.indices.filter { !machines[$0].node.runsContainers }
    case .lost: machines.indices.first { machines[$0].disk.isLost }.map { [$0] } ?? []
    }
  }

  /// The newest state that any running manager has.
  public var newestState: State? {
    // By the cached status, so that only one state is copied.
    let running = machines.indices.filter { machines[$0].process != nil }
    let newest = running.max { machines[$0].status.appliedIndex < machines[$1].status.appliedIndex }
    return newest.flatMap { machines[$0].process?.manager.state }
  }

  private var databaseMembers: [Int] {
    guard let members = newestState?.databases.values.first?.members else { return [] }
    return members.compactMap { name in machines.firstIndex { $0.name == name } }
  }
}
