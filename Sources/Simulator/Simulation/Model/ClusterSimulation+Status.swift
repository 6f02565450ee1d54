import APIDocuments
import Cluster
import Manager
import ServerSupport
import Timing

// MARK: `Invariant.statusIsTruthful`

struct StatusRule: Sendable {
  var nextCheck = Instant.origin
  /// The checks, one a second, since the site was last well or the status last had a problem.
  var silentSeconds = 0
  var outage = OutageRule()
  /// The outages that have lasted for a minute.
  var longOutages = 0
}

extension ClusterSimulation {
  /// A hung server, the slowest fault to show, takes 10 s.
  private static let detectionSeconds = 15
  /// A status costs as much as hundreds of events.
  private static let secondsBetweenQuestions = 5

  mutating func checkStatus() {
    statusRule.nextCheck = now + .seconds(1)
    checkExport()
    let shortfall = isInForce(.statusIsTruthful) ? siteShortfall : nil
    checkOutage(isServed: shortfall == nil)
    guard let fault = shortfall ?? whyNotBackedUp else {
      statusRule.silentSeconds = 0
      return
    }
    statusRule.silentSeconds += 1
    guard statusRule.silentSeconds.isMultiple(of: Self.secondsBetweenQuestions) else { return }
    let first = Int(chance.below(UInt64(machines.count), .setting, 77))
    guard let status = operatorStatus(from: machines.indices.map { ($0 + first) % machines.count }),
      status.problems.isEmpty
    else {
      statusRule.silentSeconds = 0
      return
    }
    guard statusRule.silentSeconds >= Self.detectionSeconds else { return }
    violate(
      .statusIsTruthful,
      "\(status.answeredBy) has seen no problem for \(Self.detectionSeconds) s, but \(fault)")
  }

  func statusMeets(_ condition: StatusCondition) -> Bool {
    guard let status = operatorStatus(from: machines(condition.manager ?? .all)) else { return false }
    return condition.holds(for: status) { machines($0).map { machines[$0].name } }
  }

  /// The answer that `tercet status` takes when it asks these managers in turn; nil if none runs.
  func operatorStatus(from managers: [Int]) -> ClusterStatus? {
    var best: ClusterStatus?
    for index in managers where isAwake(index) {
      let local = machines[index].clock.local(at: now)
      guard let view = machines[index].process?.read({ $0.view(at: local) }) else { continue }
      let status = ViewReader(view).status
      if status.freshness.warning == nil { return status }
      if best.map({ status.freshness.isBetter(than: $0.freshness) }) ?? true { best = status }
    }
    return best
  }
}
