import Eventually
import Foundation
import NIOConcurrencyHelpers
import ProgramRunner
import TestTraits
import Testing

@testable import SharedMounts

@Suite(
  "JuiceFS behind the relay", .needs("root, Postgres and JuiceFS"), .long, .timed(.servers),
  .timeLimit(.minutes(10))
)
struct RelayJuiceFSTests {
  @discardableResult
  private func python(_ script: String, _ arguments: String...) async throws -> String {
    let ending = try await RelayWorkload.python(script, arguments).run(
      outputLimit: 1 << 20, errorLimit: 1 << 20)
    try #require(ending.code == 0, "\(ending.error)")
    return ending.text
  }

  private func cutAtRandom(_ database: RelayedDatabase, seed: UInt64, odds: UInt64) {
    database.proxy.plan.withLockedValue { plan in
      plan.random = (RelayProxy.SplitMix(state: seed), odds)
      plan.refusesTLS = seed.isMultiple(of: 2)
    }
  }

  @Test("no operation fails or goes wrong through many cuts, restarts and crashes", arguments: [1, 2])
  func manyCuts(seed: UInt64) async throws {
    try await RelayedDatabase.run { database in
      let mounts = [try await database.mount().path, try await database.mount().path]
      cutAtRandom(database, seed: seed, odds: 100)
      let hasEnded = NIOLockedValueBox(false)
      let workload = Task {
        defer { hasEnded.withLockedValue { $0 = true } }
        return try await RelayWorkload.mixed(mounts: mounts, seed: seed, rounds: 15).run(errorLimit: 1 << 20)
      }
      defer { workload.cancel() }
      var restarts = 0
      while true {
        try await eventually(within: .seconds(300), every: .milliseconds(50)) {
          hasEnded.withLockedValue { $0 }
            || database.proxy.plan.withLockedValue(\.cutCount) > 50 * (restarts + 1)
        }
        if hasEnded.withLockedValue({ $0 }) { break }
        try await database.stop(mode: restarts.isMultiple(of: 2) ? "immediate" : "fast")
        try await database.start()
        restarts += 1
      }
      let ending = try await workload.value
      #expect(ending.code == 0, "\(ending.error)")
      #expect(restarts >= 2)
      print("seed \(seed): \(database.proxy.plan.withLockedValue(\.cutCount)) cuts, \(restarts) restarts")
    }
  }

  @Test("without the relay, the same cuts fail an operation")
  func withoutRelay() async throws {
    try await RelayedDatabase.run { database in
      let mounts = [
        try await database.mount(bypassesRelay: true).path,
        try await database.mount(bypassesRelay: true).path,
      ]
      cutAtRandom(database, seed: 1, odds: 100)
      let ending = try await RelayWorkload.mixed(mounts: mounts, seed: 1, rounds: 15).run(errorLimit: 1 << 20)
      #expect(ending.error.contains("[Errno"))
      print("after \(database.proxy.plan.withLockedValue(\.cutCount)) cuts: \(ending.errorLines.last ?? "")")
    }
  }

  @Test("nodes format at once, through cuts, and never again; nothing names the login")
  func format() async throws {
    try await RelayedDatabase.run { database in
      var nodes: [JuiceFS] = []
      for _ in 0..<3 {
        nodes.append(JuiceFS(program: RelayedDatabase.program, relay: try await database.startRelay()))
      }
      database.proxy.plan.withLockedValue {
        $0.cuts = [
          ("CREATE UNIQUE INDEX", .beforeAnswer), ("COMMIT", .beforeAnswer), ("ALTER", .beforeAnswer),
        ]
      }
      try await withThrowingDiscardingTaskGroup { group in
        for node in nodes { group.addTask { try await node.format() } }
      }
      #expect(database.proxy.plan.withLockedValue { $0.cuts.isEmpty })
      let stored = try await database.sql("SELECT value FROM jfs_setting")
      let mount = try await database.mount()
      #expect(try await database.sql("SELECT value FROM jfs_setting") == stored)
      let shown = try await python("print(open(sys.argv[1] + '/.jfs.config').read())", mount.path) + stored
      #expect(shown.contains("BlockSize"))
      #expect(!shown.contains(RelayedDatabase.credentials.password) && !shown.contains("login"))
    }
  }

  @Test("this JuiceFS sends the statements for blocks that the relay knows")
  func blockStatements() async throws {
    try await RelayedDatabase.run { database in
      let mounts = [try await database.mount().path, try await database.mount().path]
      // Bytes that would mean something else in Postgres' text formats.
      let script = """
        data = b"\\\\x41\\0\\xff" * 1000
        with open(sys.argv[1] + "/file", "wb") as file: file.write(data)
        assert open(sys.argv[2] + "/file", "rb").read() == data
        """
      try await python(script, mounts[0], mounts[1])
      let prepared = "SELECT statement FROM pg_prepared_statements WHERE statement LIKE '%jfs_blob%'"
      var statements: [String] = []
      for relay in await database.relays {
        statements += try await relay.queryEveryConnection(prepared)
      }
      #expect(statements.contains { $0.hasSuffix("excluded.data)") })
      #expect(statements.contains { BlockStatement(parse: .init(type: 0, strings: ["", $0])) == .get })
    }
  }

  @Test(
    "the locks and deleted files of a mount end after its death, and not before; the rest commits nothing")
  func upkeep() async throws {
    try await RelayedDatabase.run { database in
      let doomed = try await database.mount()
      let survivor = try await database.mount()
      let hold = """
        os.chdir(sys.argv[1])
        whole, part, deleted = (open(name, "wb", buffering=0) for name in ("whole", "part", "deleted"))
        fcntl.flock(whole, fcntl.LOCK_EX)
        fcntl.lockf(part, fcntl.LOCK_EX)
        deleted.write(bytes(5000))
        os.fsync(deleted.fileno())
        os.unlink("deleted")
        time.sleep(600)
        """
      let holder = Task { try await RelayWorkload.python(hold, [doomed.path]).run() }
      defer { holder.cancel() }
      let counts = ["jfs_flock", "jfs_plock", "jfs_sustained", "jfs_delfile"].map {
        "(SELECT count(*) FROM \($0))"
      }
      let held = "SELECT " + counts.joined(separator: ",")
      let used = "SELECT value FROM jfs_counter WHERE name = 'usedSpace'"
      try await eventually("JuiceFS has written its statistics") {
        try await database.sql("\(held), (\(used))") == "1|1|1|0|16384"
      }

      var absences: [Int64: Int] = [:]
      let nextTransaction = "SELECT pg_snapshot_xmax(pg_current_snapshot())"
      try await eventually("nothing is committed while both mounts live") {
        let before = try await database.sql(nextTransaction)
        for _ in 0..<JuiceFS.roundsUntilUnlock { try await survivor.juicefs.cleanUp(absences: &absences) }
        return try await database.sql(nextTransaction) == before
      }
      #expect(absences.isEmpty)
      #expect(try await database.sql(held) == "1|1|1|0")

      doomed.task.cancel()
      _ = await doomed.task.result
      await doomed.juicefs.relay.stop()
      try await eventually {
        try await survivor.juicefs.cleanUp(absences: &absences)
        return !absences.isEmpty
      }
      #expect(try await database.sql(held) == "1|1|1|0")
      for _ in 1..<JuiceFS.roundsUntilUnlock { try await survivor.juicefs.cleanUp(absences: &absences) }
      #expect(try await database.sql(held) == "0|0|1|0")
      try await python(
        "fcntl.flock(open(sys.argv[1] + '/whole'), fcntl.LOCK_EX | fcntl.LOCK_NB)", survivor.path)
      absences = absences.mapValues { _ in JuiceFS.roundsUntilDeletion - 2 }
      try await survivor.juicefs.cleanUp(absences: &absences)
      #expect(try await database.sql("SELECT \(counts[2])") == "1")
      try await survivor.juicefs.cleanUp(absences: &absences)
      #expect(try await database.sql("SELECT \(counts[2]), \(counts[3]), (\(used))") == "0|1|8192")
    }
  }
}

extension PostgresRelay {
  /// The first column of a query's rows on each connection that the pool can have.
  fileprivate func queryEveryConnection(_ text: String) async throws -> [String] {
    var results: [(answer: ServerConnection.Answer, connection: ServerConnection)] = []
    for _ in 0..<ServerPool.capacity { results.append(try await pool.exchange([.query(text)])) }
    for result in results { await pool.release(result.connection) }
    return try results.flatMap { try $0.answer.rows().map { $0[0] } }
  }
}
