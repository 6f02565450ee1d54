import Cluster
import Manager
import Raft

/// `Invariant.siteIsServed`, which is sampled once a second.
struct SiteRule: Sendable {
  /// A machine could have served the site alone, and none has served it since.
  struct Opportunity: Sendable {
    var since: Instant
    /// Nothing but a cut is wrong, so the cluster is to blame if it gives up the machine's copy of a database.
    var isBinding: Bool
  }

  /// The opportunities, by machine.
  var opportunities = SmallMap<Int, Opportunity>()
  /// The last sample at which more was wrong than a cut between the data zones.
  var troubledAt = Instant.origin
  /// The last sample at which a machine was neither sound nor gone.
  var ambiguousAt = Instant.origin
  /// The machines of the faultless majority, and the reason for not checking, at the last sample.
  var majority: [Int] = []
  var suspension: Excuse?
  /// The counts at the last sample.
  var faults: UInt64 = 0
  var cuts: UInt64 = 0
}

extension ClusterSimulation {
  private static let servedAfterCutWithin = Duration.seconds(10)
  /// The time limit, besides `relax_after`.
  private static let servedWithin = Duration.seconds(18)
  /// A half-working machine and a damped ingress are each granted 30 s.
  private static let servedDespiteDoubtsWithin = Duration.seconds(70)
  /// The reports show the end of a fault by then.
  private static let calmAfter = Duration.seconds(4)

  mutating func checkSite() {
    let all = counters[.faults]
    let cuts = UInt64(faults["cut"] ?? 0)
    if all - cuts != site.faults - site.cuts { site.troubledAt = now }
    site.faults = all
    site.cuts = cuts
    guard let state = newestState else { return suspendSiteRule(.noQuorum) }
    if let excuse = reasonNotToServe(state) { return suspendSiteRule(excuse) }
    let majority = soundMajority(state)
    let sound = majority.filter { hasWorkingServices($0, state) }
    site.majority = majority.filter { $0 == leader || sound.contains($0) }
    guard !majority.isEmpty else { return suspendSiteRule(.noQuorum) }
    if sound.count < machines.count || leader.map(hasQuorum) != true { site.troubledAt = now }
    let isAmbiguous = machines.indices.contains { other in
      machines[other].isOn && !sound.contains(other)
        && sound.contains { network.passes(from: other, to: $0, at: now) }
    }
    let isDamped = state.ingresses.values.contains { $0.failovers > 2 }
    if isAmbiguous || isDamped { site.ambiguousAt = now }
    site.suspension = sound.contains { opportunity(of: $0, state) != nil } ? nil : .noCompleteZone
    guard let shortfall = siteShortfall else {
      site.opportunities = SmallMap()
      return
    }
    // `Invariant.hungTaskEnds` bounds this time.
    let awaitsHungTask = shortfalls.contains { _, reasons in
      if case .noTask(let service)? = reasons.first { isHeldUpByHungTask(service) } else { false }
    }
    if awaitsHungTask {
      site.opportunities = SmallMap()
      return
    }
    let patience = siteDatabases(in: state).compactMap(\.specification.relaxAfter).max() ?? .zero
    for index in machines.indices {
      let open = sound.contains(index) ? opportunity(of: index, state) : nil
      site.opportunities[index] = open
      guard let since = open?.since else { continue }
      var bound = patience + Self.servedWithin
      // No retry is still backing off from another fault.
      if all == cuts, open?.isBinding == true, site.troubledAt < since, site.ambiguousAt < since {
        bound = max(Self.servedAfterCutWithin, patience + .seconds(5))
      }
      guard isOverdue(since: since, bound: bound) else { continue }
      let hasMoreTime =
        site.ambiguousAt >= since
        && !isOverdue(since: since, bound: patience + Self.servedDespiteDoubtsWithin)
      violate(
        .siteIsServed,
        "\(machines[index].name) could have served the site for \((now - since).milliseconds / 1_000) s, but \(shortfall)",
        unless: [.dampedIngress: hasMoreTime && isDamped, .halfWorkingMachine: hasMoreTime])
    }
  }

  private mutating func suspendSiteRule(_ excuse: Excuse) {
    site.suspension = excuse
    site.opportunities = SmallMap()
    site.troubledAt = now
  }

  /// Whether the cluster has to react anew. Further faults of a machine that has failed already buy it no time.
  func hitsMajority(_ incident: Incident) -> Bool {
    guard incident.isFault, incident.severity != .harmless else { return false }
    let victims = incident.victims.map { machines($0).filter(site.majority.contains) }
    return !victims.contains(where: \.isEmpty)
      && victims.joined().contains { $0 == leader || machines[$0].node.runsContainers }
  }

  mutating func restartSiteClocks() {
    if !site.opportunities.isEmpty { grant(.faultInMajority, for: .siteIsServed) }
    site.opportunities = SmallMap()
  }

  private func opportunity(of index: Int, _ state: State) -> SiteRule.Opportunity? {
    let name = machines[index].name
    guard machines[index].configuration.node.runsBalancer,
      siteServices(in: state).allSatisfy({ state.pins.pinnedNode(of: $0) ?? name == name })
    else { return nil }
    let known = site.opportunities[index]
    if let known, known.isBinding, site.troubledAt < known.since { return known }
    guard siteDatabases(in: state).allSatisfy({ hasWholeCopy(of: $0, on: index) }) else { return nil }
    // A switchover may pass its point of no return before anybody can know of the cut.
    let isCalm =
      now - site.troubledAt >= Self.calmAfter && siteDatabases(in: state).allSatisfy { $0.primary != nil }
    return known ?? SiteRule.Opportunity(since: now, isBinding: isCalm)
  }

  private func siteDatabases(in state: State) -> [Database] {
    databaseNames.compactMap { state.databases[$0] }
  }

  /// Whether the machine's copy has every acknowledged row, and the log can know that.
  private func hasWholeCopy(of database: Database, on index: Int) -> Bool {
    let name = database.specification.name
    guard database.completeCopies.contains(machines[index].name), let model = machines[index].databases[name],
      model.server != .stopped || machines.allSatisfy({ $0.revertedInLife == 0 }),
      model.identifier == database.systemIdentifier
    else { return false }
    return acknowledgedRows[name].map { model.wal.begins(with: $0.mark) } ?? true
  }

  private func reasonNotToServe(_ state: State) -> Excuse? {
    let databases = siteDatabases(in: state)
    for name in siteServices(in: state) {
      if let excuse = excuse(forImagesOf: name, in: state) { return excuse }
    }
    if hasUnprobedOutage { return .unprobedUplink }
    if now < ingress.inUseUntil { return .addressInUse }
    if isRateLimited { return .rateLimit }
    if isStoreRefused(in: state) || databases.contains(where: { $0.isInDoubt || $0.condition != .normal }) {
      return .awaitsOperator
    }
    if databases.contains(where: { $0.isPaused || $0.specification.relaxAfter == nil }) {
      return .noAutomaticFailover
    }
    let isStopped = siteServices(in: state).contains {
      isStoppedOnPurpose($0, in: state) || state.services[$0]?.admitted == nil
    }
    return isStopped || databases.contains { $0.upgrade?.isUnderWay == true } ? .stoppedOnPurpose : nil
  }

  /// The most working managers that one voter among them has good links to; empty unless they are a quorum. Their other
  /// links are good or cut. They need no leader: it is their job to elect one.
  private func soundMajority(_ state: State) -> [Int] {
    guard let voters = newest({ $0.raft.membership.voters }) else { return [] }
    func flaps(_ one: Int, _ other: Int) -> Bool {
      one != other && flapping.values.contains { $0.isOf(one, other) || $0.isOf(other, one) }
    }
    func isGood(_ one: Int, _ other: Int) -> Bool {
      !flaps(one, other) && network.isSound(from: one, to: other, at: now)
        && network.isSound(from: other, to: one, at: now)
    }
    let faultless = taken.filter { hasWorkingManager($0, state) }
    let groups = faultless.filter { voters.contains(machines[$0].id) }.map { hub in
      faultless.filter { isGood(hub, $0) }
    }
    guard let group = groups.max(by: { $0.count < $1.count }),
      group.count(where: { voters.contains(machines[$0].id) }) * 2 > voters.count,
      group.allSatisfy({ one in
        group.allSatisfy { isGood(one, $0) || !network.connects(one, $0) && !flaps(one, $0) }
      })
    else { return [] }
    return group
  }

  private func hasWorkingManager(_ index: Int, _ state: State) -> Bool {
    let machine = machines[index]
    guard isAwake(index), !machine.disk.hasFault, machine.disk.latency == .zero else { return false }
    // The request to admit a new manager may have been lost, and only an operator repeats it.
    return machine.predecessor == nil || state.managers.joined[machine.id] != nil
  }

  private func hasWorkingServices(_ index: Int, _ state: State) -> Bool {
    let machine = machines[index]
    guard machine.node.runsContainers else { return true }
    return state.nodes[machine.name]?.availability == .active && !machine.hasServiceFault
      && machine.containers.startTime == .zero
  }
}

extension Machine {
  /// Whether the machine's uplink, its firewall, its engine, its load balancer or one of its servers has a
  /// fault, or it shuts down.
  var hasServiceFault: Bool {
    let faults = [
      !uplink.isUp, network.fault != .healthy, containers.isDown, containers.isFailing, containers.isHalfDone,
      containers.isFull, containers.images.registry != .working, containers.extraTime > .zero,
      balancer.isDown, balancer.isFailing,
      balancer.isHalfDone, balancer.isSlow, sharing.hasFault, process?.isShuttingDown == true,
    ]
    return faults.contains(true) || databases.values.contains(where: \.hasFault)
  }
}

extension DatabaseModel {
  fileprivate var hasFault: Bool {
    [
      isSlow, isFailing, isHalfDone, isOverloaded, isDiskFull, isDamaged, isUnpromotable, isUnobserved,
      isReplayStalled,
      isReplayPaused, unresponsiveSince != nil,
    ].contains(true)
  }
}
