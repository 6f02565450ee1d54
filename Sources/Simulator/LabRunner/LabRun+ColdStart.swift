import Foundation
import Simulation
import Timing

// MARK: `begin cold`

extension Lab {
  /// The set-up has let the managers form a cluster. This leaves them stopped, as if they had never run.
  func resetManagers() throws(Finding) {
    let zones = Zone.allCases.map(\.rawValue)
    try run(together: zones.map { ["kill", $0] })
    try run(together: zones.map { ["manager", $0, "wipe"] })
    for zone in Zone.allCases { truncate(layout.path(zone, "log/tercetd.log"), 0) }
  }
}

extension LabRun {
  /// Starts the managers, and returns the steps that are left.
  ///
  /// One that the first step ends at time zero is not started at all: it might meet the others before the signal came.
  func startCold() throws(Finding) -> [Scenario.Step] {
    var steps = scenario.steps
    var late: Set<Zone> = []
    if steps.first?.trigger == .at(.zero) {
      steps[0].incidents.removeAll { incident in
        switch incident {
        case .stop(let target), .kill(let target): late.formUnion(faults.zones(target))
        default: return false
        }
        return true
      }
    }
    for zone in late {
      observer.note(.ended, in: zone)
      faults.begin(.manager, zone)
    }
    try lab.run(together: Set(Zone.allCases).subtracting(late).map { ["manager", $0.rawValue, "start"] })
    return steps
  }
}
