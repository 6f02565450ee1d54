import Testing
import Timing

@testable import Simulation

@Suite("Making failing scenarios small")
struct ShrinkingTests {
  @Test(
    "of a drawn scenario that fails for two of its incidents these two remain, and nothing else",
    arguments: UInt64(1)...12)
  func twoIncidents(_ seed: UInt64) {
    let scenario = Scenario.drawn(seed: seed)
    let incidents = scenario.steps.flatMap(\.incidents).filter {
      // The parser refuses these two without a kill before them.
      !["wipe", "recover"].contains($0.kind)
    }
    let needed = [incidents[0], incidents[incidents.count / 2]]
    var shrinking = Shrinking(scenario) { candidate in
      let present = candidate.steps.flatMap(\.incidents)
      return needed.allSatisfy(present.contains)
    }
    let smallest = shrinking.run()
    #expect(Set(smallest.steps.flatMap(\.incidents)) == Set(needed))
    #expect(smallest.steps.allSatisfy { $0.trigger == .at(.zero) || $0.isConditional })
    #expect(smallest.load == Scenario.Load())
    #expect(smallest.settings.allSatisfy { $0 == .noWitness })
    #expect(smallest.links.isEmpty)
    #expect(smallest.eventually == nil)
    #expect(shrinking.attempts < 300)
  }

  @Test("a scenario that fails only at the end keeps its final checks and its healing steps")
  func keepsHealing() throws {
    var faulty = Scenario.drawn(seed: 3, within: .init(nodes: Scenario(name: "").nodes, lastingFaults: false))
    faulty.steps.insert(.init(.at(.zero), [.pause(.named("m2"))]), at: 0)
    var shrinking = Shrinking(faulty) { candidate in
      candidate.eventually?.goals.contains(.onePrimary) == true
        && candidate.steps.flatMap(\.incidents).contains(.pause(.named("m2")))
    }
    let smallest = shrinking.run()
    #expect(smallest.eventually?.goals == [.onePrimary])
    #expect(FaultLedger(smallest).lasting.isEmpty)
    #expect(smallest.steps.flatMap(\.incidents).count == 2)
    #expect(try Scenario(parsing: smallest.text, file: "small") == smallest)
  }

  @Test("the load becomes as small as it can be")
  func load() {
    var scenario = Scenario.drawn(seed: 5)
    scenario.load.requestsPerSecond = 60
    var shrinking = Shrinking(scenario) { candidate in
      candidate.load.mix.contains { $0.kind == .purge } && candidate.load.requestsPerSecond >= 5
        && candidate.load.until >= .seconds(7)
    }
    let load = shrinking.run().load
    #expect(load.clients == 1)
    #expect(load.mix == [.init(kind: .purge, weight: 1)])
    #expect((5..<10).contains(load.requestsPerSecond))
    #expect(load.until >= .seconds(7) && load.until < .seconds(14))
  }

  @Test("when the time is up, the smallest so far is given, which fails")
  func limit() {
    let scenario = Scenario.drawn(seed: 9)
    let needed = scenario.steps[0].incidents[0]
    func fails(_ candidate: Scenario) -> Bool { candidate.steps.flatMap(\.incidents).contains(needed) }
    var left = 5
    var shrinking = Shrinking(
      scenario,
      mayGoOn: {
        left -= 1
        return left >= 0
      }, fails: fails)
    #expect(fails(shrinking.run()))
    #expect(shrinking.attempts <= 5)
  }

  @Test("a minimal scenario is unchanged")
  func minimal() {
    var scenario = Scenario(name: "minimal")
    scenario.steps = [.init(.at(.seconds(1)), [.kill(.leader)])]
    var shrinking = Shrinking(scenario) { $0 == scenario }
    #expect(shrinking.run() == scenario)
  }

  @Test("two missed goals are of one kind only if the same thing is missing")
  func kinds() {
    func kind(_ shortfall: String) -> String {
      var simulation = ClusterSimulation(seed: 1)
      simulation.violate(.convergence, "not converged 60 s after the faults ended: \(shortfall)")
      return simulation.violation?.kind ?? ""
    }
    let first = kind(
      "files/proxy runs on m1 without the newest data of files_certs, which is on m2; applied: m1 7")
    #expect(first == kind("files/proxy runs on m2 without the newest data of files_certs, which is on m1"))
    #expect(first != kind("files/proxy has no healthy container, and no problem says why"))
  }
}

extension Scenario.Step {
  fileprivate var isConditional: Bool {
    if case .when = trigger { true } else { false }
  }
}
