import Cluster
import Timing

// MARK: Snapshots of machines

/// A machine's disks at one moment, as a power cut would have left them.
struct MachineSnapshot: Sendable {
  var databases: SmallMap<String, DatabaseModel>
  var manager: ManagerDiskSnapshot
}

extension ClusterSimulation {
  mutating func takeSnapshot(of index: Int) {
    var databases = machines[index].databases
    for name in databases.keys { databases[name]?.crash(keeping: 0) }
    machines[index].snapshot = MachineSnapshot(databases: databases, manager: managerDiskSnapshot(of: index))
  }

  /// Whether the machine has the only copy, judged by the disks: the managers that run may not know of the
  /// last upgrade or restore.
  func hasOnlyCopy(of name: String, _ index: Int) -> Bool {
    let line = machines[index].databases[name]?.line
    return machines.count { $0.databases[name]?.line == line } == 1
  }

  /// The machine stays off.
  mutating func revert(_ index: Int, _ scope: RevertScope) {
    guard let snapshot = machines[index].snapshot else { return }
    disturbedAt = now
    if machines[index].isOn { powerOff(index) }
    if scope == .machine { revertManagerDisk(of: index, to: snapshot.manager) }
    machines[index].revertedInLife = machines[index].life
    for (name, present) in machines[index].databases {
      let earlier = snapshot.databases[name] ?? DatabaseModel()
      // A snapshot from before its creation, restore or upgrade would take the only copy, which only a backup survives.
      let isOnly = hasOnlyCopy(of: name, index)
      if isDrawn, isOnly && earlier.line != present.line || !present.upgrade.converted.isEmpty {
        grant(.onlyCopy, for: .noLostRow)
        continue
      }
      machines[index].databases[name]?.revert(to: earlier)
      fences[name]?[index] = earlier.epoch
      // A timeline that is on no disk any more may begin again.
      let copies = machines.compactMap { $0.databases[name] }.flatMap { [$0] + $0.upgrade.kept }
      promotions[name] = Dictionary(copies.map { ($0.line, $0.timeline) }, uniquingKeysWith: max)
      noteRevert(of: name, from: present, on: index)
    }
  }
}
