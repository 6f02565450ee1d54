import Cluster
import Manager
import Testing
import Timing

@testable import Simulation

@Suite("Drains in the whole cluster")
struct DrainStories {
  private static func deployed(seed: UInt64) -> ClusterSimulation {
    var simulation = ClusterSimulation.settled(seed: seed)
    _ = simulation.submit(.deploy(ExampleStack.stack(replicas: 4, hasAgents: true)), to: 0)
    let isReady = simulation.run(within: .seconds(20)) {
      $0.leader == 2 && $0.serves(3, at: 0) && $0.serves(3, at: 1)
        && $0.mode() == .sync(primary: "a", secondary: "b")
    }
    #expect(isReady)
    return simulation
  }

  @Test(
    "a drain finishes, also under a new leader, and the node can then lose its power unnoticed",
    arguments: 0..<3, [false, true])
  func finishes(machine: Int, losesLeader: Bool) {
    var simulation = Self.deployed(seed: UInt64(machine + 1))
    let node = simulation.machines[machine].name
    let drain = simulation.submit(.drain(node: node), to: 0)
    #expect(simulation.run(within: .seconds(1)) { $0.isAccepted(drain) })
    #expect(simulation.drainStatus(of: node)?.phase != .finished)
    if losesLeader {
      simulation.kill(2)
      simulation.run(for: .seconds(1))
      simulation.start(2)
    }
    #expect(simulation.run(within: .seconds(20)) { $0.drainStatus(of: node)?.phase == .finished })
    #expect(simulation.containers(in: machine) == 0 && simulation.leader != machine)

    // The witness has to be back before another manager can be spared.
    simulation.run(for: .seconds(1))
    let before = simulation.counters
    simulation.inject(.reboot(.named(node), down: .seconds(10)))
    simulation.run(for: .seconds(4))
    #expect(simulation.counters[.failovers] == before[.failovers])
    #expect(simulation.counters[.starts] == before[.starts])
    #expect(simulation.violation == nil)
  }

  @Test("the simulator objects if a container still serves on a node whose drain has finished")
  func checkObjects() {
    var simulation = Self.deployed(seed: 5)
    let busy = simulation.machines[1]
    _ = simulation.submit(.drain(node: "b"), to: 0)
    #expect(simulation.run(within: .seconds(20)) { $0.drainStatus(of: "b")?.phase == .finished })
    simulation.machines[1].containers = busy.containers
    simulation.machines[1].balancer = busy.balancer
    simulation.checkDrains(seenBy: 2)
    #expect(simulation.violation?.invariant == .drainedNodeIsIdle)
  }

  @Test("the simulator objects if a drain does not finish, and otherwise keeps no trace of its trial")
  func trial() {
    var simulation = Self.deployed(seed: 6)
    simulation.hasAgents = true
    #expect(simulation.run(within: .seconds(5)) { $0.meets(.desiredIsActual) && $0.meets(.onePrimary) })
    let events = simulation.events
    simulation.checkDrainFinishes(seed: 0)
    #expect(simulation.violation == nil && simulation.events == events)
    simulation.machines[1].containers.isFailing = true
    simulation.checkDrainFinishes(seed: 0)
    #expect(simulation.violation?.text.hasPrefix("a drain did not finish on a") == true)
  }

  @Test("a drain waits while the other zone is away, and finishes when it is back")
  func waitsForOtherZone() {
    var simulation = Self.deployed(seed: 4)
    simulation.inject(.reboot(.named("b"), down: .seconds(10)))
    #expect(simulation.run(within: .seconds(6)) { $0.mode() == .solo(primary: "a") })
    _ = simulation.submit(.drain(node: "a"), to: 0)
    simulation.run(for: .seconds(3))
    let status = simulation.drainStatus(of: "a")
    #expect(status?.phase == .waiting)
    #expect(status?.obstacles.contains(.noSuccessor(database: "shop")) == true)
    #expect(simulation.run(within: .seconds(30)) { $0.drainStatus(of: "a")?.phase == .finished })
    #expect(simulation.violation == nil)
  }
}
