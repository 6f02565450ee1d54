import Cluster
import Simulation
import Testing
import Timing

@Suite("The checks of volumes and addresses can fail")
struct PlacementCheckerTests {
  private static let settled: ClusterSimulation = {
    var scenario = Scenario(name: "settled")
    scenario.settings = [.volume, .network]
    scenario.eventually = .init(within: .seconds(10), goals: [.networkReady])
    var run = ScenarioRun(scenario, seed: 1)
    _ = run.run()
    return run.simulation
  }()

  private var simulation = Self.settled
  private let state: State
  /// The tasks on the first machine.
  private let tasks: [DesiredTask]

  init() throws {
    try #require(Self.settled.violation == nil)
    state = try #require(Self.settled.newestState)
    tasks = state.tasks(on: "m1")
  }

  @Test("a store that is rescheduled without a release is found")
  mutating func movedStore() {
    var stack = ExampleStack.stack(hasStore: true, namesDatabase: true)
    stack.services[0].labels = [Setting(Service.movableLabel, "true")]
    simulation.submit(.deploy(stack), to: 2)
    simulation.kill(0)
    simulation.run(for: .seconds(8))
    #expect(simulation.violation?.invariant == .dataStaysWithTask)
  }

  @Test("shared, foreign and changed addresses in the log are found")
  func allocation() throws {
    let network = try #require(state.network)
    let good = AddressRule.Allocation(network)
    func verdict(_ damage: (inout AddressRule.Allocation) -> Void) -> Invariant? {
      var rule = AddressRule()
      var bad = good
      #expect(rule.check(good) == nil)
      damage(&bad)
      return rule.check(bad)?.invariant
    }
    #expect(verdict { $0.subnets["m3"] = good.subnets["m1"] } == .addressesUnique)
    #expect(verdict { $0.services[ExampleStack.web] = good.services[ExampleStack.store] } == .addressesUnique)
    #expect(verdict { $0.tasks[tasks[0].id] = good.tasks[tasks[1].id] } == .addressesUnique)
    #expect(verdict { $0.tasks[tasks[0].id]?.node = "m2" } == .addressesUnique)
    let unused = (service: network.servicePool.subnet[100], task: try #require(good.subnets["m1"])[100])
    #expect(verdict { $0.services[ExampleStack.web] = unused.service } == .addressesStable)
    #expect(verdict { $0.tasks[tasks[0].id]?.address = unused.task } == .addressesStable)
  }

  @Test(
    "a start on a used address, or on a node whose network lacks the task, is found",
    arguments: [(0, Invariant.addressHeldWhileUsed), (1, .networkBeforeStart)])
  mutating func start(machine: Int, broken: Invariant) {
    let launch = TaskLaunch(
      task: tasks[0], template: TaskTemplate(image: "shop:1"), networks: [], cluster: state.cluster,
      network: state.network?.interface(of: tasks[1].id))
    simulation.checkInterface(of: launch, on: machine)
    #expect(simulation.violation?.invariant == broken)
  }

  @Test("an address that is released under a running container is found")
  mutating func earlyRelease() {
    simulation.inject(.docker(.all, .slow(.seconds(5))))
    simulation.submit(.scale(ExampleStack.web, replicas: 0), to: 2)
    simulation.run(for: .seconds(1))
    #expect(simulation.violation == nil)
    simulation.submit(.network(.release(state.tasks.keys)), to: 2)
    simulation.run(for: .seconds(1))
    #expect(simulation.violation?.invariant == .addressHeldWhileUsed)
  }

  @Test(
    "a network that does not converge is found",
    arguments: [
      (.docker(.all, .failing), .scale(1), "is not released"),
      (.firewall(.all, .failing), .scale(4), "its network is out of date"),
      (.haproxy(.all, .failing), .promote, "does not lead to the primary"),
    ] as [(Incident, Simulation.Operation, String)])
  mutating func convergence(fault: Incident, operation: Simulation.Operation, shortfall: String) {
    simulation.inject(fault)
    simulation.inject(.operate(operation, via: nil))
    simulation.run(for: .seconds(4))
    #expect(simulation.networkShortfall?.hasSuffix(shortfall) == true)
  }
}
