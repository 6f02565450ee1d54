import APIDocuments
import Cluster
import Eventually
import FakeManager
import Foundation
import Manager
import ServerSupport
import TestTraits
import Testing

@testable import tercet

@Suite("Services that lack their volumes", .timed(.clients))
struct VolumeObstacleTests {
  private static let web = ServiceName(stack: "shop", service: "web")

  /// `shop/web` has no task, and mounts the volume `on-NODE` of each of these nodes. Node d has none.
  private static func scene(nodes: [String]) -> FakeManager {
    let manager = FakeManager()
    manager.registerNodes()
    var spare = NodeDescription(name: "d", zone: "zone-a", address: "10.0.0.4")
    spare.runsContainers = true
    manager.decide(.register(spare))
    var shop = FakeManager.webStack(replicas: 1)
    for node in nodes {
      var stack = FakeManager.webStack(node, replicas: 1)
      stack.services[0].template.mounts = [
        Mount(kind: .volume(driverOptions: []), source: "on-\(node)", target: "/\(node)")
      ]
      shop.services[0].template.mounts += stack.services[0].template.mounts
      let revision = manager.decide(.deploy(stack)).index
      let task = Assignment(
        service: ServiceName(stack: node, service: "web"), slot: 1, node: node, revision: revision)
      manager.decide(.assign(remove: [], add: [task]))
      manager.decide(.remove(stack: node))
    }
    manager.decide(.deploy(shop))
    return manager
  }

  @Test("a split ends a wait, is shown by ps, and keeps both nodes from being removed")
  func split() async throws {
    let manager = Self.scene(nodes: ["a", "b"])
    let status = ViewReader(await manager.view()).status
    #expect(status.services[0].pin?.summary == "data on node a (on-a)")
    for node in ["a", "b"] { #expect(status.refusal(ofRemoving: node)?.contains("data of shop/web") == true) }
    try await Operator.withManager(manager) { ana async throws in
      let restart = try await ana.tercet("restart", "shop/web")
      #expect(restart.code == 4 && restart.errors.contains("on-a on a, on-b on b"), "\(restart.errors)")
      #expect(try await ana.tercet("ps").output.contains("on-a on a, on-b on b"))
    }
  }

  @Test("move goes on until all volumes are on the new node", arguments: ["--detach", "--timeout=1h"])
  func gathering(option: String) async throws {
    let manager = Self.scene(nodes: ["a", "b"])
    manager.decide(.scale(Self.web, replicas: 0))
    try await Operator.withManager(manager) { ana async throws in
      async let move = ana.tercet("move", "shop/web", "d", "--json", option)
      try await eventually("both volumes are on d", within: .seconds(60)) {
        let state = await manager.view().state
        for running in state.volumeMoves.values where running.phase != .ended {
          manager.decide(.volume(.endStep(running.stepID, BackupOutcome(.succeeded, ""))))
        }
        for batch in state.batches.running where state.due(in: batch) != nil {
          manager.decide(.volume(.advanceBatch(batch.id, summary: "")))
        }
        return state.localVolumes.values.allSatisfy { $0.home(on: "d") != nil } && state.operations.isEmpty
      }
      let result = try await move
      #expect(result.code == 0 && result.output.split(separator: "\n").count == 1, "\(result.errors)")
    }
  }

  @Test("a mismatch ends a wait when a new task has failed, and not after the data was accepted")
  func mismatch() async throws {
    let manager = Self.scene(nodes: ["a"])
    let proof = try #require(await manager.view().state.storage.proof(ofVolume: "on-a", on: "a"))
    let confirmation = try #require(VolumeSighting(proof: proof, mark: .epoch(proof.epoch)).confirmation)
    let index = manager.decide(.volume(.confirm(confirmation, node: "a"))).index
    func progress(since index: UInt64) async -> tercet.Progress {
      ServicesGoal(index: index, names: ["shop/web"]).progress(
        in: ViewReader(await manager.view()).progress(ofStack: nil))
    }
    await manager.place(Self.web)
    await manager.reportTasks(.ended(succeeded: false, message: "it is missing"))
    #expect(await progress(since: index) == .moving)
    manager.updateReport(of: "a") {
      $0.problems = [Problem(.volumeMismatch, "it is missing", subject: "on-a")]
    }
    let reason = "shop/web cannot start: on node a, it is missing"
    #expect(await progress(since: index) == .stuck(reason))
    #expect(await progress(since: index + 2) == .halted(reason))
    let details = try #require(ViewReader(await manager.view()).status.problemDetails)
    #expect(details.first { $0.code == .serviceDegraded }?.cause.map { details[$0].code } == .volumeMismatch)
    manager.decide(.volume(.accept(source: "on-a", node: nil)))
    #expect(await progress(since: index) == .moving)
  }
}
