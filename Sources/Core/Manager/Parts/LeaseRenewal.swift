import Cluster
import Raft

/// Schedules the renewals of the guards' leases.
///
/// The first heartbeats after a pause or a cut may have waited in a buffer, and confirm a state from before a failover.
/// So the renewals resume only after a linearizable read that began later.
struct LeaseRenewal: Sendable {
  fileprivate var next = Instant.origin
  /// Its tokens count down, so they never meet those of clients.
  var read = Barrier(token: .max, deadline: .never, stage: .idle(until: .origin))

  mutating func distrustState() {
    read.token -= 1
    read.stage = .idle(until: .origin)
  }
}

extension Manager {
  /// Heartbeats step a manager that is in touch often enough, so this needs no deadline.
  mutating func renewLeases(at now: Instant, into effects: inout [Effect]) {
    guard raft.leader != nil else { return contact.leases.distrustState() }
    guard now >= contact.leases.next, raft.isCurrent else { return }
    let served = state.databases.filter { $1.mayServe(on: configuration.node.name) }
    if case .idle(let until) = contact.leases.read.stage, until <= now,
      !served.isEmpty || !state.ingresses.isEmpty
    {
      contact.leases.read.stage = .asked
      stepRaft(.read(token: contact.leases.read.token), at: now, into: &effects)
    }
    guard case .ready(let index) = contact.leases.read.stage, index <= state.appliedIndex else { return }
    contact.leases.next = now + PrimaryFence.renewalInterval
    let tolerance = state.settings.tolerance
    if !state.ingresses.isEmpty { effects.append(.renewIngressLease(tolerance)) }
    for (name, _) in served { effects.append(.renewLease(database: name, tolerance: tolerance)) }
  }
}
