import Cluster
import Raft

/// Schedules the renewals of the guards' leases.
///
/// Heartbeats do not justify a lease. They may have waited in a buffer during a failover, or come from a leader that no
/// longer hears this node and is about to replace it. A linearizable read shows both that the leader hears this node and
/// that the state is current, so leases are renewed only shortly after such a read began.
struct LeaseRenewal: Sendable {
  private static let readInterval = Duration.milliseconds(750)
  /// With `Tolerance.lease` and the guard's interval, this has to stay within `Tolerance.fencedWithin`.
  private static let readLasts = Duration.milliseconds(1_250)

  fileprivate var next = Instant.origin
  /// No client has this token.
  var read = Barrier(token: .max, deadline: .never, stage: .idle(until: .origin))
  private var askedAt = Instant.origin
  private var confirmedUntil = Instant.origin

  /// Returns whether a read is due, which then counts as asked.
  fileprivate mutating func beginRead(at now: Instant) -> Bool {
    guard case .idle(let until) = read.stage, until <= now else { return false }
    read.stage = .asked
    askedAt = now
    return true
  }

  /// Takes the read's answer once the state has reached its index.
  fileprivate mutating func endRead(applied: Index) {
    guard case .ready(let index) = read.stage, index <= applied else { return }
    confirmedUntil = askedAt + Self.readLasts
    read.stage = .idle(until: askedAt + Self.readInterval)
  }

  fileprivate func isConfirmed(at now: Instant) -> Bool { now < confirmedUntil }
}

extension Manager {
  /// Heartbeats step a manager that is in touch often enough, so this needs no deadline.
  mutating func renewLeases(at now: Instant, into effects: inout [Effect]) {
    guard raft.leader != nil, raft.isCurrent, state.isOperable, now >= contact.leases.next else { return }
    let served = state.databases.filter { $1.mayServe(on: configuration.node.name) }
    guard !served.isEmpty || !state.ingresses.isEmpty else {
      contact.leases.next = now + PrimaryFence.renewalInterval
      return
    }
    contact.leases.endRead(applied: state.appliedIndex)
    if contact.leases.beginRead(at: now) {
      stepRaft(.read(token: contact.leases.read.token), at: now, into: &effects)
      // A sole voter answers at once.
      contact.leases.endRead(applied: state.appliedIndex)
    }
    guard contact.leases.isConfirmed(at: now) else { return }
    contact.leases.next = now + PrimaryFence.renewalInterval
    let tolerance = state.settings.tolerance
    if !state.ingresses.isEmpty { effects.append(.renewIngressLease(tolerance)) }
    for (name, _) in served { effects.append(.renewLease(database: name, tolerance: tolerance)) }
  }
}
