import Simulation
import Synchronization

extension LabRun {
  /// Returns false if no zone of the target has a snapshot.
  ///
  /// A random scenario has no operator to choose a copy, and must lose no row. So there a revert that the cluster
  /// cannot survive by itself is only a power cut.
  func revert(_ target: Target, _ scope: RevertScope) throws(Finding) -> Bool {
    let zones = faults.zones(target).filter { faults.snapshots[$0] != nil }
    try faults.keepPowerOff(zones)
    for zone in zones {
      guard let snapshot = faults.snapshots[zone], zone.hasData || scope == .machine else { continue }
      let revert = ClientHistory.Revert(zone: zone, snapshot: snapshot, time: observer.now)
      let roles = observer.roles(of: workload.login.name)
      let hasOnlyCopy = roles.primary == zone && roles.mode != .sync
      if scenario.allowsMisses, hasOnlyCopy || !checks.history.isSurvivable(revert) {
        observer.note(.said("it is not reverted, because rows could be lost"), in: zone)
        continue
      }
      try lab.run("revert", zone.rawValue, scope.rawValue)
      clients.history.withLock { $0.reverts.append(revert) }
    }
    return !zones.isEmpty
  }
}
