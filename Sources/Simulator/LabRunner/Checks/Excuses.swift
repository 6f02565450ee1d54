import Cluster
import Simulation

/// The faults and requests of a run, each prolonged to the recovery that was observed after it.
struct Excuses {
  /// A status may not show a fault for this many seconds: the database is probed every 2 s.
  static let detection = 3.0
  /// For this many seconds after a recovery, the balancers may not have noticed the last task.
  static let balancerDelay = 2.0

  let history: ClientHistory
  /// The longest that a fault excuses failed requests after its end, if the services do not recover.
  let longestRecovery: Double

  /// Each fault until its zones are redundant again, by the database or the services or both.
  func faults(untilDatabase: Bool, untilServices: Bool) -> [Disturbance] {
    history.disturbances.map { prolonged($0, untilDatabase: untilDatabase, untilServices: untilServices) }
  }

  /// The time by which the services must have recovered from a fault. Only managers start tasks, so it counts anew
  /// from the return of one that fails meanwhile.
  func recoveryLimit(after end: Double) -> Double {
    history.disturbances.filter { $0.cause == .manager }.reduce(end + longestRecovery) { limit, fault in
      fault.began < limit ? max(limit, (fault.ended ?? .infinity) + longestRecovery) : limit
    }
  }

  /// A drained zone cannot replace the other one.
  func drains(untilServices: Bool) -> [Disturbance] {
    Zone.data.flatMap { zone in
      let register = ClientHistory.register(drained: zone)
      return calls { $0.writes?[register] == 1 }.map { drain in
        let end = firstSuccess(after: drain) { $0.writes?[register] == 0 }
        return prolonged(
          Disturbance(zones: [zone], began: drain.called, ended: end, affectsWeb: false),
          untilDatabase: true, untilServices: untilServices)
      }
    }
  }

  /// Stop-first deployments, scalings to zero, `forget`, holds and restores in place: the manual says that they
  /// interrupt.
  var interruptions: [Disturbance] {
    let stops = history.log.runs.compactMap { run -> Double? in
      guard run.subject == history.database || run.subject.hasPrefix(ExampleStack.web.stack + "/") else {
        return nil
      }
      return run.kind == .restore ? run.done[.working] : run.done[.staged]
    }
    let requests = calls { $0.disruption == .web }.map { $0.called...$0.returned }
    return (requests + stops.map { $0...$0 + Self.detection }).map { time in
      let end = history.rolloutEnds.first { $0 > time.upperBound }.map { $0 + ClientChecks.rolloutGrace }
      return Disturbance(
        zones: [], began: time.lowerBound, ended: capped(end, from: time.upperBound), affectsWeb: true)
    }
  }

  /// The times in which restored data takes the database's place.
  var replacements: [Disturbance] {
    history.restoredDatabases.filter { $0.store == history.database }.map {
      Disturbance(zones: [], began: $0.time.lowerBound, ended: $0.time.upperBound, affectsWeb: false)
    }
  }

  /// Switchovers and restarts, until the database is replicated again.
  var operations: [Disturbance] {
    calls { $0.disruption == .database }.map { call in
      Disturbance(zones: [], began: call.called, ended: replicated(after: call.returned), affectsWeb: false)
    }
  }

  /// The times in which the operator has ruled out a failover.
  var withoutFailover: [Disturbance] {
    let restores = replacements.map {
      Disturbance(zones: [], began: $0.began, ended: $0.ended.flatMap(replicated), affectsWeb: false)
    }
    return restores
      + calls { $0.disruption == .pause || $0.disruption == .failover }.map { call in
        let end =
          call.disruption == .pause
          ? firstSuccess(after: call) { $0.disruption == .resume } : replicated(after: call.returned)
        return Disturbance(
          zones: [], began: call.called, ended: end, affectsWeb: false, preventsFailover: true)
      }
  }

  /// The requests that may have taken effect.
  private func calls(where condition: (ClientHistory.Call) -> Bool) -> [ClientHistory.Call] {
    history.calls.filter { $0.result != .refused && condition($0) }
  }

  /// A request that overlaps the given one may have been applied before it.
  private func firstSuccess(after call: ClientHistory.Call, where condition: (ClientHistory.Call) -> Bool)
    -> Double?
  {
    history.calls.filter { $0.result == .done && $0.called >= call.returned && condition($0) }.map(\.returned)
      .min()
  }

  private func replicated(after time: Double) -> Double? {
    capped(
      history.observations.first { $0.time > time + Self.detection && $0.isReplicated }?.time, from: time)
  }

  private func prolonged(_ fault: Disturbance, untilDatabase: Bool, untilServices: Bool) -> Disturbance {
    guard let ended = fault.ended else { return fault }
    let recoveries = fault.zones.map { zone in
      history.observations.first { seen in
        guard seen.zone == zone, seen.time >= ended + Self.detection else { return false }
        let hasServices = seen.hasConverged || seen.time >= recoveryLimit(after: ended)
        return !zone.hasData || (seen.isReplicated || !untilDatabase) && (hasServices || !untilServices)
      }?.time ?? .infinity
    }
    var prolonged = fault
    prolonged.ended = capped((recoveries.max() ?? ended) + Self.balancerDelay, from: ended)
    return prolonged
  }

  /// Nothing is excused once the cluster has converged.
  private func capped(_ end: Double?, from earliest: Double) -> Double {
    min(end ?? .infinity, max(history.converged ?? .infinity, earliest))
  }
}
