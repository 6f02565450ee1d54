import APIClient
import APIDocuments
import Cluster
import FakeManager
import Foundation
import Manager
import OperatorServer
import Raft
import ServerSupport
import TestTraits
import Testing
import WireFormat

@Suite("A cluster below the minimum feature level", .timed(.clients))
struct HeldClusterTests {
  private static let level = FeatureLevel(rawValue: FeatureLevel.minimum.rawValue - 1)
  private static let held = Problem(.featureLevelHeld, "the cluster stays at its level")

  /// A site whose nodes send empty reports. Manager c leads.
  private static func manager(node: String = "a") async -> FakeManager {
    let manager = FakeManager(node: node, level: level)
    manager.registerNodes()
    manager.decide(.deploy(FakeManager.webStack()))
    manager.replicateDatabase()
    await manager.place(ServiceName(stack: "shop", service: "web"))
    for name in ["a", "b", "c"] {
      manager.updateReport(of: name) {
        $0 = Report(description: $0.description, process: 2, sequence: 1, appliedIndex: $0.appliedIndex)
        $0.problems = [held]
      }
    }
    manager.see {
      $0.isCurrent = false
      $0.awaitsUpgrade = true
    }
    return manager
  }

  private static func causes(_ manager: FakeManager) async -> [ProblemCode]? {
    ViewReader(await manager.view()).status.problemDetails?.filter { $0.cause == nil }.map(\.code)
  }

  @Test("the level is the status' only problem, whoever leads", arguments: ["a", "c"])
  func onlyProblem(node: String) async throws {
    try await TestCluster().run(await Self.manager(node: node), name: node) { client, _ async throws in
      let status = try await client.status()
      #expect(status.problems == [Self.held.message.encoded])
      #expect(status.problemDetails?.map(\.code) == [.featureLevelHeld])
      #expect(status.services.map(\.unknown) == [2])
      #expect(status.visitors?.state == .unknown && status.visitors?.summary.contains("upgrade") == true)
    }
  }

  @Test(
    "the requests of `status`, `node ls` and `doctor` are answered",
    arguments: ["status?current=1", "nodes", "inspection", "settings", "access"])
  func answered(path: String) async throws {
    try await OperatorServerTests.withOperator(await Self.manager()) {
      $0.inspect = { _, _ in NodeInspection(node: "a", version: "1", boot: "1") }
    } _: { client async throws in
      let answer = try await client.ask("/v1/\(path)")
      #expect(answer.status == 200, "\(answer.text)")
    }
  }

  @Test("a revocation counts, although the access list of the former daemon lacks it")
  func revocation() async throws {
    let file = FileManager.default.temporaryDirectory.appending(path: "access-\(UUID())")
    defer { try? FileManager.default.removeItem(at: file) }
    let manager = await Self.manager()
    for name in ["ana", "ben"] { manager.decide(.access(.grant(operator: name, .admin, key: nil))) }
    try Data(await manager.view().state.access.withoutSecrets.encoded()).write(to: file)
    try await OperatorServerTests.withOperator(manager) {
      $0.accessFile = file.path
    } _: { client async throws in
      #expect(try await client.ask("/v1/export").status == 200)
    }
    manager.decide(.access(.revoke(operator: "ana")))
    try await OperatorServerTests.withOperator(manager) {
      $0.accessFile = file.path
    } _: { client async throws in
      #expect(try await client.ask("/v1/export").status == 403)
    }
  }

  @Test("a missing manager is listed too, and without a quorum the level is not blamed")
  func missingManagers() async {
    let manager = await Self.manager()
    manager.see { $0.managers[1].isReachable = false }
    #expect(await Self.causes(manager) == [.featureLevelHeld, .managerUnreachable])
    manager.see {
      $0.managers[2].isReachable = false
      $0.leadership.leader = nil
    }
    #expect(await Self.causes(manager) == [.noQuorum])
  }

  @Test("no alert opens while a leader is heard", arguments: [true, false])
  func alerts(hearsLeader: Bool) async {
    let manager = await Self.manager()
    if !hearsLeader { manager.see { $0.leadership.leader = nil } }
    let reader = ViewReader(await manager.view())
    var watch = AlertWatch()
    let opened = (1...120).flatMap { round in
      watch.evaluate(reader, nodes: [], answering: [], at: Int64(round) * 5_000)
    }
    #expect(opened.map(\.key) == (hearsLeader ? [] : ["quorum:a"]))
  }

  @Test("at the minimum the level is a warning beside the usual status")
  func atMinimum() async {
    let manager = FakeManager(level: .minimum)
    manager.registerNodes()
    manager.updateReport(of: "a") { $0.caches[0].isReachable = true }
    manager.updateReport(of: "c") { $0.problems = [Self.held] }
    #expect(await Self.causes(manager) == [.cacheUnreachable, .featureLevelHeld])
  }
}
