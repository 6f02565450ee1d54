public import Timing

/// Decides whether a node must drop the addresses of an ingress because another may have taken them.
///
/// The rule is `PrimaryFence`'s, and it too runs in a guard that outlives the manager. Either of two proofs
/// keeps the addresses: the manager renews a lease, or the guards of a majority of the managers answer and
/// none of them knows a later holder. The holder's questions also tell the other nodes that only its manager
/// is away.
///
/// Nothing can act on a node whose guard is dead too, so the addresses also have a lifetime in the kernel.
public struct IngressFence: Hashable, Sendable {
  /// How often a holder asks, and `step` is called.
  public static let interval = Duration.milliseconds(100)
  /// A renewal of the lease counts for this long as a reason to add or extend an address.
  public static let renewalCounts = PrimaryFence.renewalCounts
  /// Ends before the leader takes a silent node for lost.
  private static let holderHeardWithin = Duration.milliseconds(350)
  public static let answerWithin = Duration.seconds(1)

  /// A node's knowledge of one ingress. A question lists the held ones.
  public struct Claim: Hashable, Sendable {
    public var stack: String
    public var generation: UInt64
    public var isHeld: Bool

    public init(stack: String, generation: UInt64, isHeld: Bool) {
      self.stack = stack
      self.generation = generation
      self.isHeld = isHeld
    }
  }

  private struct Watch: Hashable, Sendable {
    var claim: Claim
    var fence: PrimaryFence
    var isSuperseded = false
    /// This time outlasts a renewal, which may confirm a past state after a pause.
    var supersededAt: Instant?
    /// The drop lasts until the lease is renewed: only the log gives the addresses back.
    var isDropped = false
    /// The latest holder that has asked.
    var heardGeneration: UInt64 = 0
    var heardAt: Instant?
  }

  /// The tolerance of the last lease. It excuses silence, but not the news of a later holder.
  public private(set) var tolerance = Tolerance.shortest
  private var node = ""
  private var managers: [String] = []
  private var watches = SortedMap<String, Watch>()
  private var answeredAt = SortedMap<String, Instant>()
  private var renewedAt: Instant
  /// Whether the lease was renewed. False during the lease that a new guard begins with, which proves
  /// nothing.
  private var wasRenewed = false
  private var lastStep: Instant
  /// The start of this process, or the end of its last pause.
  private var runningSince: Instant
  /// Silence counts from here at the earliest: the first question, or the end of a pause.
  private var askingSince: Instant

  public init(at now: Instant) {
    renewedAt = now
    lastStep = now
    runningSince = now
    askingSince = now
  }

  public mutating func adopt(_ claims: [Claim], on node: String, peers: [IngressPlan.Peer]) {
    self.node = node
    managers = peers.filter(\.isManager).map(\.name)
    watches.removeAll { stack, _ in !claims.contains { $0.stack == stack } }
    for claim in claims {
      var watch = watches[claim.stack] ?? Watch(claim: claim, fence: PrimaryFence(at: renewedAt))
      if watch.claim.generation != claim.generation { watch.isSuperseded = false }
      watch.claim = claim
      watches[claim.stack] = watch
    }
  }

  public mutating func renew(at now: Instant, tolerance: Tolerance) {
    renewedAt = now
    wasRenewed = true
    self.tolerance = tolerance
    watches.updateAll {
      $0.fence.renew(at: now, tolerance: .shortest)
      $0.isSuperseded = false
      $0.isDropped = false
    }
  }

  /// The claims to send to the other managers' guards, unless there are none.
  public var question: [Claim] { watches.values.filter { $0.claim.isHeld && !$0.isDropped }.map(\.claim) }

  /// The answer includes other holders' recent claims, because this node's own manager may be dead.
  public mutating func answer(_ question: [Claim], at now: Instant) -> [Claim] {
    question.compactMap { claim -> Claim? in
      guard var watch = watches[claim.stack] else { return nil }
      let isRecent = watch.heardAt.map { now - $0 < Self.answerWithin } ?? false
      if !isRecent || claim.generation >= watch.heardGeneration {
        watch.heardGeneration = claim.generation
        watch.heardAt = now
      }
      watches[claim.stack] = watch
      let latest = max(watch.claim.generation, watch.heardGeneration)
      return Claim(stack: claim.stack, generation: latest, isHeld: false)
    }
  }

  public mutating func take(_ answer: [Claim], from manager: String, at now: Instant) {
    answeredAt[manager] = now
    for claim in answer {
      watches.update(claim.stack) {
        if claim.generation > $0.claim.generation {
          $0.isSuperseded = true
          $0.supersededAt = now
        }
      }
    }
  }

  public mutating func step(at now: Instant) {
    if (now - lastStep) * 2 > Self.answerWithin {
      runningSince = now
      askingSince = now
    }
    if question.isEmpty { askingSince = now }
    lastStep = now
    let isCutOff =
      now - renewedAt >= tolerance.extending(Self.renewalCounts)
      && silentManagers(for: tolerance.extending(Self.answerWithin), at: now).count * 2 >= managers.count
    watches.updateAll { watch in
      let isExposed = isCutOff || watch.isSuperseded
      if watch.fence.rejectsClients(at: now, isExposed: { isExposed }) { watch.isDropped = true }
    }
  }

  /// Whether the node may keep the stack's addresses. Those of a former holder last as long as the lease.
  public func keeps(_ stack: String, at now: Instant) -> Bool {
    guard let watch = watches[stack], watch.claim.isHeld else {
      return now - renewedAt < tolerance.lease
    }
    return !watch.isDropped
  }

  /// Whether the lifetime of the stack's addresses is extended. Unlike `keeps` it needs a proof, so that a guard
  /// that is started again and again keeps nothing alive.
  public func extends(_ stack: String, at now: Instant) -> Bool {
    (wasRenewed && now - renewedAt < Self.renewalCounts) || isConfirmed(stack, at: now)
  }

  /// Whether addresses are added again that may have expired while this guard was starting or stalled.
  public func restores(_ stack: String, at now: Instant) -> Bool {
    now - runningSince < tolerance.addressLifetime && isConfirmed(stack, at: now)
  }

  private func isConfirmed(_ stack: String, at now: Instant) -> Bool {
    func isRecent(_ time: Instant?) -> Bool { time.map { now - $0 < Self.answerWithin } ?? false }
    guard let watch = watches[stack], watch.claim.isHeld, !watch.isDropped, !isRecent(watch.supersededAt)
    else {
      return false
    }
    return managers.count { $0 == node || isRecent(answeredAt[$0]) } * 2 > managers.count
  }

  public func silentManagers(for limit: Duration = answerWithin, at now: Instant) -> [String] {
    managers.filter {
      $0 != node && now - max(answeredAt[$0] ?? askingSince, askingSince) >= limit
    }
  }

  /// The stacks whose holder has just asked.
  public func heardStacks(at now: Instant) -> [String] {
    watches.values.filter { watch in
      watch.heardGeneration >= watch.claim.generation
        && watch.heardAt.map { now - $0 < Self.holderHeardWithin } == true
    }.map(\.claim.stack)
  }
}
