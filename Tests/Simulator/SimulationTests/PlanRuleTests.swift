import APIDocuments
import Cluster
import Testing
import Timing

@testable import Simulation

@Suite("The comparison of plans with what happens")
struct PlanRuleTests {
  private static func running(_ stack: Stack) -> ClusterSimulation {
    var simulation = ClusterSimulation.settled(seed: 1)
    simulation.submit(.deploy(stack), to: 0)
    simulation.run(for: .seconds(10))
    return simulation
  }

  @Test("an update is compared to its end", arguments: [UpdatePolicy.Order.startFirst, .stopFirst])
  func update(order: UpdatePolicy.Order) {
    let policy = UpdatePolicy(order: order)
    var simulation = Self.running(Shop.stack(replicas: 1, update: policy))
    simulation.submit(.deploy(Shop.stack(image: "example/shop:2", replicas: 1, update: policy)), to: 0)
    #expect(simulation.run(within: .seconds(60)) { $0.plans.tally.updates == 1 })
    #expect(simulation.violation == nil)
  }

  @Test("a plan that hides a downtime or invents a refusal breaks the invariant", arguments: [false, true])
  func wrongPlan(isRefusal: Bool) {
    var simulation = Self.running(Shop.stack(replicas: 1, update: UpdatePolicy()))
    simulation.submit(
      .deploy(Shop.stack(image: "example/shop:2", replicas: 1, update: UpdatePolicy())), to: 0)
    simulation.plans.pending?.forecast.downtime = nil
    if isRefusal { simulation.plans.pending?.forecast.refusal = "no" }
    simulation.run(for: .seconds(20))
    #expect(simulation.violation?.invariant == .plansComeTrue)
  }

  @Test("a zone's loss is compared with its forecast")
  func zoneLoss() {
    var simulation = Self.running(Shop.stack(replicas: 1))
    simulation.inject(.powerOff(.named("a")))
    simulation.run(for: .seconds(30))
    #expect(simulation.plans.tally.zoneLosses == 1 && simulation.plans.zoneLoss?.restarts == [])
    #expect(simulation.violation == nil)
  }
}
