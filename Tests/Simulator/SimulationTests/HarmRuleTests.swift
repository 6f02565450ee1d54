import Cluster
import Testing
import Timing

@testable import Simulation

@Suite("The rule about short faults")
struct HarmRuleTests {
  private func simulation(after steps: String) throws -> ClusterSimulation {
    let text = "scenario x v1\nnodes m1@a m2@b m3@c\nset tolerance 5s\n\(steps)"
    var run = ScenarioRun(try Scenario(parsing: text, file: "x"), seed: 1)
    let failure = run.run().failure
    #expect(failure == nil)
    return run.simulation
  }

  private static let cases: [(steps: String, protected: [HarmRule.Subject])] = [
    ("at 0s freeze b\nat 4s thaw b", [.databases, .services, .capacity]),
    ("at 0s freeze b\nat 4001ms thaw b", [.capacity]),
    ("at 0s freeze b\nat 2s thaw b\nat 3s cut a<->b\nat 5s heal all", [.capacity]),
    ("at 0s freeze b\nat 1s tolerance 600ms; thaw b", [.capacity]),
    ("at 0s scale 4; freeze b\nat 1s thaw b", [.databases]),
    ("at 0s freeze b\nat 1s poweroff b", []),
  ]

  @Test("a long fault, a request or a power cut excuses only the harm that it explains", arguments: cases)
  func excuses(steps: String, protected: [HarmRule.Subject]) throws {
    #expect(try simulation(after: steps).harm.protected == protected)
  }

  @Test("a stopped container and a closed session violate it")
  func harm() throws {
    var stopping = try simulation(after: "at 0s freeze b\nat 1s thaw b")
    var fencing = stopping
    let task = try #require(stopping.machines[0].containers.running.first).task
    stopping.noteStop(of: task, on: 0)
    #expect(stopping.violation?.invariant == .shortFaultsDoNoHarm)
    fencing.machines[0].databases["shop"]?.isFenced = true
    fencing.closeBrokenSessions()
    #expect(fencing.violation?.invariant == .shortFaultsDoNoHarm)
  }

  @Test(
    "a tolerance outside its range is an error", arguments: ["set tolerance 599ms", "at 1s tolerance 11s"])
  func range(line: String) {
    #expect(throws: ScenarioError.self) {
      try Scenario(parsing: "scenario x v1\nnodes m1@a m2@b m3@c\n\(line)", file: "x")
    }
  }
}
