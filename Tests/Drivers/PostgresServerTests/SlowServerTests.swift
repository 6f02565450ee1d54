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
