import Eventually
import NIOConcurrencyHelpers
import NIOCore
import TestTraits
import Testing

@testable import SharedMounts

@Suite("The relay to Postgres", .needs("root and Postgres"), .timed(.servers), .timeLimit(.minutes(3)))
struct RelayTests {
  /// Runs a transaction that inserts a number. Returns the SQLSTATE of its commit, or nil for success.
  private static func insert(_ number: Int, through client: ServerConnection) async throws -> String? {
    _ = try await client.query("begin")
    _ = try await client.query("INSERT INTO numbers VALUES (\(number))")
    let answer = try await client.exchange([.query("commit")])
    #expect(answer.status == .idle)
    return answer.error?.field("C")
  }

  private func withClient(_ body: (RelayedDatabase, PostgresRelay, ServerConnection) async throws -> Void)
    async throws
  {
    try await RelayedDatabase.run { database in
      let relay = try await database.startRelay()
      let client = try await database.connect(to: relay)
      _ = try await client.query("CREATE TABLE numbers (n int)")
      try await body(database, relay, client)
    }
  }

  @Test("the answer to a commit is true wherever its connection is cut, and wherever that of the inquiry is")
  func commitInDoubt() async throws {
    try await withClient { database, _, client in
      var number = 0
      let repeatable: [RelayProxy.Cut] = [.beforeRequest, .withinRequest, .beforeAnswer]
      for cut in repeatable {
        for inquiryCuts in [[]] + repeatable.map({ [(text: "RETURNING committed", cut: $0)] }) {
          number += 1
          database.proxy.plan.withLockedValue { $0.cuts = [("COMMIT", cut)] + inquiryCuts }
          let error = try await Self.insert(number, through: client)
          let count = try await database.sql("SELECT count(*) FROM numbers WHERE n = \(number)")
          #expect(error == (cut == .beforeAnswer ? nil : "57P01"), "\(cut), \(inquiryCuts)")
          #expect(count == (error == nil ? "1" : "0"), "\(cut), \(inquiryCuts)")
          #expect(database.proxy.plan.withLockedValue { $0.cuts.isEmpty })
        }
      }
      #expect(try await database.sql("SELECT count(*) FROM tercet_commit WHERE committed") == "1")
    }
  }

  @Test("a commit that arrives after the client was told of its failure does not happen")
  func lateCommit() async throws {
    try await withClient { database, _, client in
      database.proxy.plan.withLockedValue { $0.cuts = [("COMMIT", .holdingRequest)] }
      _ = try await client.query("begin")
      _ = try await client.query(
        "SET idle_in_transaction_session_timeout = 0; INSERT INTO numbers VALUES (1)")
      #expect(try await client.exchange([.query("commit")]).error?.field("C") == "57P01")
      try await database.proxy.deliverHeldRequests()
      try await eventually { try await database.log().contains("tercet_commit_pkey") }
      #expect(try await database.sql("SELECT count(*) FROM numbers") == "0")
    }
  }

  @Test("a write that only the primary has is not confirmed, however its wait for the standby ends", .long)
  func unreplicatedCommit() async throws {
    try await withClient { database, relay, client in
      let waiting = "FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
      for isTransaction in [true, false] {
        try await database.waitForStandby(named: "absent")
        // The checkpointer passes the setting on to the sessions, and takes it in before a checkpoint.
        try await database.sql("CHECKPOINT")
        let isAnswered = NIOLockedValueBox(false)
        let write = Task {
          defer { isAnswered.withLockedValue { $0 = true } }
          if isTransaction { return try await Self.insert(1, through: client) }
          return try await client.exchange([.query("UPDATE numbers SET n = 2")]).error?.field("C")
        }
        var former = ""
        for end in ["pg_cancel_backend", "pg_terminate_backend", "pg_cancel_backend", ""] {
          try await eventually("another session waits for the standby") {
            let session = try await database.sql("SELECT pid \(waiting)")
            guard !session.isEmpty, session != former else { return false }
            former = session
            return true
          }
          if !end.isEmpty { try await database.sql("SELECT \(end)(pid) \(waiting)") }
        }
        try await eventually { relay.obstacle != nil }
        #expect(!isAnswered.withLockedValue { $0 })
        try await database.waitForStandby(named: "")
        #expect(try await write.value == nil)
        #expect(try await database.sql("SELECT n FROM numbers") == (isTransaction ? "1" : "2"))
      }
    }
  }

  @Test("after a loss within a transaction, nothing succeeds until the client has ended it")
  func lossWithinTransaction() async throws {
    try await withClient { database, _, client in
      for end in ["commit", "rollback"] {
        database.proxy.plan.withLockedValue { $0.cuts = [("(2)", .beforeAnswer)] }
        _ = try await client.query("begin")
        _ = try await client.query("INSERT INTO numbers VALUES (1)")
        for number in 2...3 {
          let answer = try await client.exchange([.query("INSERT INTO numbers VALUES (\(number))")])
          #expect(answer.error?.field("C") == "57P01" && answer.status == .failed)
        }
        #expect(
          try await client.exchange([.query(end)]).error?.field("C") == (end == "commit" ? "57P01" : nil))
        #expect(try await client.query("SELECT count(*) FROM numbers") == [["0"]])
      }
    }
  }

  @Test("a request waits while the server is down or a standby, and the obstacle says why", .long)
  func outage() async throws {
    try await withClient { database, relay, client in
      #expect(relay.obstacle == nil)
      try await database.stop()
      async let error = Self.insert(1, through: client)
      try await eventually { relay.obstacle?.hasPrefix("cannot connect to 127.0.0.1:") ?? false }
      try await database.start(asStandby: true)
      try await eventually { relay.obstacle?.hasSuffix("the server is read-only") ?? false }
      try await database.promote()
      #expect(try await error == nil)
      #expect(relay.obstacle == nil)
    }
  }

  @Test("it uses TLS, reports a refused login without the password, and stops while a request waits")
  func login() async throws {
    try await RelayedDatabase.run { database in
      database.proxy.plan.withLockedValue { $0.refusesTLS = false }
      let relay = try await database.startRelay()
      #expect(try await relay.query("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()") == [["t"]])

      let refused = try await database.startRelay(password: "mistaken")
      let client = Task { try await database.connect(to: refused) }
      try await eventually { refused.obstacle?.contains("password authentication failed") ?? false }
      #expect(!(refused.obstacle ?? "").contains("mistaken"))
      await refused.stop()
      await #expect(throws: RelayError.self) { try await client.value }
    }
  }

  @Test("clients share a few connections, and those that pause in transactions cannot keep them", .long)
  func pool() async throws {
    try await withClient { database, relay, client in
      var paused: [ServerConnection] = []
      for _ in 0..<ServerPool.capacity {
        let other = try await database.connect(to: relay)
        _ = try await other.query("begin")
        _ = try await other.query("LOCK numbers IN ROW EXCLUSIVE MODE")
        paused.append(other)
      }
      let sessions = try await client.query("SELECT count(*) FROM pg_stat_activity WHERE usename = 'login'")
      #expect(try #require(Int(sessions[0][0])) <= ServerPool.capacity)
      #expect(try await paused[0].exchange([.query("commit")]).error?.field("C") == "57P01")
    }
  }
}
