import Cluster
import Glibc
import Support
import TestTraits
import Testing

@testable import PostgresServer

extension RealServers {
  @Suite("Watching an idle server", .long, .serialized) struct IdleServer {
    /// Returns once the server has had no new session for three intervals of the probe.
    private func waitUntilIdle(_ node: Node) async throws {
      let pid = try #require(node.pid)
      let server = try #require(ServerProcess.running(in: node.directory.data))
      let connection = try Connection(to: server)
      var last: (sessions: String?, since: ContinuousClock.Instant) = (nil, .now)
      let isIdle = try await waitUntil(every: .milliseconds(500), within: .seconds(90)) {
        let sessions = try connection.query("SELECT sessions FROM pg_stat_database WHERE datname = 'shop'")[
          0][0]
        if sessions != last.sessions { last = (sessions, .now) }
        return .now - last.since > .seconds(7)
      }
      try #require(isIdle && node.pid == pid, "the probe keeps opening sessions")
    }

    @Test("it gets few sessions, and a postmaster that stops is still found hung")
    func hungPostmaster() async throws {
      try await Lab.run { lab in
        _ = try await lab.replicate()
        try await waitUntilIdle(lab.a)
        let pid = try #require(lab.a.pid)
        kill(pid, SIGSTOP)
        defer { kill(pid, SIGCONT) }
        // Sooner than the next routine session could find it.
        _ = try await lab.a.observation(within: .seconds(16)) { $0.health == .hung }
        kill(pid, SIGCONT)
        _ = try await lab.a.observation { $0.health == .healthy }
      }
    }

    @Test("a client that is refused makes the probe look")
    func refusedClient() async throws {
      try await Lab.run { lab in
        try await lab.a.succeed(.initialize, epoch: 1)
        let rows = try lab.a.client().query("SELECT oid FROM pg_database WHERE datname = 'shop'")
        try await waitUntilIdle(lab.a)
        try #require(unlink("\(lab.a.directory.data)/base/\(rows[0][0] ?? "")/PG_VERSION") == 0)
        #expect(throws: PostgresError.self) { try lab.a.client() }
        _ = try await lab.a.observation(within: .seconds(12)) { $0.health == .damaged }
      }
    }

    @Test("a commit ends the rest of the observers on both nodes")
    func commit() async throws {
      try await Lab.run { lab in
        _ = try await lab.replicate()
        try await waitUntilIdle(lab.a)
        let client = try lab.a.client()
        _ = try client.query("CREATE TABLE orders ()")
        let position = try #require(
          try client.query("SELECT pg_current_wal_flush_lsn()")[0][0].flatMap { LSN($0) })
        _ = try await lab.a.observation { $0.primary?.position ?? LSN(0) >= position }
        _ = try await lab.b.observation { $0.received ?? LSN(0) >= position }
      }
    }
  }
}

@Suite("The probes of a node's primaries")
struct UpstreamRosterTests {
  private let roster = UpstreamRoster()
  private let bells = ["one": Bell(), "two": Bell(), "three": Bell(), "far": Bell()]

  private func update(_ database: String, address: String?, isInTrouble: Bool = false) {
    roster.update(database, address: address, isInTrouble: isInTrouble, bell: bells[database] ?? Bell())
  }

  private var onDuty: Set<String> { Set(bells.keys.filter(roster.isOnDuty)) }
  private var woken: Set<String> { Set(bells.filter { $0.value.wait(atMost: .zero) }.keys) }

  init() {
    for database in ["one", "two", "three"] { update(database, address: "a") }
    update("far", address: "b")
  }

  @Test("one probe for each node asks often")
  func sentries() {
    #expect(onDuty == ["one", "far"])
    #expect(woken == [])
  }

  @Test("a late answer wakes the others of that node once, and one of them takes over until it has come")
  func trouble() {
    update("one", address: "a", isInTrouble: true)
    #expect(woken == ["two", "three"])
    #expect(onDuty == ["one", "three", "far"])
    update("one", address: "a", isInTrouble: true)
    #expect(woken == [])
    update("one", address: "a")
    #expect(onDuty == ["one", "far"])
  }

  @Test("a sentry that leaves is replaced")
  func leaving() {
    update("one", address: nil)
    #expect(woken == ["two", "three"])
    #expect(roster.isOnDuty("three") && !roster.isOnDuty("two"))
  }
}
