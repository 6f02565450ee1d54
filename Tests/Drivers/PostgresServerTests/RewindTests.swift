import Cluster
import Eventually
import Glibc
import PostgresServer
import TestTraits
import Testing

extension RealServers {
  @Suite(.long, .serialized) struct Rewind {
    @Test("an old primary that was killed comes back by a rewind, without the rows that it alone had")
    func killedPrimary() async throws {
      try await Lab.run(tls: true) { lab in
        let identity = try await lab.part()
        try await lab.killOldPrimary()
        let upstream = lab.b.upstream(for: "tercet_a_4")
        try await lab.a.succeed(.clone(from: upstream), epoch: 4, identity)
        #expect(lab.a.origin == "pg_rewind")
        // Again: it is done.
        try await lab.a.succeed(.clone(from: upstream), epoch: 4, identity)
        try await lab.a.succeed(.follow(upstream), epoch: 4, identity)
        _ = try await lab.b.observation { $0.streamingStandbys == ["tercet_a_4"] }
        try await eventually { (try? lab.a.side()) == [["new"]] }
        let kept = try #require(lab.a.kept.first)
        #expect(
          Directory.names(in: lab.a.directory.path + "/" + kept).allSatisfy { $0.hasPrefix("00000001") })
        // It can take over again.
        try await lab.b.succeed(.synchronize(standby: "tercet_a_4"), epoch: 5, identity)
        _ = try lab.b.client().query("INSERT INTO side VALUES ('newer')")
        try await lab.a.succeed(.promote, epoch: 6, identity)
        #expect(try lab.a.side() == [["new"], ["newer"]])
      }
    }

    @Test(
      "an old primary whose WAL has diverged is refused at once, and waits for a primary that cannot be reached"
    )
    func diverged() async throws {
      try await Lab.run { lab in
        let identity = try await lab.part()
        try await lab.a.succeed(.stop, epoch: 4, identity)
        let upstream = lab.b.upstream(for: "tercet_a_4")
        guard case .refused(let reason) = await lab.a.perform(.follow(upstream), epoch: 4, identity) else {
          throw LabError("it follows")
        }
        #expect(reason.encoded.contains("has diverged") && lab.a.pid == nil)
        try await lab.b.succeed(.stop, epoch: 4, identity)
        try await lab.a.refuse(.clone(from: upstream), epoch: 4, identity, saying: "cannot connect")
        try await lab.b.succeed(.startPrimary(synchronousStandby: nil), epoch: 4, identity)
        try await lab.a.succeed(.clone(from: upstream), epoch: 4, identity)
        #expect(lab.a.origin == "pg_rewind")
      }
    }

    @Test(
      "a primary that cannot open the site's database replaces no data",
      arguments: ["pg_filenode.map", "PG_VERSION"], [true, false])
    func damagedPrimary(file: String, isDeleted: Bool) async throws {
      try await Lab.run(tls: isDeleted) { lab in
        let identity = try await lab.part()
        try await lab.killOldPrimary()
        let site = try lab.b.client().query("SELECT oid FROM pg_database WHERE datname = current_database()")
        let path = "\(lab.b.directory.data)/base/\(try #require(site.first?[0]))/\(file)"
        try #require((isDeleted ? unlink(path) : truncate(path, 0)) == 0)
        let upstream = lab.b.upstream(for: "tercet_a_4")
        try await lab.a.refuse(.clone(from: upstream), epoch: 4, identity, saying: "is damaged", file)
        #expect(lab.a.kept.isEmpty)
        try await lab.a.succeed(.startPrimary(synchronousStandby: nil), epoch: 5, identity)
        #expect(try lab.a.side() == [["old"]])
      }
    }

    @Test(
      "a primary that has lost a catalog's file replaces no data, even while it has the pages in memory",
      arguments: [true, false], [true, false])
    func lostCatalog(isRewind: Bool, isRestarted: Bool) async throws {
      try await Lab.run { lab in
        let identity = try await lab.part()
        try await lab.killOldPrimary()
        let file = try #require(try lab.b.client().query("SELECT pg_relation_filepath('pg_proc')").first?[0])
        _ = try lab.b.administrator().query("CHECKPOINT", within: .seconds(60))
        if isRestarted { try await lab.b.succeed(.stop, epoch: 4, identity) }
        try #require(unlink("\(lab.b.directory.data)/\(file)") == 0)
        if isRestarted { try await lab.b.succeed(.startPrimary(synchronousStandby: nil), epoch: 4, identity) }
        // Without the mark of a former primary it gets a full copy.
        if !isRewind { try DurableFile.write("", to: lab.a.directory.data + "/standby.signal") }
        let upstream = lab.b.upstream(for: "tercet_a_4")
        try await lab.a.refuse(.clone(from: upstream), epoch: 4, identity, saying: "is damaged", file)
        #expect(!Directory.exists(lab.a.directory.cloning))
        try await lab.a.succeed(
          isRewind ? .startPrimary(synchronousStandby: nil) : .promote, epoch: 5, identity)
        #expect(try lab.a.side() == [["old"]])
      }
    }

    @Test(
      "a setting that keeps the replication role out of the site's database does not block a rewind",
      arguments: [
        "REVOKE CONNECT ON DATABASE % FROM PUBLIC", "ALTER DATABASE % ALLOW_CONNECTIONS false",
        "ALTER DATABASE % CONNECTION LIMIT 0", "ALTER DATABASE % SET session_preload_libraries = missing",
        "ALTER DATABASE % RENAME TO other",
      ])
    func closedSite(statement: String) async throws {
      try await Lab.run { lab in
        let identity = try await lab.part()
        try await lab.killOldPrimary()
        _ = try lab.b.administrator().query(
          statement.replacing("%", with: "\"\(lab.b.specification.name)\""), within: .seconds(30))
        try await lab.a.succeed(.clone(from: lab.b.upstream(for: "tercet_a_4")), epoch: 4, identity)
        #expect(lab.a.origin == "pg_rewind")
      }
    }

    @Test("after a promotion that was cut short, a rewind need not wait for a spread checkpoint")
    func promotionCutShort() async throws {
      try await Lab.run { lab in
        let identity = try await lab.replicate()
        _ = try lab.a.client().query(
          "CREATE TABLE dirty AS SELECT repeat(md5(g::text), 30) FROM generate_series(1, 5000) g",
          within: .seconds(60))
        try await eventually { (try? lab.b.client().query("SELECT count(*) FROM dirty")) == [["5000"]] }
        try await lab.killOldPrimary()
        let primary = try lab.b.administrator()
        #expect(try primary.query("SELECT pg_promote()", within: .seconds(60)) == [["t"]])
        let timeline = "SELECT timeline_id FROM pg_control_checkpoint()"
        try #require(try primary.query(timeline) == [["1"]])
        try await lab.b.succeed(.admit(standby: "tercet_a_4"), epoch: 4, identity)
        try #require(try primary.query(timeline) == [["2"]])
        try await lab.a.succeed(.clone(from: lab.b.upstream(for: "tercet_a_4")), epoch: 4, identity)
        #expect(lab.a.origin == "pg_rewind")
      }
    }

    @Test("after much more WAL than data, the old primary is copied and its data is kept whole")
    func quickerCopy() async throws {
      try await Lab.run { lab in
        let identity = try await lab.part(then: { try lab.b.writeMuchWAL() })
        try await lab.killOldPrimary()
        let upstream = lab.b.upstream(for: "tercet_a_4")
        try await lab.a.succeed(.clone(from: upstream), epoch: 4, identity)
        #expect(lab.a.origin == "streamed")
        let kept = try #require(lab.a.kept.first)
        #expect(Directory.exists(lab.a.directory.path + "/" + kept + "/base"))
        try await lab.a.succeed(.follow(upstream), epoch: 4, identity)
        _ = try await lab.b.observation { $0.streamingStandbys == ["tercet_a_4"] }
        try await eventually { (try? lab.a.side()) == [["new"]] }
      }
    }

    @Test("if the quicker copy fails, the old primary is rewound")
    func quickerCopyFails() async throws {
      try await Lab.run { lab in
        let identity = try await lab.part(then: { try lab.b.writeMuchWAL() })
        try await lab.killOldPrimary()
        // Only a copy needs a replication connection.
        _ = try lab.b.administrator().query(
          "ALTER ROLE tercet_replication NOREPLICATION", within: .seconds(60))
        try await lab.a.succeed(.clone(from: lab.b.upstream(for: "tercet_a_4")), epoch: 4, identity)
        #expect(lab.a.origin == "pg_rewind")
        #expect(!Directory.exists(lab.a.directory.cloning))
      }
    }

    @Test("a rewind that is killed leaves nothing behind that could be taken for data, and a copy is made")
    func killedRewind() async throws {
      try await Lab.run { lab in
        let identity = try await lab.part()
        // It will have to be fetched.
        try lab.b.fill()
        try await lab.killOldPrimary()
        let upstream = lab.b.upstream(for: "tercet_a_4")
        async let clone = lab.a.perform(.clone(from: upstream), epoch: 4, identity)
        try await eventually { !ServerProcess.all(in: lab.a.directory.rewinding).isEmpty }
        for pid in ServerProcess.all(in: lab.a.directory.rewinding) { kill(pid, SIGKILL) }
        #expect(await clone == .done)
        #expect(lab.a.origin == "streamed")
        #expect(!Directory.exists(lab.a.directory.rewinding))
        try await lab.a.succeed(.follow(upstream), epoch: 4, identity)
        _ = try await lab.b.observation { $0.streamingStandbys == ["tercet_a_4"] }
      }
    }

    @Test("data whose rewind ended with the manager is not served, and copied anew")
    func lostRewind() async throws {
      try await Lab.run { lab in
        let identity = try await lab.part()
        try await lab.killOldPrimary()
        #expect(rename(lab.a.directory.data, lab.a.directory.rewinding) == 0)
        await lab.a.restartDriver()
        _ = try await lab.a.observation { $0.data == .absent }
        let upstream = lab.b.upstream(for: "tercet_a_4")
        try await lab.a.refuse(.follow(upstream), epoch: 4, identity, saying: "holds no database")
        try await lab.a.succeed(.clone(from: upstream), epoch: 4, identity)
        #expect(lab.a.origin == "streamed")
        #expect(!Directory.exists(lab.a.directory.rewinding))
      }
    }

    @Test("where the primary has not kept its log since the fork a copy is made, and follows")
    func logGone() async throws {
      var specification = DatabaseSpecification.withoutSpareLog
      specification.parameters.append(Setting("max_slot_wal_keep_size", "16MB"))
      try await Lab.run(specification: specification) { lab in
        let identity = try await lab.part(then: { try lab.b.turnLogOver() })
        try await lab.killOldPrimary()
        let upstream = lab.b.upstream(for: "tercet_a_4")
        try await lab.a.succeed(.clone(from: upstream), epoch: 4, identity)
        #expect(lab.a.origin == "streamed")
        try await lab.a.succeed(.follow(upstream), epoch: 4, identity)
        _ = try await lab.b.observation { $0.streamingStandbys == ["tercet_a_4"] }
      }
    }

    @Test("a server that was rewound and finds its log gone counts as stopped, until a copy takes its place")
    func logGoneMeanwhile() async throws {
      var specification = DatabaseSpecification.withoutSpareLog
      specification.parameters.append(Setting("max_slot_wal_keep_size", "16MB"))
      try await Lab.run(specification: specification) { lab in
        let identity = try await lab.part()
        try await lab.killOldPrimary()
        let upstream = lab.b.upstream(for: "tercet_a_4")
        try await lab.a.succeed(.clone(from: upstream), epoch: 4, identity)
        #expect(lab.a.origin == "pg_rewind")
        try lab.b.turnLogOver()
        let log = lab.a.directory.data + "/pg_wal/"
        for name in Directory.names(in: log) where name.count == 24 && name.hasPrefix("00000002") {
          unlink(log + name)
        }
        // This start never ends. The others may take their time on a busy machine.
        await lab.a.restartDriver(startTimeout: .seconds(3))
        _ = await lab.a.perform(.follow(upstream), epoch: 4, identity)
        _ = try await lab.a.observation { $0.server == .stopped }
        #expect(ServerProcess.running(in: lab.a.directory.data) != nil)
        try await lab.a.refuse(.follow(upstream), epoch: 4, identity, saying: "copied anew")
        try await lab.a.succeed(.clone(from: upstream), epoch: 4, identity)
        await lab.a.restartDriver()
        try await lab.a.succeed(.follow(upstream), epoch: 4, identity)
        _ = try await lab.b.observation { $0.streamingStandbys == ["tercet_a_4"] }
      }
    }

    @Test("WAL that the old primary's last checkpoint has removed is fetched for the rewind")
    func fetchedLog() async throws {
      try await Lab.run(tls: true, specification: .withoutSpareLog) { lab in
        let identity = try await lab.replicate()
        try await lab.a.succeed(.synchronize(standby: "tercet_b_2"), epoch: 3, identity)
        var segments: [String] = []
        for table in ["first", "second", "side"] {
          let rows = try lab.a.administrator().query("SELECT pg_walfile_name(pg_switch_wal())")
          segments.append(try #require(rows[0][0]))
          _ = try lab.a.client().query("CREATE TABLE \(table) (name text)", within: .seconds(60))
        }
        #expect(try lab.b.administrator().query("SHOW wal_recycle") == [["off"]])
        try await lab.b.succeed(.promote, epoch: 4, identity)
        #expect(try lab.b.administrator().query("SHOW wal_recycle") == [["on"]])
        _ = try lab.b.client().query("INSERT INTO side VALUES ('new')")
        try await lab.a.succeed(.stop, epoch: 4, identity)
        try #require(Set(Directory.names(in: lab.a.directory.data + "/pg_wal")).isDisjoint(with: segments))
        try await lab.b.succeed(.admit(standby: "tercet_a_5"), epoch: 5, identity)
        let upstream = lab.b.upstream(for: "tercet_a_5")
        try await lab.a.succeed(.clone(from: upstream), epoch: 5, identity)
        #expect(lab.a.origin == "pg_rewind")
        #expect(!Directory.names(in: lab.a.directory.data).contains("tercet.fetched"))
        try await lab.a.succeed(.follow(upstream), epoch: 5, identity)
        try await eventually { (try? lab.a.side()) == [["new"]] }
      }
    }

    @Test("a replaced primary stops without waiting for a session with temporary tables, and is rewound")
    func temporaryTables() async throws {
      try await Lab.run { lab in
        let identity = try await lab.replicate()
        try await lab.a.succeed(.synchronize(standby: "tercet_b_2"), epoch: 3, identity)
        let session = try lab.a.client()
        defer { withExtendedLifetime(session) {} }
        _ = try session.query("CREATE TEMPORARY TABLE scratch (id int)", within: .seconds(60))
        try await lab.b.succeed(.promote, epoch: 4, identity)
        let result = await lab.a.perform(.stop, epoch: 4, identity)
        #expect(lab.a.pid == nil && "\(result)".contains("waited for the lost secondary"), "\(result)")
        try await lab.b.succeed(.admit(standby: "tercet_a_5"), epoch: 5, identity)
        try await lab.a.succeed(.clone(from: lab.b.upstream(for: "tercet_a_5")), epoch: 5, identity)
        #expect(lab.a.origin == "pg_rewind")
      }
    }

    @Test("without the log that a rewind needs a copy is made, and the old data kept whole")
    func missingLog() async throws {
      try await Lab.run { lab in
        // The last checkpoint that both servers have is in an earlier file than the fork.
        var last = ""
        let identity = try await lab.part {
          last = try lab.a.administrator().query("SELECT pg_walfile_name(pg_switch_wal())")[0][0] ?? ""
        }
        for query in ["SELECT pg_switch_wal()", "CHECKPOINT"] {
          _ = try lab.a.administrator().query(query, within: .seconds(60))
        }
        try await lab.killOldPrimary()
        for log in [lab.a, lab.b].map({ $0.directory.data + "/pg_wal/" }) {
          for name in Directory.names(in: log) where name <= last { unlink(log + name) }
        }
        try await lab.a.succeed(.clone(from: lab.b.upstream(for: "tercet_a_4")), epoch: 4, identity)
        #expect(lab.a.origin == "streamed")
        let kept = try #require(lab.a.kept.first)
        #expect(lab.a.kept.count == 1 && Directory.exists(lab.a.directory.path + "/" + kept + "/base"))
      }
    }

    @Test(
      "data that may hold acknowledged commits is kept whole through any number of copies, with a warning")
    func missingCommits() async throws {
      try await Lab.run { lab in
        let identity = try await lab.part()
        try await lab.killOldPrimary()
        for epoch: UInt64 in 4...6 {
          let upstream = lab.b.upstream(for: "tercet_a_\(epoch)")
          try await lab.b.succeed(.admit(standby: upstream.standbyName), epoch: epoch, identity)
          let result = await lab.a.perform(
            .clone(from: upstream), epoch: epoch, identity, keepingFormerData: epoch == 4)
          #expect(result == .done)
          #expect(lab.a.kept.count == 1 && lab.a.kept[0].hasPrefix("kept-4-commits-"))
          let seen = try await lab.a.observation { $0.contents?.copiedIn == epoch }
          #expect(seen.warnings.contains { $0.contains(lab.a.kept[0]) })
          try await lab.a.succeed(.follow(upstream), epoch: epoch, identity)
          try await lab.a.succeed(.stop, epoch: epoch, identity)
        }
      }
    }
  }
}

extension Lab {
  /// Node b is promoted while a lives on; each has a row that the other has not.
  fileprivate func part(
    after prepare: () throws -> Void = {}, then proceed: () throws -> Void = {}
  ) async throws -> UInt64 {
    let identity = try await replicate()
    _ = try a.client().query("CREATE TABLE side (name text)")
    try prepare()
    try await b.succeed(.promote, epoch: 3, identity)
    _ = try a.client().query("INSERT INTO side VALUES ('old')")
    _ = try b.client().query("INSERT INTO side VALUES ('new')")
    try proceed()
    try await b.succeed(.admit(standby: "tercet_a_4"), epoch: 4, identity)
    return identity
  }

  fileprivate func killOldPrimary() async throws {
    for pid in ServerProcess.all(in: a.directory.data) { kill(pid, SIGKILL) }
    try await eventually { ServerProcess.all(in: a.directory.data).isEmpty }
  }
}

extension Node {
  /// Writes 260 MiB of WAL, and no data.
  fileprivate func writeMuchWAL() throws {
    _ = try administrator().query(
      "SELECT pg_logical_emit_message(true, 'test', repeat('x', 1 << 20)) FROM generate_series(1, 260)",
      within: .seconds(120))
  }

  fileprivate func side() throws -> [Connection.Row] {
    try client().query("SELECT name FROM side ORDER BY name")
  }

  /// How the data came here, as the server's own label tells.
  var origin: String? {
    ["backup_label", "backup_label.old"].compactMap { DurableFile.text(directory.data + "/" + $0) }.first?
      .split(separator: "\n").first { $0.hasPrefix("BACKUP METHOD: ") }
      .map { String($0.dropFirst("BACKUP METHOD: ".count)) }
  }
}
