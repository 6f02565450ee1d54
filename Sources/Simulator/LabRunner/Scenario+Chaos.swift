package import Simulation
import Timing

extension Scenario {
  /// A random scenario of what real zones can do; nil if this seed's is not worth a lab.
  package static func chaos(seed: UInt64, isPlone: Bool) -> Scenario? {
    // Real operations take about twice as long as their models.
    let limits = Limits(
      nodes: Scenario(name: "").nodes, pace: 2, lastingFaults: false,
      setting: { $0.isDrawnOnLab(isPlone: isPlone) },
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
    let steps = scenario.stepsForLab
    // About the time that the first backups take.
    if steps.count > scenario.steps.count { scenario.load.until = scenario.load.until + .seconds(20) }
    scenario.steps = steps
    let incidents = scenario.steps.flatMap(\.incidents)
    // Half an hour has room for about twenty runs, so most should put data at stake.
    let isWorthwhile = isPlone || seed % 4 == 0 || incidents.contains(where: \.transfersData)
    return isWorthwhile && incidents.contains(where: \.isFault) ? scenario : nil
  }

  /// The first backups come before all faults. A real one is slow, and a restore would end it and find nothing.
  /// Each later step therefore counts from the one before.
  private var stepsForLab: [Step] {
    var protections: [Incident] = []
    var backups: [Incident] = []
    for incident in steps.flatMap(\.incidents) where !(protections + backups).contains(incident) {
      guard case .operate(let operation, _) = incident else { continue }
      switch operation {
      case .stack(.deploy) where protections.isEmpty, .database(.protect, _), .volume(.protect, _, _),
        .volume(.protectJointly, _, _):
        protections.append(incident)
      case .database(.backup, _), .volume(.backup, _, _): backups.append(incident)
      default: break
      }
    }
    var result: [Step] = []
    var rest = steps
    if !backups.isEmpty {
      result = protections.map { Step(.then(.seconds(1)), [$0]) } + [Step(.then(.seconds(3)), backups)]
      result.append(Step(.then(.seconds(2)), [.operate(.purge(path: "/backing-up"), via: nil)]))
      result.append(
        Step(.when(.operation(nil), within: .seconds(45)), [.operate(.purge(path: "/backed-up"), via: nil)]))
      // The stack's first deployment would take the backups away again.
      if let first = rest.firstIndex(where: { $0.incidents.first == protections.first }) {
        rest.remove(at: first)
      }
    }
    var last = Duration.zero
    for var step in rest {
      switch step.trigger {
      case .at(let time):
        step.trigger = .then(.milliseconds(min(time.milliseconds - last.milliseconds, 15_000)))
        last = time
      case .when(.bound(let bound), _) where !bound.measure.isVisibleOnLab:
        step.trigger = .then(.milliseconds(100))
      case .when, .then: break
      }
      result.append(step)
    }
    if case .then(let delay)? = result.first?.trigger { result[0].trigger = .at(delay) }
    return result
  }
}

extension Scenario.ScenarioSetting {
  fileprivate func isDrawnOnLab(isPlone: Bool) -> Bool {
    // Another tolerance takes a new lab, and the check of growth needs an old one.
    if case .tolerance = self { !isPlone } else { isPossibleOnLab(isPlone: isPlone) }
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
    // A takeover would excuse lost rows. `LabRun.revert` never makes it necessary.
    case .operate(.takeOver, _): false
    // These incidents end driver faults.
    case .docker(_, .healthy), .varnish(_, .healthy), .haproxy(_, .healthy): false
    // Six backends do not fit on a small machine, and Solr's data cannot leave its node.
    case .operate(.scale, _) where isPlone, .operate(.forget, _) where isPlone: false
    // The next scenario would need a new lab.
    case .operate(.tolerance, _) where isPlone: false
    default: obstacleOnLab(isPlone: isPlone) == nil
    }
  }
}
