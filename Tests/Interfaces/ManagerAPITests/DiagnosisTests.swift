import APIDocuments
import Cluster
import FakeManager
import Manager
import ServerSupport
import TestTraits
import Testing
import Timing

@Suite("The status lists each problem once", .timed(.clients))
struct DiagnosisTests {
  /// The status after the leader, c, has reported these notes of its controllers.
  private static func status(_ manager: FakeManager, notes: [Problem]) async -> ClusterStatus {
    manager.updateReport(of: "c") { $0.problems = notes }
    let status = ViewReader(await manager.view()).status
    #expect(status.nodes.last?.problems == notes.map(\.message.encoded), "a node's own list is complete")
    return status
  }

  private static func change(_ manager: FakeManager, to mode: Database.Mode) async throws {
    let epoch = try #require(await manager.view().state.databases["plone"]?.epoch)
    manager.decide(.database(DatabaseStep(database: "plone", expectedEpoch: epoch, mode: mode)))
  }

  @Test("a lost node is listed once")
  func lostNode() async {
    let manager = FakeManager.withDatabase()
    manager.decide(.health(node: "b", .lost))
    let lost = "node b in zone zone-b is lost"
    let status = await Self.status(
      manager, notes: [Problem(.nodeLost, FailureText(lost), subject: "b", node: "b")])
    #expect(status.problems.filter { $0.contains("is lost") } == [lost])
  }

  @Test("a database with one copy, or with a copy that catches up, is listed once")
  func unreplicated() async throws {
    let manager = FakeManager.withDatabase()
    let steps: [(Database.Mode, FailureText)] = [
      (.solo(primary: "a"), "database plone has no secondary: it runs alone"),
      (.syncing(primary: "a", secondary: "b"), "database plone: the copy on b is catching up"),
    ]
    for (mode, note) in steps {
      try await Self.change(manager, to: mode)
      let status = await Self.status(
        manager, notes: [Problem(.databaseNotReplicated, note, subject: "plone")])
      let expected = "database plone is not replicated: \(status.databases[0].summary)"
      #expect(status.problems.filter { $0.contains("plone") } == [expected])
    }
  }

  @Test("a database whose only server is down is listed once")
  func stopped() async throws {
    let manager = FakeManager.withDatabase()
    try await Self.change(manager, to: .solo(primary: "a"))
    manager.updateServer(on: "a") { $0.server = .stopped }
    let status = await Self.status(
      manager,
      notes: [
        Problem(.databaseNotWritable, "database plone: its only server, on a, is not up", subject: "plone")
      ])
    #expect(status.problems.filter { $0.contains("plone") } == ["database plone is not writable: alone on a"])
  }

  @Test("an unreachable cache is listed once")
  func cache() async {
    let status = await Self.status(
      .withDatabase(),
      notes: [Problem(.cacheUnreachable, "cache cache-a does not answer", subject: "cache-a")])
    #expect(
      status.problems.filter { $0.contains("cache-a") } == [
        "cache cache-a is unreachable (no purges pending)"
      ])
  }

  @Test("a note stays if it adds a cause, or if nothing else lists its problem")
  func otherNotes() async throws {
    let manager = FakeManager.withDatabase()
    try await Self.change(manager, to: .solo(primary: "a"))
    let notes = [
      Problem(.databaseHeldBack, "database plone: b is held back", subject: "plone", node: "b"),
      Problem(.nodeLost, "node b in zone zone-b is lost", subject: "b", node: "b"),
    ]
    let status = await Self.status(manager, notes: notes)
    #expect(status.problems.suffix(2) == notes.map(\.message.encoded)[...])
  }
}
