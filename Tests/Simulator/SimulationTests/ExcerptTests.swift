import Cluster
import Manager
import Raft
import Testing

@testable import Reconciler
@testable import Simulation

@Suite("State excerpts")
struct ExcerptTests {
  /// All that a node derives from an excerpt.
  private struct Plans: Equatable {
    let balancing: Balancing
    let images: NeededImages
    let ingress: IngressPlan
    let network: NetworkPlanner?

    init(on node: String, _ excerpt: StateExcerpt, _ containers: [ContainerObservation]) {
      balancing =
        BalancingPlanner(
          node: node, excerpt: excerpt, containers: containers, orphans: .init(), orphansWithTraffic: []
        ).balancing
      images = NeededImages(on: node, excerpt)
      ingress = IngressPlan(for: node, in: excerpt.state, mayTake: true)
      network = NetworkPlanner(for: node, in: excerpt.state)
    }
  }

  @Test(
    "an excerpt gives the plans of the whole state for as long as it matches",
    arguments: [
      ["network enabled", "cron replace", "agents everywhere"], ["ingress address", "proxy stack"],
      ["network enabled", "volume local", "commands update"],
    ])
  func samePlans(settings: [String]) throws {
    let lines = ["scenario excerpts v1", "nodes m1@a m2@b m3@c"] + settings.map { "set " + $0 }
    var run = ScenarioRun(try Scenario(parsing: lines.joined(separator: "\n"), file: "excerpts.scn"), seed: 1)
    #expect(run.run().failure == nil)
    var simulation = run.simulation
    simulation.inject(.operate(.deploy(image: "shop:7", order: .stopFirst), via: nil))

    var excerpt = StateExcerpt(of: State(cluster: ""))
    var (index, renewals) = (UInt64(0), 0)
    simulation.run(within: .seconds(10)) { simulation in
      guard let state = simulation.machines[0].manager?.state, state.appliedIndex != index else {
        return false
      }
      index = state.appliedIndex
      if !excerpt.matches(state) { (excerpt, renewals) = (StateExcerpt(of: state), renewals + 1) }
      for machine in simulation.machines {
        let containers = machine.containers.running
        let whole = Plans(on: machine.name, StateExcerpt(whole: state), containers)
        #expect(Plans(on: machine.name, excerpt, containers) == whole, "at index \(index)")
      }
      return false
    }
    #expect(renewals > 2)
  }
}
