import Foundation
import Repository
import Simulation
import Testing
import Timing

/// The files of `simulations/`.
enum ScenarioFiles {
  static let directory = Repository.url("simulations")

  static let names: [String] = {
    let all =
      (try? FileManager.default.contentsOfDirectory(atPath: directory.path(percentEncoded: false))) ?? []
    return all.filter { $0.hasSuffix(".scn") }.sorted()
  }()

  static func text(_ name: String) throws -> String {
    try String(contentsOf: directory.appending(path: name), encoding: .utf8)
  }
}

@Suite("The files of simulations/")
struct ScenarioFileTests {
  @Test("there are at least thirty of them") func count() { #expect(ScenarioFiles.names.count >= 30) }

  @Test(
    "each parses, is named after its file, and has a description, coverage bounds and final goals",
    arguments: ScenarioFiles.names)
  func isWhole(_ name: String) throws {
    let text = try ScenarioFiles.text(name)
    let scenario = try Scenario(parsing: text, file: name)
    #expect(scenario.name + ".scn" == name)
    #expect(text.hasPrefix("# "))
    #expect(!scenario.reach.isEmpty)
    #expect(scenario.eventually != nil)
    #expect(text.split(separator: "\n").allSatisfy { $0.count <= 110 })
  }

  @Test(
    "each is printed so that it is read as the same, and printed the same again",
    arguments: ScenarioFiles.names)
  func isStable(_ name: String) throws {
    let scenario = try Scenario(parsing: try ScenarioFiles.text(name), file: name)
    let again = try Scenario(parsing: scenario.text, file: name)
    #expect(again == scenario)
    #expect(again.text == scenario.text)
  }
}

@Suite("Where incidents can be brought about")
struct RunnersTests {
  /// Incidents as the README's table has them, with whether real zones can do them.
  private static func rows() throws -> [(incidents: [String], inRealZones: String)] {
    try ScenarioFiles.text("README.md").split(separator: "\n").compactMap { line in
      let cells = line.split(separator: "|", omittingEmptySubsequences: false).map {
        $0.trimmingCharacters(in: .whitespaces)
      }
      guard cells.count == 5, cells[1].hasPrefix("`") else { return nil }
      return (cells[1].split(separator: "`").map(String.init).filter { $0.first?.isLetter == true }, cells[3])
    }
  }

  @Test("the README's table says of each kind of incident whether real zones can do it, as the code does")
  func table() throws {
    var seen = 0
    for row in try Self.rows() {
      // The first of a row is whole; what follows it may be short, such as `release` after `disk m1 stall`.
      let line = "at 1s kill m1; \(row.incidents[0])"
      let scenario = try Scenario(parsing: "scenario x v1\nnodes m1@a m2@b m3@c\n\(line)", file: "README.md")
      let runners = scenario.steps[0].incidents[1].runners
      seen += 1
      #expect(runners.contains(.simulated), "\(line)")
      #expect(runners.contains(.real) == !row.inRealZones.isEmpty, "\(line)")
    }
    #expect(seen >= 25)
  }

  @Test("simulator-only incidents are marked as such")
  func simulatedOnly() {
    let machine = Target.named("m1")
    for incident: Incident in [
      .clog(machine, .all, .oneWay, .seconds(1)), .disk(machine, .stall), .disk(machine, .corrupt),
      .clockJump(machine, .seconds(1)), .docker(machine, .halfDone), .container(machine, .hang),
      .image("shop:2", .broken), .postgres(machine, .slow), .postgres(machine, .halfDone),
      .varnish(machine, .halfDone),
    ] { #expect(incident.runners == .simulated, "\(incident.text)") }
    for incident: Incident in [
      .cut(machine, .all, .oneWay), .kill(machine), .disk(machine, .fill), .docker(machine, .down),
      .container(machine, .crash), .postgres(machine, .freeze), .varnish(machine, .unreachable),
      .operate(.promote, via: nil),
    ] { #expect(incident.runners == .both, "\(incident.text)") }
  }
}
