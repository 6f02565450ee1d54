import Cluster
import Eventually
import Foundation
import PostgresServer
import Testing

extension RealServers {
  @Suite(.serialized) struct SlowServers {
    @Test("a guard's questions to a stalled postmaster wait on one connection each, and are answered later")
    func stalledPostmaster() async throws {
      try await Lab.run { lab in
        try await lab.a.succeed(.initialize, epoch: 1)
        let server = try #require(ServerProcess.running(in: lab.a.directory.data))
        var fence = FenceCheck()
        var exposure = ExposureCheck()
        kill(server.pid, SIGSTOP)
        for _ in 1...3 {
          #expect(fence.holds(on: server) == nil)
          #expect(exposure.isExposed(server) == nil)
        }
        let attempts = try? connections(toPort: lab.a.specification.port)
        kill(server.pid, SIGCONT)
        #expect(attempts == 1)
        try await eventually("the fence is found open") { fence.holds(on: server) == false }
        try await eventually("no commit is found to wait") { exposure.isExposed(server) == false }
      }
    }

    @Test("a late answer is discarded, and its session is used again")
    func lateAnswer() async throws {
      try await Lab.run { lab in
        try await lab.a.succeed(.initialize, epoch: 1)
        let server = try #require(ServerProcess.running(in: lab.a.directory.data))
        var exposure = ExposureCheck()
        try await eventually("it answers") { exposure.isExposed(server) == false }
        let sessions = "SELECT pid FROM pg_stat_activity WHERE query LIKE 'PREPARE is_exposed%'"
        let before = try lab.a.administrator().query(sessions)
        let session = try #require(before.first?[0].flatMap { pid_t($0) })
        kill(session, SIGSTOP)
        for _ in 1...2 { #expect(exposure.isExposed(server) == nil) }
        kill(session, SIGCONT)
        try await eventually("it answers again") { exposure.isExposed(server) == false }
        #expect(try lab.a.administrator().query(sessions) == before)
      }
    }

    @Test("a stopped postmaster's children include its sessions, and no process of another server")
    func children() async throws {
      try await Lab.run { lab in
        _ = try await lab.replicate()
        let data = lab.a.directory.data
        let server = try #require(ServerProcess.running(in: data))
        let client = try lab.a.client()
        defer { withExtendedLifetime(client) {} }
        let session = try #require(
          try client.query("SELECT pg_backend_pid()").first?[0].flatMap { pid_t($0) })
        kill(server.pid, SIGSTOP)
        defer { kill(server.pid, SIGCONT) }
        try await eventually("every live process of the server is listed") {
          let children = server.children(in: data)
          return children.contains(session)
            && Set(ServerProcess.all(in: data)).subtracting(children) == [server.pid]
        }
        #expect(Set(server.children(in: data)).isDisjoint(with: ServerProcess.all(in: lab.b.directory.data)))
      }
    }

    @Test("behind a proven fence, only the sessions that the first search has found are watched")
    func sweep() async throws {
      try await Lab.run { lab in
        try await lab.a.succeed(.initialize, epoch: 1)
        let data = lab.a.directory.data
        let server = try #require(ServerProcess.running(in: data))
        let client = try lab.a.client()
        defer { withExtendedLifetime(client) {} }
        let session = try #require(
          try client.query("SELECT pg_backend_pid()").first?[0].flatMap { pid_t($0) })
        // A stopped session outlasts its signal.
        kill(session, SIGSTOP)
        let fence = data + "/test.fence"
        let files = FileStates([fence])
        var sweep = SessionSweep()
        let hasEndedBeforeProof = sweep.endSessions(of: server, in: data, provenUnder: nil)
        #expect(!hasEndedBeforeProof && sweep.watched == nil)
        let hasEnded = sweep.endSessions(of: server, in: data, provenUnder: files)
        #expect(!hasEnded && (sweep.watched ?? []).contains(session))
        kill(session, SIGCONT)
        try await eventually("the session ends") {
          sweep.endSessions(of: server, in: data, provenUnder: files)
        }
        #expect(throws: PostgresError.self) { try client.query("SELECT 1") }
        #expect(sweep.watched == [])
        try DurableFile.write("changed", to: fence)
        #expect(sweep.watched == nil)
      }
    }

    /// The callers' ends that are open (01), or closed and waiting for the server's end (05).
    private func connections(toPort port: Int) throws -> Int {
      // `String(contentsOfFile:)` would read only the first page.
      let bytes = try #require(try FileHandle(forReadingAtPath: "/proc/self/net/tcp")?.readToEnd())
      let table = String(decoding: bytes, as: UTF8.self)
      return ["01", "05"].map { table.ranges(of: String(format: ":%04X ", port) + $0 + " ").count }.reduce(
        0, +)
    }
  }
}
