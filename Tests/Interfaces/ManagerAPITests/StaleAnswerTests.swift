import APIClient
import APIDocuments
import Cluster
import FakeManager
import Manager
import ServerSupport
import TestTraits
import Testing
import Timing

@Suite("Answers of a manager without a quorum", .timed(.clients))
struct StaleAnswerTests {
  /// A client of managers a and b, which asks a first.
  private static func withClient(
    _ a: FakeManager, _ b: FakeManager, naming chosen: String? = nil,
    _ body: @escaping @Sendable (OperatorClient) async throws -> Void
  ) async throws {
    let cluster = try TestCluster()
    try await OperatorClientTests.withThree([a, b], cluster: cluster) { ports async throws in
      try await OperatorClientTests.using(try cluster.client(ports, beginningWith: chosen), body)
    }
  }

  @Test("a manager that still believes in its leader does not wait for the barrier, and marks its answer")
  func marked() async throws {
    let manager = FakeManager.withDatabase()
    manager.stallBarriers()
    try await TestCluster().run(manager) { client, _ async throws in
      defer { manager.release() }
      let status = try await client.status()
      #expect(!status.isCurrent && status.takesPart == true && !status.databases[0].writable)
      #expect(status.problems.first == "a could not confirm its state with a quorum: this may be old")
      #expect(try await !client.services().isCurrent)
      #expect(try await client.history().isCurrent == false)
      #expect(try await !client.history(ofDatabase: "plone").isCurrent)
    }
  }

  @Test("a manager that has just returned applies what it missed before it answers")
  func healed() async throws {
    let manager = FakeManager.withDatabase()
    manager.setAtBarrier {
      manager.decide(
        .database(
          DatabaseStep(database: "plone", expectedEpoch: 5, mode: .promoting(primary: "b", from: "a"))))
    }
    try await TestCluster().run(manager) { client, _ async throws in
      let status = try await client.status()
      #expect(status.isCurrent && status.databases[0].mode == .promoting)
    }
  }

  @Test(
    "every read prefers a manager with a quorum", arguments: ["status", "ps", "log", "db history", "watch"])
  func preferred(read: String) async throws {
    let cut = FakeManager.withDatabase()
    cut.fail(with: .noQuorum)
    try await Self.withClient(cut, .withDatabase(node: "b")) { client async throws in
      let answeredBy: String?
      switch read {
      case "status": answeredBy = try await client.status().answeredBy
      case "ps": answeredBy = try await client.services().answeredBy
      case "log": answeredBy = try await client.history().answeredBy
      case "db history": answeredBy = try await client.history(ofDatabase: "plone").answeredBy
      default: answeredBy = try await client.progress().first { _ in true }?.answeredBy
      }
      #expect(answeredBy == "b")
    }
  }

  @Test("a stale manager does not deny that a database exists")
  func unknownDatabase() async throws {
    let cut = FakeManager()
    cut.fail(with: .noQuorum)
    try await Self.withClient(cut, .withDatabase(node: "b")) { client async throws in
      #expect(try await client.history(ofDatabase: "plone").answeredBy == "b")
    }
  }

  @Test("with no quorum anywhere, the manager that is least behind answers")
  func noQuorum() async throws {
    let behind = FakeManager()
    let ahead = FakeManager.withDatabase(node: "b")
    for manager in [behind, ahead] { manager.fail(with: .noQuorum) }
    try await Self.withClient(behind, ahead) { client async throws in
      let status = try await client.status()
      #expect(status.answeredBy == "b" && !status.isCurrent)
    }
  }

  @Test("a manager that the operator has named shows its own view")
  func named() async throws {
    let cut = FakeManager()
    cut.fail(with: .noQuorum)
    try await Self.withClient(cut, FakeManager(node: "b"), naming: "a") { client async throws in
      let status = try await client.status()
      #expect(status.answeredBy == "a" && !status.isCurrent)
    }
  }

  @Test("a watch marks its first unconfirmed report, and moves to a manager with a quorum")
  func watch() async throws {
    let cut = FakeManager.withDatabase()
    try await Self.withClient(cut, .withDatabase(node: "b")) { client async throws in
      var reports = client.progress().makeAsyncIterator()
      #expect(try await reports.next()?.isCurrent == true)
      cut.fail(with: .noQuorum)
      cut.ageReport(of: "b", to: .seconds(9))
      let stale = try #require(try await reports.next())
      #expect(stale.answeredBy == "a" && !stale.isCurrent && !stale.databases[0].writable)
      #expect(try await reports.next()?.answeredBy == "b")
    }
  }
}
