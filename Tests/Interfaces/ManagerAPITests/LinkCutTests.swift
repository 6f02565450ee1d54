import APIClient
import APIDocuments
import Cluster
import FakeManager
import Manager
import ServerSupport
import TestTraits
import Testing
import Timing

@Suite("Answers while the link between a and b is cut", .timed(.clients))
struct LinkCutTests {
  /// A healthy site with its primary on a, as one manager sees it.
  private static func site(at node: String) async -> FakeManager {
    let manager = FakeManager.withDatabase(node: node)
    manager.decide(.deploy(FakeManager.webStack()))
    await manager.place(ServiceName(stack: "shop", service: "web"))
    await manager.reportTasks(.serving)
    for node in ["a", "b"] { manager.updateReport(of: node) { $0.caches[0].isReachable = true } }
    for node in ["a", "b", "c"] { manager.updateReport(of: node) { $0.unheard = [] } }
    return manager
  }

  private static func cut(at node: String) async -> FakeManager {
    let manager = await site(at: node)
    for (one, other) in [("a", "b"), ("b", "a")] {
      manager.updateReport(of: one) { $0.unheard = [other] }
      if one == node { manager.ageReport(of: other, to: .seconds(9)) }
    }
    manager.decide(.database(DatabaseStep(database: "plone", expectedEpoch: 5, mode: .solo(primary: "a"))))
    return manager
  }

  private func codes(_ manager: FakeManager) async -> [ProblemCode] {
    (ViewReader(await manager.view()).status.problemDetails ?? []).map(\.code)
  }

  @Test("the third manager names the cut first, as the cause of the stall that it notes as the leader")
  func third() async {
    let manager = await Self.cut(at: "c")
    manager.updateReport(of: "c") {
      $0.problems = [Problem(.databaseReplicationStalled, "it has stalled", subject: "plone", node: "b")]
    }
    let status = ViewReader(await manager.view()).status
    #expect(status.problems.first == "the link between a and b is cut: they do not hear each other")
    #expect(status.problems.last == "it has stalled")
    #expect(status.problemDetails?.map(\.cause) == [nil, 0, 0])
    #expect(status.visitors?.state == .ready && status.visitors?.nodes == ["a"])
  }

  @Test("an end of the cut calls the other end's tasks, primary and cache unknown")
  func end() async {
    let manager = await Self.cut(at: "b")
    #expect(await codes(manager) == [.linkCut, .statusStale, .databaseNotReplicated])
    let status = ViewReader(await manager.view()).status
    #expect(status.unheard == ["a"] && status.services[0].unknown == 1)
    #expect(status.databases[0].primaryUnheard == true && status.visitors?.state == .unknown)
    await manager.reportTasks(.unhealthy)
    #expect(await codes(manager).contains(.serviceDegraded))
  }

  @Test("a node that nobody hears is down, not cut off")
  func dead() async {
    let manager = await Self.cut(at: "b")
    manager.updateReport(of: "c") { $0.unheard = ["a"] }
    #expect(await codes(manager) == [.databaseNotWritable, .serviceDegraded, .cacheUnreachable])
  }

  @Test("one direction counts, unless the sender has only just died or started")
  func oneWay() async {
    let manager = await Self.site(at: "c")
    manager.updateReport(of: "a") { $0.unheard = ["b"] }
    #expect(await codes(manager) == [.linkCut])
    manager.ageReport(of: "b", to: .milliseconds(800))
    #expect(await !codes(manager).contains(.linkCut))
    manager.ageReport(of: "b", to: .zero)
    manager.updateReport(of: "b") { $0.unheard = nil }
    #expect(await !codes(manager).contains(.linkCut))
  }

  @Test(
    "reads and watches go to the third manager, unless it has no quorum or the operator names another",
    arguments: [(nil, true, "c"), ("a", true, "a"), (nil, false, "a")] as [(String?, Bool, String)])
  func choice(named: String?, hasQuorum: Bool, expected: String) async throws {
    let managers = await [Self.cut(at: "a"), Self.cut(at: "b"), Self.cut(at: "c")]
    if !hasQuorum { managers[2].fail(with: .noQuorum) }
    let cluster = try TestCluster()
    let reads: [@Sendable (OperatorClient) async throws -> String?] = [
      { try await $0.status().answeredBy }, { try await $0.services().answeredBy },
      { try await $0.progress().first { _ in true }?.answeredBy },
    ]
    try await OperatorClientTests.withThree(managers, cluster: cluster) { ports async throws in
      for read in reads {
        try await OperatorClientTests.using(try cluster.client(ports, beginningWith: named)) {
          client async throws in
          #expect(try await read(client) == expected)
        }
      }
    }
  }
}
