import APIDocuments
import Cluster
import FakeManager
import Manager
import ServerSupport
import Testing
import Timing

@Suite("Slowness in the status")
struct SlownessStatusTests {
  private let manager = FakeManager.withDatabase(node: "c")

  private func advice() async -> [ProblemDetail] {
    (ViewReader(await manager.view()).status.problemDetails ?? []).filter(\.code.isAdvisory)
  }

  @Test(
    "slowness names its node, stays out of the lists that scripts test, and ends when the node falls silent")
  func advisory() async {
    let before = ViewReader(await manager.view()).status
    manager.updateReport(of: "b") { $0.problems = [Problem(.diskSlow, "its disk is slow")] }
    let status = ViewReader(await manager.view()).status
    #expect(status.problems == before.problems && status.nodes.flatMap(\.problems).isEmpty)
    let found = await advice()
    #expect(found.map(\.message) == ["node b: its disk is slow"] && found.first?.node == "b")
    manager.ageReport(of: "b", to: .seconds(60))
    #expect(await advice().isEmpty)
  }

  @Test("both ends of a lossy link make one problem, and two lossy links name their common node")
  func loss() async {
    for (node, peer) in [("a", "b"), ("b", "a")] {
      manager.updateReport(of: node) { $0.problems = [Problem(.packetLoss, "", subject: peer)] }
    }
    #expect(await advice().map(\.message) == ["the link between a and b loses packets"])
    manager.updateReport(of: "c") { $0.problems = [Problem(.packetLoss, "", subject: "b")] }
    let found = await advice()
    #expect(found.map(\.message) == ["node b: its links to a, c lose packets"] && found.first?.node == "b")
  }

  @Test("without a quorum a database is writable only while its secondary is known to follow the primary")
  func withoutQuorum() async {
    func isWritable() async -> Bool {
      ViewReader(await manager.view(), lacksQuorum: true).status.databases[0].writable
    }
    #expect(await !isWritable())
    manager.updateServer(on: "b") { $0.follower?.link = .confirmed }
    #expect(await isWritable())
    manager.ageReport(of: "b", to: .seconds(1))
    #expect(await !isWritable())
  }
}
