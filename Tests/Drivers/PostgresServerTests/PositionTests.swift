import Cluster
import Eventually
import Glibc
import PostgresServer
import Testing

extension RealServers {
  @Suite(.serialized) struct Positions {
    @Test("killed servers report the end of their WAL, also on a timeline that has no checkpoint yet")
    func killed() async throws {
      try await Lab.run { lab in
        let identity = try await lab.replicate()
        try await lab.a.succeed(.synchronize(standby: "tercet_b_2"), epoch: 2, identity)
        // The table spans several WAL segments.
        _ = try lab.a.client().query(
          "CREATE TABLE big AS SELECT generate_series(1, 400000)", within: .seconds(120))
        let acknowledged = try #require(
          try lab.a.administrator().query(
            "SELECT flush_lsn FROM pg_stat_replication WHERE sync_state = 'sync'")[0][0]
            .flatMap { LSN($0) })
        try await lab.a.crash()
        let primary = try await lab.a.observation { $0.server == .stopped }
        #expect(primary.position?.reaches(WALPosition(timeline: 1, lsn: acknowledged)) == true)
        try await lab.b.crash()
        let standby = try await lab.b.observation { $0.server == .stopped }
        #expect(try #require(standby.position) <= #require(primary.position))
        #expect(standby.position?.reaches(WALPosition(timeline: 1, lsn: acknowledged)) == true)

        try await lab.b.succeed(.promote, epoch: 3, identity)
        _ = try lab.b.client().query("DELETE FROM big WHERE generate_series = 1")
        let later = try lab.b.flushed()
        try await lab.b.crash()
        let promoted = try await lab.b.observation { $0.server == .stopped }
        #expect(promoted.position?.reaches(WALPosition(timeline: 2, lsn: later)) == true)
      }
    }

    @Test("a standby's data that is ahead of its source is kept, although the step does not ask for that")
    func standbyAhead() async throws {
      try await Lab.run { lab in
        let identity = try await lab.replicate()
        try await lab.a.succeed(.stop, epoch: 2, identity)
        let snapshot = lab.a.directory.path + "/snapshot"
        try await Tools(binaries: "/bin", owner: nil).run(
          "cp", ["-a", lab.a.directory.data, snapshot], in: "/")
        try await lab.a.succeed(.startPrimary(synchronousStandby: "tercet_b_2"), epoch: 2, identity)
        _ = try lab.a.client().query(
          "CREATE TABLE big AS SELECT generate_series(1, 50000)", within: .seconds(120))
        for node in [lab.a, lab.b] { try await node.succeed(.stop, epoch: 2, identity) }
        let stopped = try await lab.b.observation { $0.server == .stopped }
        let ahead: WALPosition = try #require(stopped.position)

        try Directory.remove(lab.a.directory.data)
        #expect(rename(snapshot, lab.a.directory.data) == 0)
        _ = try await lab.a.observation { seen in (seen.position ?? ahead) < ahead }
        try await lab.a.succeed(.startPrimary(synchronousStandby: nil), epoch: 3, identity)
        try await lab.a.succeed(.admit(standby: "tercet_b_4"), epoch: 4, identity)
        try await lab.b.succeed(.clone(from: lab.a.upstream(for: "tercet_b_4")), epoch: 4, identity)
        #expect(lab.b.kept.count == 1 && lab.b.kept[0].hasPrefix("kept-4-commits-"))
      }
    }

    @Test(
      "a primary's data from a snapshot neither follows nor is rewound, even once its recovery has passed the fork"
    )
    func revertedPrimary() async throws {
      try await Lab.run { lab in
        let identity = try await lab.replicate()
        try await lab.a.succeed(.synchronize(standby: "tercet_b_2"), epoch: 2, identity)
        try await lab.a.crash()
        let snapshot = lab.a.directory.path + "/snapshot"
        try await Tools(binaries: "/bin", owner: nil).run(
          "cp", ["-a", lab.a.directory.data, snapshot], in: "/")
        try await lab.a.succeed(.startPrimary(synchronousStandby: "tercet_b_2"), epoch: 2, identity)
        _ = try lab.a.client().query("CREATE TABLE later AS SELECT 1", within: .seconds(30))
        try await lab.a.crash()
        try await lab.b.succeed(.promote, epoch: 3, identity)
        try await lab.b.succeed(.admit(standby: "tercet_a_4"), epoch: 4, identity)
        let upstream = lab.b.upstream(for: "tercet_a_4")

        try Directory.remove(lab.a.directory.data)
        #expect(rename(snapshot, lab.a.directory.data) == 0)
        for statement in ["SELECT", "CREATE TABLE invented AS SELECT generate_series(1, 100000)"] {
          try await lab.a.succeed(.startPrimary(synchronousStandby: nil), epoch: 4, identity)
          _ = try lab.a.client().query(statement, within: .seconds(60))
          try await lab.a.succeed(.stop, epoch: 4, identity)
          try await lab.a.refuse(.follow(upstream), epoch: 4, identity, saying: "has diverged")
        }
        try await lab.a.succeed(.clone(from: upstream), epoch: 4, identity)
        #expect(lab.a.origin == "streamed")
      }
    }

    @Test("a link in the place of a WAL segment is not copied")
    func linkedSegment() async throws {
      try await Lab.run { lab in
        let secret = lab.directory + "/secret"
        let link = lab.directory + "/link"
        try DurableFile.write("key", to: secret, mode: 0o600)
        #expect(symlink(secret, link) == 0)
        #expect(throws: PostgresError.self) { try DurableFile.copy(link, to: link + "-copy", owner: nil) }
        let server = try Tools.owner(user: "postgres")
        #expect(throws: PostgresError.self) {
          try DurableFile.copy(secret, to: link + "-copy", owner: server)
        }
        #expect(DurableFile.text(link + "-copy") == nil)
      }
    }
  }
}

extension Node {
  fileprivate func flushed() throws -> LSN {
    try #require(try administrator().query("SELECT pg_current_wal_flush_lsn()")[0][0].flatMap { LSN($0) })
  }

  fileprivate func crash() async throws {
    try ServerProcess.kill(allIn: directory.data)
    try await eventually { ServerProcess.all(in: directory.data).isEmpty }
  }
}
