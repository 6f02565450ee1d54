import Cluster
import Raft
import Simulation

/// The checks of a finished run, from its clients' history alone.
struct ClientChecks {
  struct Limits: Sendable {
    /// For this many seconds after a fault's end, requests may still fail.
    var recovery: Double
    /// The longest time without an answer from any zone, while the faults concern only one.
    var outage: Double
    /// Whether a visitor's request needs the database, so that every fault can fail it.
    var needsDatabase: Bool
  }

  /// The lab's `purge.maximumStalenessSeconds`, and two seconds for the reports that carry it.
  static let stalenessLimit = 12.0

  /// For this many seconds after a rollout's end, the balancers may not have noticed its last task.
  static let rolloutGrace = 5.0

  let history: ClientHistory
  let limits: Limits

  var findings: [Finding] {
    [twoWriters, stalePage, failedRequest, longOutage, repeatedWork].compactMap { $0 } + nonlinearRegisters
  }

  // MARK: Rows

  var acknowledgedRows: Int { acknowledged.reduce(0) { $0 + $1.rows.count } }

  private var acknowledged: [ClientHistory.Write] { history.writes.filter { $0.timeline != nil } }

  func lostRows(stored: Set<Int>, on zone: Zone) -> Finding? {
    let lost = acknowledged.filter { !$0.rows.allSatisfy(stored.contains) }
    guard let first = lost.first else { return nil }
    let count = lost.reduce(0) { $0 + $1.rows.count { !stored.contains($0) } }
    return Finding(
      .noLostRow,
      "\(zone) lacks \(count) acknowledged rows; \(first.zone) acknowledged the first at \(first.answered.tenths) s"
    )
  }

  /// A promotion starts a timeline. No write may begin on an older one after the new one has acknowledged, and succeed.
  private var twoWriters: Finding? {
    var firsts: [Int: ClientHistory.Write] = [:]
    for write in acknowledged.sorted(by: { $0.answered < $1.answered }) {
      guard let timeline = write.timeline else { continue }
      let rival = firsts.first { other, first in
        other == timeline ? first.zone != write.zone : other > timeline && first.answered < write.sent
      }
      if let (other, first) = rival {
        return Finding(
          .oneWriter,
          "\(write.zone) acknowledged a row on timeline \(timeline) at \(write.answered.tenths) s, though "
            + "\(first.zone) had done so on timeline \(other) at \(first.answered.tenths) s")
      }
      if firsts[timeline] == nil { firsts[timeline] = write }
    }
    return nil
  }

  // MARK: Pages

  private var stalePage: Finding? {
    history.staleReads.first(where: \.claimsFresh).map { read in
      Finding(
        .noStalePage,
        "\(read.zone) served the old \(read.path) \(read.age.tenths) s after its purge was acknowledged, "
          + "while its /cache answered 200")
    }
  }

  /// Of the pages that were purged by then.
  func pageNotSeenFresh(purgedBy time: Double) -> Finding? {
    let missing = history.pages.filter {
      $0.isPurged && $0.changed <= time && $0.freshIn.count < Zone.data.count
    }
    guard let page = missing.first, let zone = Zone.data.first(where: { !page.freshIn.contains($0) }) else {
      return nil
    }
    let isStale = history.staleReads.contains { $0.path == page.path && $0.zone == zone }
    return Finding(
      isStale ? .noStalePage : .convergence,
      "\(zone) \(isStale ? "still serves the old" : "does not serve") \(page.path), whose purge was acknowledged at "
        + "\(page.changed.tenths) s (\(missing.count) such pages)")
  }

  // MARK: Visits

  /// With their time of recovery, which ends early when the cluster has converged.
  private func disturbances(recovery: Double) -> [Disturbance] {
    let requests = history.calls.filter { $0.result != .refused && ($0.disruption ?? .none) != .none }.map {
      call in
      // A drain or an operation on the database goes on for an unknown time.
      let end = call.disruption == .web ? history.rolloutEnds.first { $0 > call.returned } : nil
      return Disturbance(
        zones: [], began: call.called, ended: end, affectsWeb: call.disruption == .web,
        preventsFailover: call.disruption == .failover)
    }
    let all = history.disturbances.map { ($0, recovery) } + requests.map { ($0, Self.rolloutGrace) }
    return all.map { disturbance, recovery in
      var extended = disturbance
      let recovered = disturbance.ended.map { $0 + recovery } ?? .infinity
      extended.ended = min(recovered, max(history.converged ?? .infinity, disturbance.ended ?? 0))
      return extended
    }
  }

  private var failedRequest: Finding? {
    let excuses = disturbances(recovery: limits.recovery).filter { $0.affectsWeb || limits.needsDatabase }
    let unexcused = history.visits.filter { visit in
      visit.error != nil
        && !excuses.contains { $0.began <= visit.ended && visit.began <= $0.ended ?? .infinity }
    }
    return unexcused.first.map { first in
      Finding(
        .noFailedRequest,
        "\(unexcused.count) requests failed with no fault to explain it; the first in zone \(first.zone) at "
          + "\(first.began.tenths) s: \(first.error ?? "")")
    }
  }

  /// The times between two successful requests, to any zone, in which a request failed.
  var outages: [ClosedRange<Double>] {
    var outages: [ClosedRange<Double>] = []
    var lastSuccess = 0.0
    var lastFailure: Double?
    for visit in history.visits.sorted(by: { $0.ended < $1.ended }) {
      guard visit.error == nil else {
        lastFailure = visit.ended
        continue
      }
      if lastFailure != nil { outages.append(lastSuccess...visit.ended) }
      (lastSuccess, lastFailure) = (visit.ended, nil)
    }
    return outages + (lastFailure.map { [lastSuccess...$0] } ?? [])
  }

  /// The cluster must survive the faults of any one zone. Time with faults in two zones does not count.
  private var longOutage: Finding? {
    // With Plone's whole time of recovery, two brief faults would excuse the rest of a run.
    let disturbances = disturbances(recovery: min(limits.recovery, limits.outage))
    for outage in outages where outage.upperBound - outage.lowerBound > limits.outage {
      var counted = 0.0
      for time in stride(from: outage.lowerBound, to: outage.upperBound, by: 0.1) {
        let present = disturbances.filter { $0.began <= time && time <= $0.ended ?? .infinity }
        let faults = present.filter { !$0.zones.isEmpty || $0.affectsWeb }
        let isSingle = Zone.allCases.contains { zone in faults.allSatisfy { $0.zones.contains(zone) } }
        let isExcused = limits.needsDatabase && present.contains(where: \.preventsFailover)
        counted = isSingle && !isExcused ? counted + 0.1 : 0
        guard counted > limits.outage else { continue }
        return Finding(
          .shortOutage,
          "no zone answered from \(outage.lowerBound.tenths) s to \(outage.upperBound.tenths) s, of which more than "
            + "\(Int(limits.outage)) s had faults in at most one zone")
      }
    }
    return nil
  }

  // MARK: Tasks that end

  /// A node that has completed a slot's work must not start it again, until the next deployment.
  private var repeatedWork: Finding? {
    let work = history.tasks.filter { $0.service == ExampleStack.work.service }
    let deployments = history.calls.filter { $0.summary == "deploy \(ExampleStack.work.stack)" }
    for done in work where done.event == "success" {
      let again = work.first {
        $0.event == "start" && $0.zone == done.zone && $0.slot == done.slot && $0.time > done.time
      }
      guard let again else { continue }
      // A node may learn of a deployment long after it, but each deployment explains only one more success.
      let successes = work.count {
        $0.event == "success" && $0.zone == done.zone && $0.slot == done.slot && $0.time <= done.time
      }
      guard successes > deployments.count(where: { $0.called < again.time }) else { continue }
      return Finding(
        .jobRuns,
        "\(done.zone) started slot \(done.slot) of the work at \(again.time.tenths) s, after completing it at "
          + "\(done.time.tenths) s")
    }
    return nil
  }

  // MARK: Intents

  private var nonlinearRegisters: [Finding] {
    history.initialRegisters.sorted { $0.key < $1.key }.compactMap { register, initial in
      guard !history.calls.contains(where: { $0.writes?[register] == ClientHistory.unknownValue }) else {
        return nil
      }
      let operations = history.calls.compactMap { Self.operation($0, on: register) }
      switch RegisterHistory(initial: initial, operations: operations).verdict() {
      case .linearizable: return nil
      case .impossible(let time):
        return Finding(
          .linearizable,
          "no order of the requests about \(register) explains the answers that clients had by "
            + "\(time.inSeconds.tenths) s")
      case .unknown:
        return Finding(
          .linearizable, "the history of \(register) is too large to check: make the load smaller")
      }
    }
  }

  private static func operation(_ call: ClientHistory.Call, on register: String) -> RegisterHistory.Operation?
  {
    let (called, returned) = (Instant(seconds: call.called), Instant(seconds: call.returned))
    if let value = call.reads?[register] { return .init(.read(value), called: called, returned: returned) }
    guard let value = call.writes?[register], call.result != .refused else { return nil }
    return .init(.write(value), called: called, returned: call.result == .done ? returned : .never)
  }
}
