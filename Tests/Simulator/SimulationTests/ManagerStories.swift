import Cluster
import Control
import Manager
import Simulation
import Testing
import Timing

@Suite("The whole manager, three zones")
struct ManagerStories {
  @Test("the leader sits in the zone without data", arguments: 0..<20 as Range<UInt64>)
  func leaderPrefersTheDecidingZone(seed: UInt64) {
    var simulation = ClusterSimulation.settled(seed: seed)
    #expect(simulation.run(within: .seconds(20)) { $0.leader == 2 })
    simulation.run(for: .seconds(5))
    #expect(simulation.leader == 2)
    #expect(simulation.counters[.halts] == 0)
  }

  @Test("a deployment spreads over both data zones and receives traffic; scaling adds two in each")
  func deployAndScale() {
    var simulation = ClusterSimulation.settled(seed: 1)
    let deploy = simulation.submit(.deploy(Shop.stack()), to: 0)
    #expect(
      simulation.run(within: .seconds(3)) {
        $0.isAccepted(deploy) && $0.serves(1, at: 0) && $0.serves(1, at: 1)
      })
    let scale = simulation.submit(.scale(Shop.web, replicas: 4), to: 1)
    #expect(
      simulation.run(within: .seconds(3)) {
        $0.isAccepted(scale) && $0.serves(2, at: 0) && $0.serves(2, at: 1)
      })
    let shrink = simulation.submit(.scale(Shop.web, replicas: 1), to: 2)
    #expect(
      simulation.run(within: .seconds(3)) {
        $0.isAccepted(shrink) && $0.containers(in: 0) + $0.containers(in: 1) == 1
      })
  }

  @Test("an intent is applied once, however often it is sent")
  func exactlyOnce() {
    var simulation = ClusterSimulation.settled(seed: 2)
    let request = RequestID(high: 7, low: 7)
    let first = simulation.submit(.deploy(Shop.stack()), to: 0, request: request)
    let second = simulation.submit(.deploy(Shop.stack()), to: 1, request: request)
    #expect(
      simulation.run(within: .seconds(3)) { $0.answer(to: first) != nil && $0.answer(to: second) != nil })
    // Had it not been applied there yet, applying the first request would answer the third.
    #expect(simulation.run(within: .seconds(1)) { $0.machines[2].manager?.state.services[Shop.web] != nil })
    let third = simulation.submit(.deploy(Shop.stack()), to: 2, request: request)
    #expect(simulation.run(within: .seconds(1)) { $0.answer(to: third) != nil })
    guard case .applied(let one)? = simulation.answer(to: first),
      case .applied(let two)? = simulation.answer(to: second),
      case .applied(let three)? = simulation.answer(to: third)
    else {
      Issue.record("not all were answered")
      return
    }
    #expect(Set([one.index, two.index, three.index]).count == 1)
    #expect(three.isRepeated)
  }

  @Test(
    "after the leader's zone is cut, scaling through another is done within 3 s; the cut zone refuses and its containers run on",
    arguments: 0..<20 as Range<UInt64>)
  func cutTheLeadersZone(seed: UInt64) {
    var simulation = ClusterSimulation.settled(seed: seed) { $0.transferAfter = .seconds(10_000) }
    _ = simulation.submit(.deploy(Shop.stack()), to: 0)
    #expect(simulation.run(within: .seconds(5)) { $0.serves(1, at: 0) && $0.serves(1, at: 1) })
    guard let leader = simulation.leader else { return }
    let other = (leader + 1) % 3
    simulation.cut(leader)
    let before = simulation.now
    let scale = simulation.submit(.scale(Shop.web, replicas: 4), to: other)
    let refused = simulation.submit(.scale(Shop.web, replicas: 9), to: leader)
    let dataZones = [0, 1].filter { $0 != leader }
    #expect(
      simulation.run(within: .seconds(5)) { simulation in
        simulation.isAccepted(scale)
          && dataZones.allSatisfy { simulation.serves(dataZones.count == 1 ? 4 : 2, at: $0) }
      })
    #expect(simulation.now - before < .seconds(4))
    simulation.run(within: .seconds(6)) { $0.answer(to: refused) != nil }
    #expect(simulation.answer(to: refused) == .noQuorum)
    if leader != 2 { #expect(simulation.containers(in: leader) >= 1) }
    simulation.heal()
    #expect(simulation.run(within: .seconds(60)) { $0.serves(2, at: 0) && $0.serves(2, at: 1) })
    #expect(simulation.run(within: .seconds(2)) { $0.containers(in: 0) == 2 && $0.containers(in: 1) == 2 })
  }

  @Test(
    "killing all managers at once restarts no container and forgets nothing",
    arguments: 0..<10 as Range<UInt64>)
  func killAll(seed: UInt64) {
    var simulation = ClusterSimulation.settled(seed: seed)
    _ = simulation.submit(.deploy(Shop.stack(replicas: 4, withDatabase: true)), to: 0)
    #expect(
      simulation.run(within: .seconds(20)) { simulation in
        guard case .sync? = simulation.mode() else { return false }
        return simulation.serves(2, at: 0) && simulation.serves(2, at: 1)
      })
    _ = simulation.purge([.address(host: nil, path: "/before")], at: 0)
    simulation.run(for: .seconds(3))
    let starts = simulation.machines.map(\.containers.starts)
    let purged = simulation.machines.map(\.cache.purges)
    let mode = simulation.mode()
    for index in simulation.machines.indices { simulation.kill(index) }
    simulation.run(for: .seconds(1))
    for index in simulation.machines.indices { simulation.start(index) }
    simulation.run(for: .seconds(10))
    #expect(simulation.machines.map(\.containers.starts) == starts)
    #expect(simulation.machines.map(\.cache.purges) == purged)
    #expect(simulation.mode() == mode)
    #expect(simulation.serves(2, at: 0) && simulation.serves(2, at: 1))
    let after = simulation.submit(.scale(Shop.web, replicas: 2), to: 0)
    #expect(simulation.run(within: .seconds(3)) { $0.isAccepted(after) })
  }

  @Test("a task that dies is replaced; a node that is drained gives its tasks away first and gets them back")
  func replaceAndDrain() {
    var simulation = ClusterSimulation.settled(seed: 3) { $0.control.rebalanceAfter = .seconds(5) }
    _ = simulation.submit(.deploy(Shop.stack(replicas: 4)), to: 0)
    #expect(simulation.run(within: .seconds(5)) { $0.serves(2, at: 0) && $0.serves(2, at: 1) })
    let victim = simulation.machines[0].containers.running[0].task
    simulation.inject(.container(.named("a"), .crash))
    #expect(
      simulation.run(within: .seconds(3)) { simulation in
        simulation.serves(2, at: 0)
          && !simulation.machines[0].containers.running.contains { $0.task == victim }
      })
    let drain = simulation.submit(.drain(node: "a"), to: 1)
    var least = 4
    #expect(
      simulation.run(within: .seconds(20)) { simulation in
        let serving = simulation.machines.reduce(0) {
          $0 + $1.balancer.balancing.frontends.flatMap(\.servers).count
        }
        least = min(least, serving)
        return simulation.isAccepted(drain) && simulation.containers(in: 0) == 0
          && simulation.serves(4, at: 1)
      })
    #expect(least == 4, "four served at every moment")
    _ = simulation.submit(.activate(node: "a"), to: 1)
    #expect(simulation.run(within: .seconds(40)) { $0.serves(2, at: 0) && $0.serves(2, at: 1) })
  }

  @Test("a rollout replaces tasks start-first; a broken image is rolled back by itself")
  func rollouts() {
    var simulation = ClusterSimulation.settled(seed: 4)
    let update = UpdatePolicy(
      parallelism: 1, monitor: .seconds(1), failureAction: .rollBack, order: .startFirst)
    _ = simulation.submit(.deploy(Shop.stack(replicas: 2, update: update)), to: 0)
    #expect(simulation.run(within: .seconds(5)) { $0.serves(1, at: 0) && $0.serves(1, at: 1) })
    _ = simulation.submit(.deploy(Shop.stack(image: "example/shop:2", replicas: 2, update: update)), to: 0)
    func phase(_ simulation: ClusterSimulation) -> Rollout.Phase? {
      simulation.leader.flatMap { simulation.machines[$0].manager?.state.services[Shop.web]?.rollout?.phase }
    }
    #expect(simulation.run(within: .seconds(20)) { phase($0) == .completed })
    #expect(simulation.run(within: .seconds(3)) { $0.serves(1, at: 0) && $0.serves(1, at: 1) })
    simulation.inject(.image("example/shop:3", .broken))
    _ = simulation.submit(.deploy(Shop.stack(image: "example/shop:3", replicas: 2, update: update)), to: 0)
    var least = 2
    #expect(
      simulation.run(within: .seconds(30)) { simulation in
        least = min(
          least,
          simulation.machines.reduce(0) { $0 + $1.balancer.balancing.frontends.flatMap(\.servers).count })
        if case .rolledBack? = phase(simulation) { return true }
        return false
      })
    #expect(least == 2)
    let service = simulation.leader.flatMap { simulation.machines[$0].manager?.state.services[Shop.web] }
    #expect(service?.specification.template.image == "example/shop:2")
  }
}

@Suite("Purges")
struct PurgeStories {
  @Test("an operator's purge is answered like any intent, the zone endpoint's with a bare acknowledgement")
  func answers() {
    var simulation = ClusterSimulation.settled(seed: 7)
    let intent = simulation.submit(.purge([.address(host: nil, path: "/")]), to: 0)
    let zoneEndpoint = simulation.purge([.address(host: nil, path: "/")], at: 1)
    let empty = simulation.submit(.purge([]), to: 1)
    #expect(
      simulation.run(within: .seconds(2)) {
        $0.answer(to: intent) != nil && $0.answer(to: zoneEndpoint) != nil && $0.answer(to: empty) != nil
      })
    #expect(simulation.isAccepted(intent))
    #expect(simulation.answer(to: zoneEndpoint) == .purged)
    #expect(simulation.answer(to: empty) != nil && !simulation.isAccepted(empty))
  }

  @Test("a purge reaches both caches in the log's order; a cache that was away catches up")
  func catchUp() {
    var simulation = ClusterSimulation.settled(seed: 5)
    simulation.run(for: .seconds(5))
    let first = simulation.purge([.address(host: nil, path: "/1")], at: 0)
    #expect(simulation.run(within: .seconds(1)) { $0.answer(to: first) == .purged })
    #expect(
      simulation.run(within: .seconds(1)) {
        $0.machines[0].cache.purges == 1 && $0.machines[1].cache.purges == 1
      })
    simulation.inject(.varnish(.named("b"), .unreachable))
    simulation.run(for: .seconds(1))
    for number in 2...50 {
      _ = simulation.purge([.address(host: nil, path: "/\(number)")], at: number % 3)
      simulation.run(for: .milliseconds(20))
    }
    simulation.run(for: .seconds(1))
    #expect(simulation.machines[0].cache.purges == 50)
    #expect(simulation.machines[1].cache.purges == 1)
    simulation.inject(.varnish(.named("b"), .reachable))
    #expect(simulation.run(within: .seconds(3)) { $0.machines[1].cache.purges == 50 })
  }
}

@Suite("Databases")
struct DatabaseStories {
  /// A cluster with the database in `sync`.
  private func replicated(seed: UInt64) -> ClusterSimulation {
    var simulation = ClusterSimulation.settled(seed: seed)
    _ = simulation.submit(.deploy(Shop.stack(withDatabase: true)), to: 0)
    let isSync = simulation.run(within: .seconds(30)) { $0.mode() == .sync(primary: "a", secondary: "b") }
    #expect(isSync)
    return simulation
  }

  private func writable(_ simulation: ClusterSimulation) -> [Int] {
    simulation.machines.indices.filter { simulation.machines[$0].databases["shop"]?.server == .primary }
  }

  /// A client at each machine inserts rows; the simulation checks that none is lost and that one server at most
  /// acknowledges.
  private func load(
    _ simulation: inout ClusterSimulation, for limit: Duration,
    until condition: (ClusterSimulation) -> Bool = { _ in false }
  ) -> Bool {
    let deadline = simulation.now + limit
    while simulation.now < deadline {
      simulation.run(for: .milliseconds(50))
      for index in writable(simulation) {
        simulation.insert(UInt64(simulation.now.nanoseconds), into: "shop", at: index)
      }
      if condition(simulation) { return true }
    }
    return false
  }

  @Test(
    "a switchover there and back loses no acknowledged row and never has two primaries",
    arguments: 0..<10 as Range<UInt64>)
  func switchover(seed: UInt64) {
    var simulation = replicated(seed: seed)
    for target in ["b", "a"] {
      let promote = simulation.submit(.promote(database: "shop"), to: 2)
      let other = target == "a" ? "b" : "a"
      let isDone = load(&simulation, for: .seconds(30)) { simulation in
        #expect(writable(simulation).count <= 1)
        return simulation.mode() == .sync(primary: target, secondary: other)
      }
      #expect(isDone)
      #expect(simulation.isAccepted(promote))
    }
    #expect(simulation.counters[.rows] > 20)
    #expect(simulation.counters[.switchovers] == 2)
    #expect(simulation.violation == nil)
  }

  @Test(
    "the primary's zone is lost: the secondary takes over; the old primary comes back as the secondary",
    arguments: 0..<10 as Range<UInt64>)
  func failover(seed: UInt64) {
    var simulation = replicated(seed: seed)
    simulation.run(for: .seconds(5))
    _ = load(&simulation, for: .seconds(1))
    simulation.cut(0)
    let start = simulation.now
    #expect(load(&simulation, for: .seconds(10)) { $0.mode() == .solo(primary: "b") })
    #expect(simulation.now - start < .seconds(3))
    _ = load(&simulation, for: .seconds(2))
    simulation.heal()
    #expect(load(&simulation, for: .seconds(60)) { $0.mode() == .sync(primary: "b", secondary: "a") })
    simulation.run(for: .seconds(1))
    #expect(simulation.counters[.failovers] == 1)
    #expect(writable(simulation) == [1])
    #expect(simulation.violation == nil)
  }

  @Test(
    "the secondary is lost: the primary goes on alone after its stack file's relax_after, and is replicated again later"
  )
  func relax() {
    var simulation = replicated(seed: 6)
    simulation.run(for: .seconds(5))
    simulation.cut(1)
    simulation.insert(1, into: "shop", at: 0)
    #expect(!simulation.run(within: .seconds(1)) { $0.lastAcknowledgedRow == 1 })
    #expect(simulation.run(within: .seconds(6)) { $0.mode() == .solo(primary: "a") })
    #expect(simulation.run(within: .seconds(2)) { $0.lastAcknowledgedRow == 1 })
    simulation.insert(2, into: "shop", at: 0)
    #expect(simulation.run(within: .seconds(1)) { $0.lastAcknowledgedRow == 2 }, "flushed here alone")
    simulation.heal()
    #expect(simulation.run(within: .seconds(30)) { $0.mode() == .sync(primary: "a", secondary: "b") })
  }
}
