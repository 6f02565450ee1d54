import Cluster
import Control
import Testing
import Timing

@Suite("A node that keeps changing its description")
struct WorkerChangeTests {
  /// Reports a new description every 10 ms for 5 s.
  private func run(isManager: Bool) throws -> (registrations: Int, tasks: Int) {
    var scene = Scene(nodes: ["a1"]) { $0.isManager = isManager }
    scene.accept(.deploy())
    var description = try #require(scene.state.nodes["a1"]).description
    var registrations = 0
    for step in 1...500 {
      scene.pass(.milliseconds(10))
      description.version = "\(step)"
      var reports = SortedMap<String, Report>()
      var heard = SortedMap<String, Instant>()
      reports["a1"] = Report(
        description: description, process: 1, sequence: UInt64(step), appliedIndex: scene.state.appliedIndex)
      heard["a1"] = scene.now
      let input = ControllerInput(
        state: scene.state, reports: reports, heard: heard, listeningSince: .origin, leadingSince: .origin,
        now: scene.now)
      for intent in scene.controllers.decide(input) {
        if case .register = intent { registrations += 1 }
        scene.apply(intent)
      }
    }
    return (registrations, scene.tasks.count)
  }

  @Test("a worker is recorded twice a second at most, and tasks are placed meanwhile")
  func worker() throws {
    let (registrations, tasks) = try run(isManager: false)
    #expect((9...10).contains(registrations) && tasks == 2)
  }

  @Test("a manager is recorded at once")
  func manager() throws { #expect(try run(isManager: true).registrations == 500) }
}
