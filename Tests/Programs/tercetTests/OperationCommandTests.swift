import APIDocuments
import Cluster
import Eventually
import FakeManager
import Foundation
import Manager
import TestTraits
import Testing

@Suite("Commands that read the list of operations", .timed(.clients))
struct OperationCommandTests {
  private static let web = ServiceName(stack: "shop", service: "web")
  private let manager = FakeManager()
  /// Of the move of `shop/web` from a to b.
  private let id: String

  init() async {
    manager.registerNodes()
    var stack = FakeManager.webStack(replicas: 1)
    stack.services[0].template.mounts = [Mount(kind: .bind, source: "/srv/files", target: "/data")]
    manager.decide(.deploy(stack))
    await manager.place(Self.web)
    await manager.reportTasks(.serving)
    id = "volume-move:shop/web:\(manager.decide(.volume(.move(Self.web, to: "b"))).index)"
  }

  private func endSteps(_ count: Int) async {
    for _ in 0..<count {
      let step = await manager.view().state.volumeMoves[Self.web]?.stepID ?? ""
      manager.decide(.volume(.endStep(step, BackupOutcome(.succeeded, ""))))
    }
  }

  @Test("a move is listed with its time limit, and a wait fails once it is cancelled")
  func cancelled() async throws {
    await endSteps(2)
    try await Operator.withManager(manager) { ana async throws in
      let list = try await ana.tercet("operation").output
      #expect(list.contains("\(id)  a,b    stopping, services down, 1800 s left"), "\(list)")
      #expect(try await ana.tercet("operation", "wait", "--timeout", "1s").code == 4)
      #expect(
        try await ana.tercet("operation", "cancel", "shop/wbe").errors.contains("no operation shop/wbe"))
      #expect(try await ana.tercet("operation", "cancel", "shop/web", "--timeout", "5s").code == 0)
      let wait = try await ana.tercet("operation", "wait", id)
      #expect(wait.code == 1 && wait.errors.contains("the move of shop/web was cancelled"), "\(wait.errors)")
      #expect(try await ana.tercet("operation", "ls", "--json").output == "[]\n")
    }
  }

  @Test("a move whose data is in place cannot be cancelled, and holds up the drain of its target")
  func installed() async throws {
    await endSteps(4)
    try await Operator.withManager(manager) { ana async throws in
      #expect(try await ana.tercet("operation", "cancel", id).errors.contains("cannot be cancelled"))
      let drain = try await ana.tercet("drain", "b", "--timeout", "3s")
      #expect(drain.code == 4 && drain.output.contains("\(id): waiting"), "\(drain.output)")
      #expect(drain.errors.contains("Do not reboot b yet"), "\(drain.errors)")
      let json = try await ana.tercet("drain", "b", "--timeout", "1s", "--json")
      #expect(json.code == 4 && json.output.contains(#""mayReboot":false"#), "\(json.output)")
      await endSteps(1)
      let wait = try await ana.tercet("operation", "wait", id, "--json")
      #expect(wait.code == 0 && wait.output.contains(#""succeeded":true"#), "\(wait.errors)")
      #expect(try await ana.tercet("operation", "wait", "volume-move:shop/web:1").code == 4)
    }
  }

  @Test("maintain leaves a node alone that receives data")
  func maintain() async throws {
    try await Operator.withManager(manager) { ana async throws in
      let run = try await ana.tercet("maintain", "--node", "b", "--run", "true", "--timeout", "2s")
      #expect(run.code == 4 && run.errors.contains("the move of shop/web is under way"), "\(run.errors)")
      #expect(await manager.view().state.nodes["b"]?.availability == .active)
    }
  }
}
