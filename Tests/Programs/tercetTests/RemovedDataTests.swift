import APIDocuments
import ArgumentParser
import Testing

@testable import tercet

@Suite("The data of removed databases")
struct RemovedDataTests {
  /// A restore has replaced the data of epoch 4. The database began in epoch 2, and is healthy and backed up now.
  private static func judged(
    exists: Bool = true, unreachable: [String: String] = [:],
    _ change: (inout RemovedData, inout DatabaseStatus) -> Void = { _, _ in }
  ) -> RemovedData {
    var data = RemovedData(database: "shop", node: "b", path: "/p/.removed-shop-1")
    data.epoch = 4
    data.setAsideMilliseconds = 2_000
    var database = DatabaseStatus(
      name: "shop", stack: "shop", zones: ["a", "b"], mode: .sync, summary: "", primary: "a", epoch: 9,
      writable: true, replicated: true, servers: [.init(node: "a", role: .primary, health: .healthy)])
    database.backup = BackupStatus(repository: "/backups")
    database.backup?.lastBackup = .init(
      id: 1, node: "a", startedMilliseconds: 0, endedMilliseconds: 0, outcome: .succeeded, message: "")
    change(&data, &database)
    let first = DatabaseHistory.Transition(
      index: 1, wallClockMilliseconds: 1_000, epoch: 2, mode: .initializing, summary: "")
    return RemovedDataSurvey(
      [data], unreachable: unreachable, databases: exists ? [database] : [], histories: ["shop": [first]]
    ).directories[0]
  }

  @Test("the database's history tells replaced data from an earlier database's")
  func reasons() {
    #expect(Self.judged().reason == .replaced)
    #expect(Self.judged(exists: false).reason == .removed)
    #expect(Self.judged { data, _ in data.epoch = 1 }.reason == .recreated)
    #expect(Self.judged { data, _ in data.epoch = 0 }.reason == .recreated)
    #expect(Self.judged { data, _ in data.setAsideMilliseconds = 999 }.reason == .recreated)
    let remnant = Self.judged(exists: false) { data, _ in data.reason = .partlyDeleted }
    #expect(remnant.reason == .partlyDeleted && remnant.doubt == nil)
  }

  @Test("replaced data is free to delete only if the present data has proven itself")
  func doubts() {
    #expect(Self.judged().doubt == nil)
    #expect(Self.judged(unreachable: ["a": "lost"]).doubt?.hasSuffix("did not answer") == true)
    #expect(Self.judged { $1.writable = false }.doubt != nil)
    #expect(Self.judged { $1.servers[0].health = .damaged }.doubt != nil)
    #expect(Self.judged { $1.servers = [] }.doubt != nil)
    #expect(Self.judged { $1.replicated = false }.doubt == "the present data is not replicated")
    #expect(Self.judged { $1.backup?.lastBackup = nil }.doubt == "the present data has no good backup yet")
    #expect(Self.judged { $1.backup = nil }.doubt != nil)
    #expect(Self.judged { data, _ in data.doubt = "WAL" }.doubt == "WAL")
    let copy = Self.judged { data, database in
      data.isCopy = true
      database.backup = nil
    }
    #expect(copy.doubt == nil)
    let run = BackupStatus.Run(id: 1, kind: .restore, node: "a", startedMilliseconds: 0, progress: "")
    #expect(Self.judged { $1.backup?.running = run }.obstacle != nil)
  }

  @Test(
    "a removed database needs its name, a doubt needs --force, and an obstacle always wins",
    arguments: [
      ([], [true, false, false, false]), (["shop"], [true, true, false, false]),
      (["shop", "--force"], [true, true, true, false]),
    ] as [([String], [Bool])])
  func choice(arguments: [String], expected: [Bool]) throws {
    let all = [
      Self.judged(), Self.judged(exists: false), Self.judged { data, _ in data.epoch = 1 },
      Self.judged(exists: false) { data, _ in data.obstacle = "in use" },
    ]
    #expect(try all.map(DatabaseCommand.Prune.parse(arguments).mayDelete) == expected)
  }
}
