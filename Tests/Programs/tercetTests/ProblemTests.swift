import APIDocuments
import Cluster
import Foundation
import Testing

@testable import tercet

@Suite("Problems in the status")
struct ProblemTests {
  private static func lines(
    _ keys: String, problems: [String] = ["effect", "cause"], isVerbose: Bool = false
  ) throws -> [String] {
    let json = """
      {"cluster": "x", "answeredBy": "a", "isCurrent": true, "unconfirmedMilliseconds": 0, "term": 1,
       "commitIndex": 1, "appliedIndex": 1, "managers": [], "nodes": [], "stacks": [], "services": [],
       "databases": [], "caches": [], "problems": \(problems) \(keys)}
      """
    let status = try JSONDecoder().decode(ClusterStatus.self, from: Data(json.utf8))
    return ProblemText(status: status, terminal: .pipe, isVerbose: isVerbose).lines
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

  @Test("an outage is stated once and first, with one next step, and no other problem is hidden")
  func outage() throws {
    let keys = """
      , "problemDetails": [
          {"code": "disk_slow", "message": "slow", "nextStep": "Later."},
          {"code": "node_lost", "message": "lost", "nextStep": "Now."},
          {"code": "service_degraded", "message": "0 of 1", "subject": "shop/web", "cause": 1, "nextStep": ""},
          {"code": "service_degraded", "message": "1 of 2", "subject": "shop/api", "cause": 1, "nextStep": ""},
          {"code": "service_down", "message": "down", "subject": "shop/web", "cause": 1, "nextStep": "",
           "severity": "critical"}],
        "visitors": {"state": "down", "summary": "Visitors are not served.", "nodes": []}
      """
    #expect(
      try Self.lines(keys) == [
        "Visitors are not served. Down: shop/web. [service_down]", "! lost [node_lost]",
        "  - 1 of 2 [service_degraded]", "  Next: Now.", "! slow [disk_slow]",
        "`tercet status --verbose` has the next steps for the other problems.",
      ])
    let all = try Self.lines(keys, isVerbose: true)
    #expect(all.contains("  Next: Later.") && all.contains("  - down [service_down]"))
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
