import Cluster
import Dispatch
import Eventually
import Foundation
import Glibc
import PostgresServer
import TestTraits
import Testing

extension RealServers {
  @Suite(.long, .serialized) struct BackupRuns {
    private static let switchWAL = "SELECT pg_walfile_name(pg_switch_wal())"

    @Test(
      "WAL that a foreign archive command swallowed fails a drill and a restore, and is archived afterwards")
    func swallowedWAL() async throws {
      try await BackedUpNode.run { site in
        let script = String(try site.query("SHOW archive_command")[0].split(separator: " ")[1])
        let text = try #require(DurableFile.text(script))
        try DurableFile.write("exit 0\n", to: script)
        try site.note("one")
        try await site.fail(.restore(), saying: "lacks the primary's newest commits")
        try await site.fail(BackupRequest(.drill), saying: "lacks the primary's newest commits")
        try await site.archive { $0.hasGap && $0.gapReason?.contains("the repository lacks") == true }
        try DurableFile.write(text, to: script)
        #expect(try await site.succeed(BackupRequest(.backup)).contains("cannot be restored"))
        try await site.archive { !$0.hasGap }

        try DurableFile.write("exit 0\n", to: script)
        try site.note("two")
        let segment = try site.query(Self.switchWAL)[0]
        let done = "\(site.node.directory.data)/pg_wal/archive_status/\(segment).done"
        try await eventually("the segment counts as archived") { access(done, F_OK) == 0 }
        try DurableFile.write(text, to: script)
        try await site.archive { $0.confirmedSegment ?? "" >= segment }
        try await site.succeed(.restore())
        #expect(try site.notes == ["one", "two"])
      }
    }

    @Test(
      "a file that the repository holds with other content is not overwritten, and no later WAL follows it",
      arguments: [false, true])
    func conflict(isHistoryFile: Bool) async throws {
      try await BackedUpNode.run { site in
        let archive = site.repository + "/shop/archive/shop-1"
        let owner = try Tools.owner(user: Lab.user)
        let version =
          archive + "/" + (try #require(Directory.names(in: archive).first { $0.hasSuffix("-1") }))
        try site.note("one")
        let segment = try site.query("SELECT pg_walfile_name(pg_current_wal_insert_lsn())")[0]
        let name = isHistoryFile ? "00000002.history" : segment
        let segments = "\(version)/\(segment.prefix(16))"
        let stored =
          isHistoryFile
          ? "\(version)/\(name)" : "\(segments)/\(name)-\(String(repeating: "0", count: 40)).zst"
        try DurableFile.write("theirs", to: stored, owner: owner)
        if isHistoryFile {
          let wal = site.node.directory.data + "/pg_wal"
          try DurableFile.write("ours", to: "\(wal)/\(name)", owner: owner)
          try DurableFile.write("", to: "\(wal)/archive_status/\(name).ready", owner: owner)
        }
        let before = Directory.names(in: segments).filter { $0.hasSuffix(".zst") }
        try site.query(Self.switchWAL)
        try await site.archive { $0.conflict == ArchiveConflict(stanza: "shop-1", file: name) }
        #expect(try await site.perform(BackupRequest(.backup)).outcome.verdict == .failed)
        #expect(DurableFile.text(stored) == "theirs")
        #expect(Directory.names(in: segments).filter { $0.hasSuffix(".zst") } == before)
      }
    }

    @Test(
      "a copy has the newest commits and its SQL's changes, and archives nothing", arguments: [true, false])
    func copy(readsRepository: Bool) async throws {
      try await BackedUpNode.run { site in
        try site.query("GRANT ALL ON notes TO PUBLIC")
        try site.note("secret")
        let segment = "SELECT pg_walfile_name(pg_current_wal_insert_lsn())"
        let before = try site.query(segment)
        var request = BackupRequest.restore()
        request.source = CopySource(
          database: "shop", repository: readsRepository ? site.specification.backup : nil,
          script: "COPY notes TO PROGRAM 'true'")
        try await site.fail(request, saying: "the SQL file failed")
        if readsRepository { #expect(try site.query(segment) == before) }
        request.source?.script = "BEGIN; UPDATE notes SET text = 'hidden'"
        try await site.succeed(request)
        #expect(try site.notes == ["hidden"])
      }
    }

    @Test("no file of an anonymised copy has the former values", arguments: [true, false])
    func anonymisedCopy(readsRepository: Bool) async throws {
      try await BackedUpNode.run { site in
        try site.query(
          "GRANT ALL ON notes TO PUBLIC", "CREATE INDEX ON notes (text)",
          "INSERT INTO notes (text) SELECT n || '@real.example' FROM generate_series(1, 1000) AS n",
          "CREATE MATERIALIZED VIEW z_texts AS SELECT text FROM notes",
          "CREATE MATERIALIZED VIEW a_texts AS TABLE z_texts", "ANALYZE")
        try await site.succeed(BackupRequest(.backup))
        func filesWithAddresses() throws -> [String] {
          let data = site.node.directory.data
          return try FileManager.default.subpathsOfDirectory(atPath: data).filter {
            FileManager.default.contents(atPath: data + "/" + $0)?.range(of: Data("@real.example".utf8))
              != nil
          }
        }
        #expect(try !filesWithAddresses().isEmpty)
        var request = BackupRequest.restore()
        request.source = CopySource(
          database: "shop", repository: readsRepository ? site.specification.backup : nil,
          script: "UPDATE notes SET text = 'hidden'")
        try await site.succeed(request)
        #expect(try filesWithAddresses() == [])
        #expect(try site.query("SELECT count(*) FROM a_texts WHERE text = 'hidden'") == ["1000"])
      }
    }

    @Test(
      "a damaged or unreadable copy of the open segment fails a drill, but not a restore that does not need it",
      arguments: [true, false])
    func damagedOpenSegment(isReadable: Bool) async throws {
      try await BackedUpNode.run { site in
        let archive = site.repository + "/shop/archive/shop-1"
        let version = try #require(Directory.names(in: archive).first { $0.hasSuffix("-1") })
        // With this server's `archive_timeout` of a minute, the primary does not replace the file.
        try DurableFile.write(
          "damaged", to: "\(archive)/\(version)/tercet.open", mode: isReadable ? 0o644 : 0)
        try site.note("one")
        try await site.fail(BackupRequest(.drill), saying: "tercet.open is damaged or unreadable")
        try await site.succeed(.restore())
        #expect(try site.notes == ["one"])
      }
    }

    @Test("the end of the WAL stands in for a volume's later time, with a warning")
    func timeBeyondWAL() async throws {
      try await BackedUpNode.run { site in
        let later = try site.now() + 3_600_000
        var request = BackupRequest.restore(to: later)
        try await site.fail(request, saying: "the archived WAL ends before that time")
        request.aim(at: RestorePoint(milliseconds: later))
        let outcome = try await site.perform(request).outcome
        #expect(outcome.verdict == .succeeded && outcome.warnings.count == 1, "\(outcome.message.encoded)")
      }
    }

    @Test(
      "a restore to any time before the commit of DROP DATABASE has every earlier commit",
      arguments: [false, true])
    func drop(hasCommitAfterBackup: Bool) async throws {
      try await BackedUpNode.run { site in
        try site.note("one")
        if !hasCommitAfterBackup { try await site.succeed(BackupRequest(.backup)) }
        let idle = try site.now(after: 1.1)
        let inside = try await dropDatabase(of: site, committingMeanwhile: false)
        try await site.fail(.restore(), saying: "is dropped in the restored data")
        try await site.succeed(.restore(to: idle, into: "old"))
        try await site.succeed(.restore(to: inside))
        #expect(try site.notes == ["one"])
      }
    }

    @Test("a restore to a commit inside DROP DATABASE fails, and an earlier one succeeds")
    func commitInsideDrop() async throws {
      try await BackedUpNode.run { site in
        try site.note("one")
        let earlier = try site.now(after: 1.1)
        try site.note("two")
        let inside = try await dropDatabase(of: site, committingMeanwhile: true)
        try await site.fail(.restore(to: inside), saying: "ends inside a DROP DATABASE")
        try await site.succeed(.restore(to: earlier))
        #expect(try site.notes == ["one"])
      }
    }

    /// Returns a time at which the database was invalid, and not yet dropped.
    private func dropDatabase(of site: BackedUpNode, committingMeanwhile: Bool) async throws -> Int64 {
      let process = try site.query("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
      let checkpointer = try #require(pid_t(process[0]))
      // The drop waits for a checkpoint before it commits.
      kill(checkpointer, SIGSTOP)
      defer { kill(checkpointer, SIGCONT) }
      async let drop = withCheckedThrowingContinuation { continuation in
        DispatchQueue(label: "drop").async {
          continuation.resume(
            with: Result { try site.query("DROP DATABASE shop WITH (FORCE)", in: "postgres") })
        }
      }
      try await eventually("the drop has begun") {
        try !site.query(
          "SELECT 1 FROM pg_database WHERE datname = 'shop' AND datconnlimit = -2", in: "postgres"
        ).isEmpty
      }
      if committingMeanwhile { try site.query("SELECT pg_current_xact_id()", in: "postgres") }
      let times = try site.query(
        "SELECT pg_sleep(0.01)",
        "SELECT (extract(epoch FROM clock_timestamp()) * 1000)::bigint, pg_sleep(0.01)",
        in: "postgres")
      kill(checkpointer, SIGCONT)
      _ = try await drop
      return try #require(Int64(times[0]))
    }

    @Test("a tablespace is never replayed, and one in a backup is merged")
    func tablespaces() async throws {
      try await BackedUpNode.run { site in
        let location = site.repository + "/extra"
        try Directory.make(location, mode: 0o700, owner: Tools.owner(user: Lab.user))
        try site.note("one")
        let before = try site.now(after: 1.1)
        try site.query(
          "CREATE TABLESPACE extra LOCATION '\(location)'", "ALTER TABLE notes SET TABLESPACE extra",
          "CREATE INDEX ON notes (id) TABLESPACE extra", "CREATE DATABASE other TABLESPACE extra")
        try site.query("CREATE TABLE mixed TABLESPACE pg_default AS SELECT 1", in: "other")
        try site.note("two")
        let after = try site.now(after: 1.1)
        try await site.archive { $0.gapReason?.contains("a tablespace was created") == true }
        try await site.succeed(.restore(to: before, into: "old"))
        try await site.fail(.restore(to: after), saying: "creates a tablespace")
        try await site.succeed(BackupRequest(.backup))
        try await site.archive { !$0.hasGap }
        try site.query("DROP DATABASE other")
        #expect(try await site.succeed(.restore()).contains("merged into pg_default: extra"))
        #expect(
          try site.notes == ["one", "two"]
            && Directory.names(in: site.node.directory.data + "/pg_tblspc").isEmpty)
      }
    }

    @Test("a backup with bad pages is reported with its result, and expires no other")
    func badPages() async throws {
      try await BackedUpNode.run { site in
        let path = try site.query(
          "CREATE TABLE pages AS SELECT repeat('x', 500) FROM generate_series(1, 200)", "VACUUM FREEZE pages",
          "CHECKPOINT", "SELECT pg_relation_filepath('pages')")[0]
        let file = open(site.node.directory.data + "/" + path, O_WRONLY)
        defer { close(file) }
        try #require(pwrite(file, "damage", 6, 3 * 8_192 + 4_000) == 6)
        var full = BackupRequest(.backup)
        full.isFull = true
        try await site.succeed(full)
        #expect(site.node.observations.last?.backup?.backupWithBadPages != nil)
        #expect(
          try await site.node.driver.catalog(of: site.specification, within: .seconds(7)).backups.map(
            \.hasBadPages) == [
              false, true,
            ])
      }
    }

    @Test("no timeout, read-only default or event trigger breaks a backup, a drill or a restore")
    func settings() async throws {
      try await BackedUpNode.run { site in
        try site.query(
          "CREATE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql AS $$BEGIN RAISE 'no DDL'; END$$",
          "CREATE SUBSCRIPTION feed CONNECTION 'host=\(site.repository)' PUBLICATION news WITH (connect = false)",
          "CREATE EVENT TRIGGER guard ON ddl_command_start EXECUTE FUNCTION refuse()",
          """
          ALTER ROLE postgres SET idle_session_timeout = '100ms'; ALTER ROLE postgres SET statement_timeout = '5ms';
          ALTER ROLE postgres SET default_transaction_read_only = on; ALTER ROLE postgres SET datestyle = German;
          ALTER ROLE postgres SET role = clerk
          """)
        try await site.succeed(BackupRequest(.backup))
        #expect(try await site.succeed(BackupRequest(.drill)).contains("last commit at 20"))
        #expect(try await site.succeed(.restore(into: "old")).contains("its subscriptions are disabled"))
      }
    }
  }
}
