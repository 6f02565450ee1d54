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

  /// By machine.
  var opportunities = SmallMap<Int, Opportunity>()
  /// The last sample at which more was wrong than a cut between the data zones.
  var troubledAt = Instant.origin
  /// The last sample at which a machine was neither sound nor gone.
  var ambiguousAt = Instant.origin
  /// The counts at the last sample.
  var faults: UInt64 = 0
  var cuts: UInt64 = 0
}

extension ClusterSimulation {
  private static let servedAfterCutWithin = Duration.seconds(10)
  /// Besides `relax_after`.
  private static let servedWithin = Duration.seconds(18)
  /// A half-working machine and a damped ingress are each granted 30 s.
  private static let servedDespiteDoubtsWithin = Duration.seconds(70)
  /// The reports show the end of a fault by then.
  private static let calmAfter = Duration.seconds(4)

  mutating func checkSite() {
    let (all, cuts) = (counters[.faults], UInt64(faults["cut"] ?? 0))
    if all != site.faults { site.opportunities = SmallMap() }
    if all - cuts != site.faults - site.cuts { site.troubledAt = now }
    (site.faults, site.cuts) = (all, cuts)
    guard let leader, hasQuorum(leader), let state = newestState, isMeantToServe(state) else {
      (site.opportunities, site.troubledAt) = (SmallMap(), now)
      return
    }
    let sound = soundMajority(ledBy: leader, state)
    if sound.count < machines.count { site.troubledAt = now }
    let isAmbiguous = machines.indices.contains { other in
      machines[other].isOn && !sound.contains(other)
        && sound.contains { network.passes(from: other, to: $0, at: now) }
    }
    if isAmbiguous || state.ingresses.values.contains(where: { $0.failovers > 2 }) { site.ambiguousAt = now }
    guard let shortfall = siteShortfall else {
      site.opportunities = SmallMap()
      return
    }
    let patience = siteDatabases(in: state).compactMap(\.specification.relaxAfter).max() ?? .zero
    for index in machines.indices {
      let open = sound.contains(index) ? opportunity(of: index, state) : nil
      site.opportunities[index] = open
      guard let since = open?.since else { continue }
      var bound = patience + (site.ambiguousAt >= since ? Self.servedDespiteDoubtsWithin : Self.servedWithin)
      // No retry is still backing off from another fault.
      if all == cuts, open?.isBinding == true, site.troubledAt < since, site.ambiguousAt < since {
        bound = max(Self.servedAfterCutWithin, patience + .seconds(5))
      }
      if isOverdue(since: since, bound: bound) {
        violate(
          .siteIsServed,
          "\(machines[index].name) could have served the site for \((now - since).milliseconds / 1_000) s, but \(shortfall)"
        )
      }
    }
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

  /// It has every acknowledged row, and the log can know that.
  private func hasWholeCopy(of database: Database, on index: Int) -> Bool {
    let name = database.specification.name
    guard database.completeCopies.contains(machines[index].name), let model = machines[index].databases[name],
      model.server != .stopped || machines.allSatisfy({ $0.revertedInLife == 0 }),
      model.identifier == database.systemIdentifier
    else { return false }
    return acknowledgedRows[name].map { model.wal.begins(with: $0.mark) } ?? true
  }

  /// False while an operator's choice keeps the site down, or the cluster has to wait for one.
  private func isMeantToServe(_ state: State) -> Bool {
    guard state.featureLevel >= .gathersSites, images.values.allSatisfy({ $0 == .healthy }),
      probesOutside || machines.indices.allSatisfy({ machines[$0].uplink.isUp }), now >= ingress.inUseUntil,
      !isStoreRefused(in: state), !isRateLimited
    else { return false }
    return siteServices(in: state).allSatisfy {
      !state.backups.isStoppedForRestore(stack: $0.stack) && state.storage.volumeStop(of: $0) == nil
        && state.services[$0]?.admitted != nil
    }
      && siteDatabases(in: state).allSatisfy {
        !$0.isPaused && !$0.isInDoubt && $0.condition == .normal && $0.upgrade?.isUnderWay != true
          && $0.specification.relaxAfter != nil
      }
  }

  /// The most faultless machines that one voter among them has good links to; empty unless they are a quorum. Their other
  /// links are good or cut.
  private func soundMajority(ledBy leader: Int, _ state: State) -> [Int] {
    guard flapping.isEmpty, let voters = machines[leader].process?.read({ $0.raft.membership.voters }) else {
      return []
    }
    func isGood(_ one: Int, _ other: Int) -> Bool {
      network.isSound(from: one, to: other, at: now) && network.isSound(from: other, to: one, at: now)
    }
    let faultless = taken.filter { isFaultless($0, state) }
    let groups = faultless.filter { voters.contains(machines[$0].id) }.map { hub in
      faultless.filter { isGood(hub, $0) }
    }
    guard let group = groups.max(by: { $0.count < $1.count }), group.contains(leader),
      group.count(where: { voters.contains(machines[$0].id) }) * 2 > voters.count,
      group.allSatisfy({ one in group.allSatisfy { isGood(one, $0) || !network.connects(one, $0) } })
    else { return [] }
    return group
  }

  private func isFaultless(_ index: Int, _ state: State) -> Bool {
    let machine = machines[index]
    guard isAwake(index), !machine.disk.hasFault, machine.disk.latency == .zero else { return false }
    // The request to admit a new manager may have been lost, and only an operator repeats it.
    guard machine.predecessor == nil || state.managers.joined[machine.id] != nil else { return false }
    guard machine.node.runsContainers else { return true }
    return state.nodes[machine.name]?.availability == .active && !machine.hasServiceFault
      && machine.containers.startTime == .zero
  }
}

extension Machine {
  /// Whether its uplink, its firewall, its engine, its load balancer or one of its servers has a fault.
  var hasServiceFault: Bool {
    let faults = [
      !uplink.isUp, network.fault != .healthy, containers.isDown, containers.isFailing, containers.isHalfDone,
      containers.isFull, containers.extraTime > .zero, balancer.isDown, balancer.isFailing,
      balancer.isHalfDone, balancer.isSlow,
    ]
    return faults.contains(true) || databases.values.contains(where: \.hasFault)
  }
}

extension DatabaseModel {
  fileprivate var hasFault: Bool {
    [
      isSlow, isFailing, isHalfDone, isOverloaded, isDiskFull, isDamaged, isUnpromotable, isReplayStalled,
      isReplayPaused, unresponsiveSince != nil,
    ].contains(true)
  }
}
