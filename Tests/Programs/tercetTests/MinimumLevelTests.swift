import Cluster
import Eventually
import FakeManager
import Manager
import Synchronization
import TestTraits
import Testing

@Suite("The minimum feature level", .timed(.clients))
struct MinimumLevelTests {
  private static func scene(at level: FeatureLevel) -> FakeManager {
    let manager = FakeManager(level: level)
    manager.registerNodes()
    return manager
  }

  @Test("below it, a command that changes the cluster or would be misled refuses, and names both remedies")
  func refusal() async throws {
    let manager = Self.scene(at: FeatureLevel(rawValue: 11))
    let index = await manager.view().state.appliedIndex
    try await Operator.withManager(manager) { ana async throws in
      let file = try ana.stackFile()
      for arguments in [
        ["deploy", file], ["plan", file], ["node", "drain", "a"], ["purge", "/x"], ["operation", "wait"],
        ["rollback", "--stack", "shop"], ["job", "history", "shop/none"],
      ] {
        let tool = try await CommandLineTool.run(arguments, environment: ["TERCET_HOME": ana.home])
        #expect(tool.code == 1, "\(arguments) \(tool)")
        for words in ["has feature level 11", "upgrade to 0.6.0 first", "--all-at-once"] {
          #expect(tool.errors.contains(words), "\(arguments) \(tool.errors)")
        }
      }
    }
    #expect(await manager.view().state.appliedIndex == index)
  }

  @Test("below it, the cluster can still be looked at")
  func reading() async throws {
    try await Operator.withManager(Self.scene(at: FeatureLevel(rawValue: 11))) { ana async throws in
      for arguments in [["status"], ["node", "ls"], ["log"]] {
        let tool = try await CommandLineTool.run(arguments, environment: ["TERCET_HOME": ana.home])
        #expect(tool.code == 0, "\(arguments) \(tool)")
      }
    }
  }

  @Test("the previous release's level is enough")
  func minimum() async throws {
    try await Operator.withManager(Self.scene(at: .minimum)) { ana async throws in
      let tool = try await ana.tercet("purge", "/x", "--no-wait")
      #expect(tool.code == 0, "\(tool)")
    }
  }

  @Test("a command waits for a new cluster's first raise")
  func newCluster() async throws {
    let manager = Self.scene(at: .first)
    let barriers = Mutex(0)
    manager.setAtBarrier { barriers.withLock { $0 += 1 } }
    try await Operator.withManager(manager) { ana async throws in
      async let run = ana.tercet("purge", "/x", "--no-wait")
      try await eventually { barriers.withLock { $0 } >= 5 }
      manager.decide(.raise(.current))
      let tool = try await run
      #expect(tool.code == 0, "\(tool)")
    }
  }

  @Test("a low level that no quorum confirms is a missing quorum")
  func unconfirmed() async throws {
    let manager = Self.scene(at: .first)
    manager.fail(with: .noQuorum)
    try await Operator.withManager(manager) { ana async throws in
      #expect(try await ana.tercet("purge", "/x").code == 5)
    }
  }
}
