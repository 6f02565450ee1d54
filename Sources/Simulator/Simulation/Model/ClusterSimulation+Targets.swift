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
      machine(named: name).map { [$0] } ?? machines(.zone(name))
    case .leader: leader.map { [$0] } ?? []
    case .follower:
      machines.indices.first { machines[$0].process?.read { $0.isLeader } == false }.map { [$0] } ?? []
    case .primary: machines(.primaryOf(ExampleStack.database))
    case .secondary: machines(.secondaryOf(ExampleStack.database))
    case .primaryOf(let database): Array(members(of: database).prefix(1))
    case .secondaryOf(let database): Array(members(of: database).dropFirst())
    case .lastKilled: lastKilled
    case .witness: machines.indices.filter { !machines[$0].configuration.node.runsContainers }
    case .lost: machines.indices.first { machines[$0].disk.isLost }.map { [$0] } ?? []
    }
  }

  func machine(named name: String?) -> Int? { machines.indices.first { machines[$0].name == name } }

  /// The newest state that any running manager has.
  public var newestState: State? { newest { $0.state } }

  /// A part of the manager that has the newest state, without a copy of the rest.
  func newest<Part>(_ part: (Manager) -> Part) -> Part? {
    guard let index = newestMachine else { return nil }
    return machines[index].process?.read(part)
  }

  var newestDatabases: SortedMap<String, Database>? { newest { $0.state.databases } }
  var newestNodes: SortedMap<String, Node>? { newest { $0.state.nodes } }

  private var newestMachine: Int? {
    var best: Int?
    for index in machines.indices where machines[index].process != nil {
      if let best, machines[best].status.appliedIndex >= machines[index].status.appliedIndex { continue }
      best = index
    }
    return best
  }

  private func members(of database: String) -> [Int] {
    newestDatabases?[database]?.members.compactMap { machine(named: $0) } ?? []
  }
}
