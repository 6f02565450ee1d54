import Cluster
import Manager
import Timing

// MARK: The guard beside each primary

extension ClusterSimulation {
  /// A replaced primary must reject clients within the tolerance and these times.
  private static let fencedAfterCut = Duration.milliseconds(2_500)
  private static let fencedAfterPromotion = Duration.milliseconds(2_400)
  private static let guardInterval = Duration.milliseconds(100)

  mutating func renewLease(of database: String, _ tolerance: Tolerance, on index: Int) {
    machines[index].databases[database]?.renewLease(at: now, tolerance: tolerance)
  }

  /// The real guard checks ten times a second. The model does so only while a lease is running out.
  mutating func wakeGuards(on index: Int) {
    for name in machines[index].databases.keys {
      guard let model = machines[index].databases[name], model.server == .primary, !model.isGuardAwake else {
        continue
      }
      machines[index].databases[name]?.isGuardAwake = true
      stepGuard(of: name, on: index)
    }
  }

  mutating func stepGuard(of database: String, on index: Int) {
    noteContact(ofPrimary: database, on: index)
    guard var model = machines[index].databases[database] else { return }
    defer { machines[index].databases[database] = model }
    let isExposed = model.synchronousStandby.map { name in
      !machines.indices.contains {
        machines[$0].databases[database]?.standbyName == name && source(of: database, standby: $0) == index
      }
    }
    let rejects = model.server == .primary && model.fence.rejectsClients(at: now) { isExposed ?? false }
    if rejects != model.isFenced {
      if rejects {
        counters[.fences] += 1
        model.fenceCount += 1
      }
      model.isFenced = rejects
      model.waiting = []
      machines[index].databases[database] = model
      closeBrokenSessions()
      changed(index)
    }
    // After a recovery the log may name a primary again that was replaced before.
    let logged = newestDatabases?[database]
    if logged?.mayServe(on: machines[index].name) != false { model.entitledAt = now }
    if model.isServing, !rejects, let lateness = fenceLateness(of: database, model) {
      violate(
        .replacedPrimaryFenced, "\(machines[index].name) still answers clients of \(database), \(lateness)",
        unless: [.abandonedPrimary: isExposed == nil || logged?.lineage.completeness != .complete])
    }
    model.isGuardAwake =
      model.server == .primary && (rejects || now - model.leaseRenewedAt > .milliseconds(400))
    if model.isGuardAwake { schedule(.guardChecks(database, on: index), after: Self.guardInterval) }
  }

  // MARK: `Invariant.replacedPrimaryFenced`

  /// The end of a cut gives a primary that was replaced meanwhile no more time.
  mutating func noteContact(ofPrimary database: String, on index: Int) {
    guard let model = machines[index].databases[database], model.server == .primary else { return }
    let others = machines.indices.filter { $0 != index }
    let connected = others.filter { network.connects(index, $0) }
    let isInTouch =
      isAwake(index)
      && (connected.contains { network.passes(from: $0, to: index, at: now) && isAwake($0) }
        || votesAlone(index))
    if connected.contains(where: { source(of: database, standby: $0) == index }) {
      // A standby that follows has not been promoted yet, whatever the log says.
      machines[index].databases[database]?.cutAt = nil
    } else if isInTouch {
      guard model.cutAt != nil, newestDatabases?[database]?.mayServe(on: machines[index].name) != false else {
        return
      }
      machines[index].databases[database]?.cutAt = nil
    } else if model.cutAt == nil {
      // The guard's model may have slept for half a second.
      let silence = min(others.map { network.silence(index, $0, at: now) }.min() ?? .zero, .milliseconds(500))
      let cutAt = Instant(nanoseconds: now.nanoseconds - silence.nanoseconds)
      machines[index].databases[database]?.cutAt = cutAt
    }
  }

  /// Why the fence is late, or nil while the server may answer clients. The tolerance that counts is the one
  /// in force since it was replaced.
  private func fenceLateness(of database: String, _ model: DatabaseModel) -> String? {
    guard let promotedAt = lastPromotions[database], promotedAt > model.entitledAt else { return nil }
    let tolerance = tolerances.longest(since: model.entitledAt)
    let sinceCut = now - (model.cutAt ?? now)
    let answersAfterTolerance =
      model.fence.canHold && !model.fence.holdsClients && sinceCut > tolerance.duration
    guard
      answersAfterTolerance || sinceCut > tolerance.duration + Self.fencedAfterCut
        || now - promotedAt > tolerance.duration + Self.fencedAfterPromotion
    else { return nil }
    return "\(sinceCut.milliseconds) ms after its cut and "
      + "\((now - promotedAt).milliseconds) ms after the promotion, with a tolerance of \(tolerance)"
  }
}
