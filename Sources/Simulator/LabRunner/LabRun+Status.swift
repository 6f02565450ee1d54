import APIDocuments
import Simulation

extension LabRun {
  /// Runs the real command, because the choice of the manager is its part. It runs in the named manager's zone, or
  /// else in the last one that is up.
  func statusMeets(_ condition: StatusCondition) -> Bool {
    guard let zone = faults.zones(condition.manager ?? .all).last(where: faults.isUp) else { return false }
    let options = condition.manager == nil ? [] : ["--manager", zone.rawValue]
    // A command that fails does not meet the condition, and is run again.
    guard
      let output = try? lab.start(["exec", zone.rawValue, "tercet", "status", "--json"] + options).wait(
        seconds: 15),
      let status = try? JSON.decode(ClusterStatus.self, from: output.utf8)
    else { return false }
    return condition.holds(for: status) { faults.zones($0).map(\.rawValue) }
  }
}
