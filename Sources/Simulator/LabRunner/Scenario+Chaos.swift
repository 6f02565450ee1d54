import Raft
package import Simulation

extension Scenario {
  /// A random scenario of what real zones can do; nil if this seed's is not worth a lab.
  package static func chaos(seed: UInt64, isPlone: Bool) -> Scenario? {
    // Real operations take about twice as long as their models.
    let limits = Limits(
      nodes: Scenario(name: "").nodes, pace: 2, setting: { $0.isPossibleOnLab(isPlone: isPlone) },
      incident: { $0.isDrawnOnLab(isPlone: isPlone) })
    var scenario = Scenario.drawn(seed: seed, within: limits)
    scenario.name = "chaos-\(seed)"
    scenario.links.removeAll { !$0.quality.isPossibleOnLab }
    // The probes are load enough, and the processors are needed for the operations.
    scenario.load.clients = min(scenario.load.clients, 2)
    scenario.load.requestsPerSecond = min(scenario.load.requestsPerSecond, 5)
    if isPlone {
      scenario.load.mix.removeAll { [.drain, .forget].contains($0.kind) }
      // Plone and Solr take long to start.
      scenario.eventually?.within = .seconds(300)
    }
    for place in scenario.steps.indices {
      if case .when(.bound(let bound), _) = scenario.steps[place].trigger, !bound.measure.isVisibleOnLab {
        scenario.steps[place].trigger = .then(.milliseconds(100))
      }
    }
    let incidents = scenario.steps.flatMap(\.incidents)
    // Half an hour has room for about twenty runs, so most should put data at stake.
    let isWorthwhile = isPlone || seed % 4 == 0 || incidents.contains(where: \.transfersData)
    return isWorthwhile && incidents.contains(where: \.isFault) ? scenario : nil
  }
}

extension Incident {
  fileprivate var transfersData: Bool {
    switch self {
    case .operate(.database(let operation, _), _):
      [.restore, .restoreToTime, .restoreBeside, .copy].contains(operation)
    case .operate(.volume(let operation, _, _), _):
      [.move, .restore, .restoreBeside, .restoreJointly, .restoreElsewhere].contains(operation)
    default: false
    }
  }

  fileprivate func isDrawnOnLab(isPlone: Bool) -> Bool {
    switch self {
    // A wiped manager has to be replaced, which the lab cannot do.
    case .wipe: false
    // The check of growth would take a kept copy for a leak.
    case .snapshot where isPlone, .revert where isPlone: false
    // It would excuse lost rows. `LabRun.revert` never makes it necessary.
    case .operate(.takeOver, _): false
    // They end driver faults.
    case .docker(_, .healthy), .varnish(_, .healthy), .haproxy(_, .healthy): false
    // Six backends do not fit on a small machine, and Solr's data cannot leave its node.
    case .operate(.scale, _) where isPlone, .operate(.forget, _) where isPlone: false
    default: obstacleOnLab(isPlone: isPlone) == nil
    }
  }
}
