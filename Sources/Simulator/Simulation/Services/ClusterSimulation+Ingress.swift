import Cluster
import Manager
import Raft

/// The example's ingress address on one machine, and its guard. Both outlive the manager, and end with the
/// power.
struct IngressModel: Sendable {
  @Indirect var plan: IngressPlan? = nil
  /// The machine answers for the address on its link.
  var isHeld = false
  /// When the kernel removes the address.
  var expiresAt = Instant.origin
  var fence: IngressFence?
  var renewedAt: Instant?
  /// The tolerance of the last renewal.
  var tolerance = Tolerance.shortest
  /// When the machine became a former holder.
  var leftAt = Instant.origin
  /// When the log last named the machine.
  var namedAt = Instant.origin
  /// Since when the machine holds the address beside another machine, and against the log.
  var strayingSince: Instant?

  func hasLease(at now: Instant) -> Bool { renewedAt.map { now - $0 < IngressFence.renewalCounts } ?? false }

  /// Whether the guard adds an address again that expired while it was stalled.
  func isRestored(_ stack: String, at now: Instant) -> Bool {
    guard !isHeld, plan != nil, let fence else { return false }
    return fence.restores(stack, at: now)
  }
}

/// The simulation's own view of the ingress.
struct IngressRule: Sendable {
  /// The holder, as in the newest state.
  var holder: String?
  var exists = false
  var wasHeld = false
  /// Until then a machine outside the cluster has the address.
  var inUseUntil = Instant.origin
  var hasMortalGuards = false
  /// Since when nobody holds the address; nil before the first holder.
  var unheldSince: Instant?
  /// Since when nobody does although a leader could name a holder, and that leader's term.
  var neglected: (since: Instant, term: Term)?
  /// Since when the holder is cut off from the primary, while the leader hears both.
  var strandedSince: Instant?
}

// MARK: The ingress

extension ClusterSimulation {
  static let exampleIngress = Ingress(addresses: ["203.0.113.10/24"])

  private var ingressStack: String { (hasProxy ? ExampleStack.proxy : ExampleStack.web).stack }

  /// Adds the ingress to the example's next deployments.
  mutating func beginIngress() {
    hasIngress = true
    stepIngressGuards()
  }

  func addingIngress(to stack: Stack) -> Stack {
    var stack = stack
    if hasIngress, !hasProxy, stack.name == ingressStack { stack.ingress = Self.exampleIngress }
    return stack
  }

  mutating func renewIngressLease(_ tolerance: Tolerance, on index: Int) {
    let now = now
    machines[index].ingress.renewedAt = now
    machines[index].ingress.tolerance = tolerance
    machines[index].ingress.fence?.renew(at: now, tolerance: tolerance)
  }

  /// Applies the plan as `IngressDriver` does.
  mutating func apply(_ plan: IngressPlan, on index: Int) -> ActionResult {
    var model = machines[index].ingress
    let entry = plan.entries.first
    if entry?.role != .holder {
      if model.isHeld { model.leftAt = now }
      model.isHeld = false
    } else if !model.isHeld, entry?.mayTake == true, model.hasLease(at: now) {
      model.isHeld = true
      model.expiresAt = now + model.tolerance.addressLifetime
      noteOutsideEffect("takes the ingress address")
      if now < ingress.inUseUntil {
        violate(.ingressAddressUnused, "\(machines[index].name) takes the address from another machine")
      }
      if isInForce(.ingressFollowsLog), !isNamed(index), now - model.namedAt > .seconds(1) {
        violate(
          .ingressFollowsLog, "\(machines[index].name) takes the address, which the log has moved away",
          unless: [.delayedMessages: isDrawn && now - model.namedAt <= .seconds(5)])
      }
    }
    let claims = plan.entries.map {
      IngressFence.Claim(stack: $0.stack, generation: $0.generation, isHeld: model.isHeld)
    }
    var fence = model.fence ?? IngressFence(at: now)
    fence.adopt(claims, on: plan.node, peers: plan.peers)
    model.plan = plan
    model.fence = fence
    machines[index].ingress = model
    return .done
  }

  private func isNamed(_ index: Int) -> Bool { ingress.holder == machines[index].name }

  mutating func noteIngress(in state: State) {
    let holder = state.ingresses[ingressStack]?.holder
    if let old = ingress.holder, let holder, old != holder {
      counters[.ingressMoves] += 1
      noteHarm(to: .services, "the ingress moves from \(old) to \(holder)")
    }
    ingress.holder = holder
    ingress.exists = state.ingresses.has(ingressStack) && !state.isRehearsal
  }

  /// One step of every guard. Datagrams arrive at once, or not at all.
  mutating func stepIngressGuards() {
    let now = now
    for index in machines.indices {
      if ingress.hasMortalGuards, machines[index].process == nil { machines[index].ingress.fence = nil }
      defer { extendOrExpireAddress(on: index) }
      guard !machines[index].isFrozen, var fence = machines[index].ingress.fence.take() else { continue }
      fence.step(at: now)
      let question = fence.question
      for other in machines.indices
      where other != index && !question.isEmpty && network.passes(from: index, to: other, at: now) {
        guard let answer = machines[other].ingress.fence?.answer(question, at: now),
          network.passes(from: other, to: index, at: now)
        else { continue }
        fence.take(answer, from: machines[other].name, at: now)
      }
      if machines[index].ingress.isHeld, !fence.keeps(ingressStack, at: now) {
        dropAddress(on: index)
      }
      machines[index].ingress.fence = fence
    }
    for index in machines.indices where !machines[index].isFrozen { observeIngress(on: index) }
    checkOverlap()
    checkHolder()
    checkHolderReachesPrimary()
    checkProviderTarget()
    schedule(.ingressGuards, after: IngressFence.interval)
  }

  private mutating func extendOrExpireAddress(on index: Int) {
    let now = now
    if !machines[index].isFrozen, machines[index].ingress.isRestored(ingressStack, at: now) {
      machines[index].ingress.isHeld = true
    }
    guard machines[index].ingress.isHeld else { return }
    let model = machines[index].ingress
    let isExtended =
      machines[index].process != nil && model.hasLease(at: now)
      || model.fence?.extends(ingressStack, at: now) == true
    if model.plan == nil || isExtended && !machines[index].isFrozen {
      machines[index].ingress.expiresAt = now + model.tolerance.addressLifetime
    } else if now >= model.expiresAt {
      dropAddress(on: index)
    }
  }

  private mutating func dropAddress(on index: Int) {
    machines[index].ingress.isHeld = false
    counters[.ingressDrops] += 1
    let isStarting = machines[index].process != nil && machines[index].ingress.fence == nil
    if isExcused(.shortFaultsDoNoHarm, by: [.deadGuard: isStarting]) {
      return excuse([.services], .deadGuard)
    }
    noteHarm(to: .services, "\(machines[index].name) loses the ingress address")
  }

  private func answersForAddress(_ index: Int) -> Bool {
    machines[index].ingress.isHeld && !machines[index].isFrozen
  }

  private mutating func observeIngress(on index: Int) {
    let model = machines[index].ingress
    guard machines[index].process != nil, let plan = model.plan else { return }
    let heard = model.fence?.heardStacks(at: now) ?? []
    let reports = plan.entries.map { entry -> IngressReport in
      var report = IngressReport(stack: entry.stack, generation: entry.generation)
      report.isHeld = model.isHeld
      report.hearsHolder = heard.contains(entry.stack)
      report.hasConnections = entry.role == .formerHolder && now - model.leftAt < .seconds(2)
      report.isInUse = !entry.unprobed.isEmpty && now < ingress.inUseUntil
      return report
    }
    let seen = IngressObservation(
      reports: reports, silentManagers: model.fence?.silentManagers(at: now) ?? [])
    if machines[index].lastObservations.ingress.change(to: seen) { tell(.ingress(seen), on: index) }
  }

  // MARK: Invariants

  private mutating func checkOverlap() {
    let holders = machines.indices.count { answersForAddress($0) }
    for index in machines.indices {
      if isNamed(index) { machines[index].ingress.namedAt = now }
      let strays = holders > 1 && answersForAddress(index) && !isNamed(index) && isInForce(.oneIngressHolder)
      let since = machines[index].ingress.strayingSince ?? now
      machines[index].ingress.strayingSince = strays ? since : nil
      // A longer tolerance explains only the rest of a lease that was renewed shortly before the move.
      func exceeds(_ bound: Duration) -> Bool {
        now - since > bound
          && isOverdue(since: min(since, machines[index].ingress.renewedAt ?? since), bound: bound)
      }
      if strays, exceeds(.seconds(3)) {
        violate(
          .oneIngressHolder, "\(machines[index].name) still holds the address beside another machine",
          unless: [.delayedMessages: isDrawn && !exceeds(.seconds(5))])
      }
    }
  }

  private mutating func checkHolder() {
    if let since = ingress.unheldSince {
      counters[.longestIngressGap] = max(counters[.longestIngressGap], UInt64((now - since).milliseconds))
    }
    let isHeld = machines.indices.contains { answersForAddress($0) }
    if isHeld { ingress.wasHeld = true }
    ingress.unheldSince = isHeld || !ingress.wasHeld ? nil : ingress.unheldSince ?? now
    guard !isHeld, ingress.exists, let leader, isInForce(.ingressHasHolder) else {
      ingress.neglected = nil
      return
    }
    let term = machines[leader].status.term
    if ingress.neglected == nil
      || isExcused(.ingressHasHolder, by: [.newLeader: ingress.neglected?.term != term])
    {
      ingress.neglected = (now, term)
    }
    if let since = ingress.neglected?.since, isOverdue(since: since, bound: .seconds(10)) {
      violate(.ingressHasHolder, "nobody holds the address, although a quorum and a serving node exist")
    }
  }

  /// Whether the leader has good links to a majority, and to a machine that serves.
  func couldNameHolder(_ leader: Int) -> Bool {
    let sound = taken.filter { isSound($0, withLeader: leader) }
    return sound.contains(leader) && (sound.count * 2 > machines.count || votesAlone(leader))
      && sound.contains { machines[$0].configuration.node.runsBalancer && !machines[$0].balancer.isDown }
  }

  /// Whether the manager votes alone, as the voter of two managers does.
  func votesAlone(_ index: Int) -> Bool {
    machines[index].process?.read { $0.raft.membership.voters == [$0.raft.id] } == true
  }

  func isSound(_ index: Int, withLeader leader: Int) -> Bool {
    isAwake(index) && !machines[index].disk.isStalled && !machines[index].disk.isFull
      && machines[index].status.term == machines[leader].status.term
      && network.isSound(from: leader, to: index, at: now)
      && network.isSound(from: index, to: leader, at: now)
  }

  /// Describes how the ingress differs from a settled one; nil if it does not.
  func ingressShortfall(_ state: State) -> String? {
    let holders = machines.indices.filter { machines[$0].ingress.isHeld }.map { machines[$0].name }
    guard let logged = state.ingresses[ingressStack] else {
      return holders.isEmpty ? nil : "\(holders) hold a removed ingress"
    }
    return holders == [logged.holder ?? ""] && logged.handover == nil
      ? nil
      : "the ingress of \(logged.holder ?? "nobody") is on \(holders), handover: \(logged.handover != nil)"
  }
}
