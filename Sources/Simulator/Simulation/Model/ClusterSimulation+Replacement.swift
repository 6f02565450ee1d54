import Cluster
import Manager
import Raft

// MARK: Manager replacement

extension ClusterSimulation {
  /// Sets up a new manager with an empty disk on a machine and requests its admission. It replaces the old
  /// manager unless that was removed already.
  mutating func setUpManager(of index: Int, via asked: Int? = nil) -> UInt64? {
    guard let other = other(than: index, preferring: asked) else { return nil }
    let old = machines[index].id
    kill(index)
    invariants.wiped(old)
    lastIdentity += 1
    machines[index].setUp(newManager: NodeID(lastIdentity))
    start(index)
    return askForAdmission(of: index, via: other)
  }

  private mutating func askForAdmission(of index: Int, via other: Int) -> UInt64 {
    let new = machines[index]
    let member = ManagerMember(
      id: new.id.rawValue, name: new.name, zone: new.zone, address: new.node.address)
    let removed = newestState?.managers.removed ?? []
    let old = new.predecessor.flatMap { removed.contains($0) ? nil : $0 }
    return submit(.managers(ManagerChange(adding: member, removing: old)), to: other)
  }

  /// Removes a machine's manager from the voters. It keeps running until it learns of its removal.
  mutating func removeManager(of index: Int, via asked: Int) -> UInt64? {
    guard let other = other(than: index, preferring: asked) else { return nil }
    return submit(.managers(ManagerChange(removing: machines[index].id)), to: other)
  }

  private func other(than index: Int, preferring asked: Int?) -> Int? {
    let others = others(than: index)
    return others.first { $0 == asked } ?? others.first
  }

  private func others(than index: Int) -> [Int] {
    taken.filter { $0 != index && machines[$0].process != nil }
  }

  /// Replaces the managers that lost their disks or were removed, and retries until they have joined.
  mutating func replaceUnrecognizedManagers() {
    // The step that adds a removed one again is skipped while no other manager runs.
    for index in machines.indices where !taken.contains(index) { _ = setUpManager(of: index) }
    for index in machines.indices where machines[index].predecessor != nil && taken.contains(index) {
      for attempt in 0..<10 where !run(within: .seconds(6), until: { $0.hasJoined(index) }) {
        let others = others(than: index)
        guard !others.isEmpty else { continue }
        _ = askForAdmission(of: index, via: others[attempt % others.count])
      }
    }
  }

  /// Whether any node is drained in the newest state.
  var hasDrained: Bool { newestState?.nodes.values.contains { $0.availability == .drained } == true }

  func hasJoined(_ index: Int) -> Bool {
    guard let managers = newestState?.managers else { return false }
    return managers.joined[machines[index].id] != nil && managers.change == nil
  }
}
