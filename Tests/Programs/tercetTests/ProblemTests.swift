import APIDocuments
import Cluster
import Foundation
import Testing

@testable import tercet

@Suite("Problems in the status")
struct ProblemTests {
  private static func lines(_ keys: String, problems: [String] = ["effect", "cause"]) throws -> [String] {
    let json = """
      {"cluster": "x", "answeredBy": "a", "isCurrent": true, "unconfirmedMilliseconds": 0, "term": 1,
       "commitIndex": 1, "appliedIndex": 1, "managers": [], "nodes": [], "stacks": [], "services": [],
       "databases": [], "caches": [], "problems": \(problems) \(keys)}
      """
    let status = try JSONDecoder().decode(ClusterStatus.self, from: Data(json.utf8))
    return ProblemText(status: status, terminal: .pipe).lines
  }

  @Test(
    "an upgrade stops at server errors only if the former version would have shown them",
    arguments: ["0.4.0", "0.5.0"])
  func upgrade(from version: String) {
    let node = ClusterStatus.Node(
      name: "a", zone: "a", address: "", availability: .active, health: .ready, reportAgeMilliseconds: 0,
      problems: [], version: version)
    var before = ClusterStatus(
      cluster: "x", answeredBy: "a", isCurrent: true, unconfirmedMilliseconds: 0, term: 1, commitIndex: 1,
      appliedIndex: 1, managers: [], nodes: [node], stacks: [], services: [], databases: [], caches: [],
      problems: [])
    before.problemDetails = []
    var after = before
    after.problemDetails = [
      Problem(.serviceErrors, "errors"), Problem(.diskFilling, "advice"),
      Problem(.databaseMachineDiffers, "arm64"),
    ].map {
      ProblemDetail($0, cause: nil, nextStep: "")
    }
    let obstacles = after.obstacles(afterUpgrading: ["a"], to: version, since: before)
    #expect(obstacles.contains("errors") == (version == "0.5.0") && !obstacles.contains("advice"))
    #expect(!obstacles.contains("arm64"))
  }

  @Test("an older manager's problems are listed as it sends them")
  func olderManager() throws {
    #expect(try Self.lines("") == ["! effect", "! cause"])
  }

  @Test("slowness is shown although nothing else is wrong")
  func slowness() throws {
    let details = #", "problemDetails": [{"code": "disk_slow", "message": "slow", "nextStep": "Do this."}]"#
    #expect(try Self.lines(details, problems: []) == ["! slow [disk_slow]", "  Next: Do this."])
  }

  @Test("a cause precedes its effects and its next step, also with a newer manager's codes")
  func newerManager() throws {
    let lines = try Self.lines(
      """
      , "problemDetails": [
          {"code": "later", "message": "cause", "nextStep": "Do this."},
          {"code": "node_lost", "message": "effect", "cause": 0, "nextStep": "Not this."}],
        "visitors": {"state": "later", "summary": "Visitors wait.", "nodes": []}
      """)
    #expect(lines == ["! cause [later]", "  - effect [node_lost]", "  Next: Do this.", "Visitors wait."])
  }
}
