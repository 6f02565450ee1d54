import Simulation
import Testing

@Suite("Layouts of services and volumes")
struct VolumeLayoutTests {
  private func scenario(_ step: String) throws -> Scenario {
    try Scenario(parsing: "scenario x v1\nnodes m1@a m2@b m3@c\nat 1s \(step)\n", file: "x.scn")
  }

  @Test(
    "a step is written as it was read",
    arguments: [
      "stack deploy app(data start-first @a) pack(job data:ro logs) backup(data) imported(logs) via m2",
      "stack rollback app", "volume move via m3", "volume move on m2", "volume accept data on m2 via m1",
    ])
  func text(step: String) throws {
    #expect(try scenario(step).steps[0].incidents.map(\.text) == [step])
  }

  @Test(
    "a mistake is reported at its word",
    arguments: [
      ("stack deploy app", 20), ("stack deploy app(data data:ro)", 29), ("stack deploy app(data:rw)", 24),
      ("stack deploy app(@x)", 24), ("stack deploy app() app()", 26), ("volume backup data on m2", 26),
    ])
  func mistakes(step: String, column: Int) {
    let error = #expect(throws: ScenarioError.self) { try scenario(step) }
    #expect(error?.column == column)
  }

  @Test("shrinking leaves the one mount that matters")
  func shrinks() throws {
    let large = try scenario("stack deploy app(data) proxy(data:ro certs start-first @a) backup(data)")
    var shrinking = Shrinking(large) { $0.text.contains("data:ro") }
    #expect(shrinking.run().steps.flatMap(\.incidents).map(\.text) == ["stack deploy proxy(data:ro)"])
  }

  @Test("a reader that constraints keep from the data is found")
  func separatedReader() throws {
    let steps = "stack deploy app(data @a)\nat 4s stack deploy app(data @a) proxy(data:ro @b)\nat 8s heal all"
    var run = ScenarioRun(try scenario(steps), seed: 1)
    #expect(run.run().failure?.invariant == .dataStaysWithTask)
  }
}
