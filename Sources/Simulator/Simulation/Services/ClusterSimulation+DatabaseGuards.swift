import Cluster
import Manager
import Raft

// MARK: The guard beside each primary

extension ClusterSimulation {
  /// A replaced primary must reject clients this soon after its successor was promoted.
  private static let fencedWithin = Duration.seconds(3)
  private static let guardInterval = Duration.milliseconds(100)

  mutating func renewLease(of database: String, on index: Int) {
    machines[index].databases[database]?.renewLease(at: now)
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
    guard var model = machines[index].databases[database] else { return }
    defer { machines[index].databases[database] = model }
    let isExposed = model.synchronousStandby.map { name in
      !machines.indices.contains {
        machines[$0].databases[database]?.standbyName == name && source(of: database, standby: $0) == index
      }
    }
    let rejects = model.server == .primary && model.fence.rejectsClients(at: now) { isExposed ?? false }
    if rejects != model.isFenced {
      if rejects { counters[.fences] += 1 }
      model.isFenced = rejects
      model.waiting = []
      changed(index)
    }
    // After a recovery the log may name a primary again that was replaced before.
    let (logged, node) = (newestDatabases, machines[index].name)
    if logged?[database]?.mayServe(on: node) != false { model.entitledAt = now }
    if model.isServing, !rejects, isExposed != nil, logged?[database]?.lineage.completeness == .complete,
      let promotedAt = lastPromotions[database], promotedAt > model.entitledAt,
      now - promotedAt > Self.fencedWithin
    {
      violate(.replacedPrimaryFenced, "\(node) still answers clients of \(database)")
    }
    model.isGuardAwake =
      model.server == .primary && (rejects || now - model.leaseRenewedAt > .milliseconds(400))
    if model.isGuardAwake { schedule(.guardChecks(database, on: index), after: Self.guardInterval) }
  }
}
