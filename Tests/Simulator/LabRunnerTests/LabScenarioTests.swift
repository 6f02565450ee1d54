import Foundation
import Repository
import Simulation
import Testing
import Timing

@testable import LabRunner

@Suite("Scenarios for real zones")
struct LabScenarioTests {
  private static let root = Repository.root

  private static func read(_ name: String) throws -> (scenario: Scenario, text: String) {
    let text = try String(contentsOf: root.appending(path: "simulations/\(name).scn"), encoding: .utf8)
    return (try Scenario(parsing: text, file: name), text)
  }

  @Test("everything that real zones cannot do is refused with its line")
  func obstacles() throws {
    let text = """
      scenario x v1
      nodes m1@a m2@a m3@b m4@b m5@c
      set replicas 2
      set in-flight 1  # real managers have a fixed one
      load clients 100 rate 10/s mix read:1 until 5s
      at 1s kill m1
      at 2s start m1; clock m1 jump +1s
      when unsynced(all)>=1 within 1s purge /x
      reach rows>=1
      reach lost-writes>=1
      """
    let obstacles = try Scenario(parsing: text, file: "x").obstaclesOnLab(text: text)
    #expect(obstacles.map(\.line) == [2, 4, 5, 7, 8, 10])
    #expect(obstacles[3].reason == "real zones cannot do `clock m1 jump +1s`")
  }

  @Test(
    "operations on data run, but not with Plone",
    arguments: ["database restore", "database copy", "volume move"])
  func operations(operation: String) throws {
    let text = "scenario x v1\nnodes m1@a m2@b m3@c\nat 1s database restart\nat 2s \(operation)"
    let scenario = try Scenario(parsing: text, file: "x")
    #expect(scenario.obstaclesOnLab(text: text) == [])
    #expect(
      scenario.obstaclesOnLab(text: text, isPlone: true) == [
        Obstacle(line: 4, reason: "the Plone example cannot do `\(operation)`")
      ])
  }

  @Test("real zones freeze and change their tolerance, but have no spikes, slow starts or slow disks")
  func slowness() throws {
    let text = """
      scenario x v1
      nodes m1@a m2@b m3@c
      set tolerance 5s
      set healthcheck plone
      at 1s freeze a; thaw a; tolerance 600ms
      at 2s spike all 5s
      at 3s docker a slow-start 5s
      at 4s disk all latency 600ms
      """
    #expect(try Scenario(parsing: text, file: "x").obstaclesOnLab(text: text).map(\.line) == [4, 6, 7, 8])
  }

  @Test("the list of Tests/System/chaos has at least thirty files, and all can run")
  func list() throws {
    let names = try String(
      contentsOf: Self.root.appending(path: "Tests/System/chaos/scenarios"), encoding: .utf8
    )
    .split(separator: "\n").filter { !$0.hasPrefix("#") }
    #expect(names.count >= 30)
    for name in names {
      let (scenario, text) = try Self.read(String(name))
      #expect(scenario.obstaclesOnLab(text: text) == [], "\(name)")
    }
  }

  @Test("a drawn scenario is a valid file that can run, and has faults", arguments: [false, true])
  func drawn(isPlone: Bool) throws {
    let scenarios = (1...200).compactMap { Scenario.chaos(seed: $0, isPlone: isPlone) }
    #expect(scenarios.count > 100)
    for operation in ["database restore", "database copy", "volume restore", "volume move"] {
      #expect(scenarios.contains { $0.text.contains(operation) } != isPlone, "\(operation)")
    }
    for scenario in scenarios {
      #expect(try Scenario(parsing: scenario.text, file: scenario.name) == scenario)
      #expect(scenario.obstaclesOnLab(text: scenario.text, isPlone: isPlone) == [], "\(scenario.name)")
      #expect(scenario.steps.flatMap(\.incidents).contains(where: \.isFault) == true, "\(scenario.name)")
    }
  }

  @Test("a run is within the range of its kind, and outside that of another")
  func comparison() throws {
    func measure(_ name: String, seed: UInt64) throws -> Availability {
      var run = ScenarioRun(try Self.read(name).scenario, seed: seed)
      return run.measure()
    }
    let nodes = Scenario(name: "").nodes
    let simulated = [try measure("database-cut-primary-fenced", seed: 1)]
    let same = Comparison(
      real: try measure("database-cut-primary-fenced", seed: 2), simulated: simulated, nodes: nodes)
    #expect(same.isWithin)
    #expect(same.rows.first?.real == "1" && same.rows.last?.real == "sync on m2")
    // The database is paused while its server is down for 20 s.
    let other = Comparison(real: try measure("database-paused", seed: 1), simulated: simulated, nodes: nodes)
    #expect(
      Set(other.rows.filter { !$0.isWithin }.map(\.name)).isSuperset(of: [
        "failovers", "without writes", "final state",
      ]))
  }
}
