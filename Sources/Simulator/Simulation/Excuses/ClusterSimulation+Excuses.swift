import Cluster
import Manager
import Timing

// MARK: Excuses for a period

extension ClusterSimulation {
  /// The excuse for which an invariant, or a part of it, is not checked now; nil while it is in force.
  func suspension(of invariant: Invariant) -> Excuse? {
    func first(_ candidates: KeyValuePairs<Excuse, Bool>) -> Excuse? { candidates.first(where: \.value)?.key }
    return switch invariant {
    case .siteIsServed: site.suspension
    case .statusIsTruthful: first([.unprobedUplink: hasUnprobedOutage])
    case .shortFaultsDoNoHarm: harm.excuse(for: .databases) ?? harm.excuse(for: .services)
    case .tasksStayUntilReplaced: harm.excuse(for: .capacity)
    case .rolloutKeepsMinimum: first([.recentCrash: now - disturbedAt <= Self.crashNoticedWithin])
    case .stoppedServicesReturn: first([.cannotSchedule: !canSchedule])
    case .databaseHasWayOut: first([.newLeader: leader.map(hasQuorum) != true])
    case .plannedStopsAreHeld: first([.unheardNode: isDrawn && now < dataNodesHeardFrom])
    case .noLostRow, .oneWriter, .promoteOnce:
      first([.lostFailover: databaseNames.contains { losses[$0].awaitsRecoveredPrimary }])
    case .oneIngressHolder, .ingressFollowsLog:
      first([.excludedManagers: recovery?.excluded.isEmpty == false])
    case .ingressHasHolder: first([.newLeader: leader.map(couldNameHolder) != true])
    case .ingressReachesPrimary: first([.routedByProvider: provider != nil])
    case .routedNodeServes: first([.routedNodeFailed: provider?.isExcused == true])
    case .providerRateLimit:
      first([.wrongClock: leader.map { machines[$0].clock.wallOffset != .zero } == true])
    default: nil
    }
  }

  func isInForce(_ invariant: Invariant) -> Bool { suspension(of: invariant) == nil }

  /// Call this once a second.
  mutating func sampleExcuses() {
    excused.samples += 1
    for invariant in Invariant.allCases {
      guard let excuse = suspension(of: invariant) else { continue }
      excuse.requireScope(invariant)
      excused.suspended[invariant, default: [:]][excuse, default: 0] += 1
    }
  }
}

// MARK: Excuses for a single case

extension ClusterSimulation {
  mutating func violate(
    _ invariant: Invariant, _ text: String, unless candidates: KeyValuePairs<Excuse, Bool>
  ) {
    if !isExcused(invariant, by: candidates) { violate(invariant, text) }
  }

  /// Grants the first excuse whose condition holds, and returns whether there was one.
  mutating func isExcused(_ invariant: Invariant, by candidates: KeyValuePairs<Excuse, Bool>) -> Bool {
    guard let excuse = candidates.first(where: \.value)?.key else { return false }
    grant(excuse, for: invariant)
    return true
  }

  mutating func grant(_ excuse: Excuse, for invariant: Invariant) {
    excuse.requireScope(invariant)
    if excused.cases[excuse] == nil {
      trace?.note(now, nil, .said("\(excuse.name) excuses \(invariant.rawValue): \(excuse.terms.reason)"))
    }
    excused.cases[excuse, default: 0] += 1
  }
}

extension Excuse {
  fileprivate func requireScope(_ invariant: Invariant) {
    precondition(
      terms.scope.contains(invariant), "the table does not let \(name) excuse \(invariant.rawValue)")
  }
}
