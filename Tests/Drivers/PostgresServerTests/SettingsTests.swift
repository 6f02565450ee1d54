import Cluster
import Eventually
import PostgresServer
import TestTraits
import Testing

extension RealServers {
  @Suite(.long, .serialized) struct Settings {
    @Test(
      "collation versions are observed, and an index's outdated collation is reported until it is refreshed")
    func collations() async throws {
      try await Lab.run { lab in
        try await lab.a.succeed(.initialize, epoch: 1)
        _ = try await lab.a.observation { $0.dependencies.map(\.name).starts(with: ["glibc", "ICU"]) }
        let client = try lab.a.client()
        for name in ["used", "unused"] {
          _ = try client.query("CREATE COLLATION \(name) (provider = icu, locale = 'de', version = '1')")
        }
        _ = try client.query("CREATE TABLE words (word text COLLATE used PRIMARY KEY)")
        let findings = try await lab.a.observation { !$0.findings.isEmpty }.findings
        try #require(findings.map(\.kind) == [.collation])
        _ = try client.query(String(findings[0].message.encoded.split(separator: "`")[1]))
        _ = try await lab.a.observation { $0.findings.isEmpty }
      }
    }

    @Test("overrides of the archive's settings are seen, removed and reported; other settings stay")
    func archiveOverrides() async throws {
      var specification = DatabaseSpecification.example
      specification.backup = BackupSettings(repository: "/nowhere", schedule: try Schedule("@daily"))
      specification.parameters.append(Setting("lc_messages", "C.UTF-8"))
      try await Lab.run(specification: specification) { lab in
        try await lab.a.succeed(.initialize, epoch: 1)
        let server = try lab.a.administrator()
        let command = try server.query("SHOW archive_command")
        for change in [
          "archive_command = 'false'", "archive_mode = off", "archive_timeout = '1d'", "work_mem = '9MB'",
          "synchronous_commit = off",
        ] {
          _ = try server.query("ALTER SYSTEM SET \(change)")
        }
        _ = try server.query("SELECT pg_reload_conf()")
        let names = "archive_command, archive_mode, archive_timeout, synchronous_commit"
        _ = try await lab.a.observation {
          $0.needsConfiguration && $0.findings.contains { $0.message.encoded.hasPrefix(names) }
        }
        #expect(try lab.a.client().query("SHOW synchronous_commit") == [["on"]])
        try await lab.a.succeed(.configure(following: nil), epoch: 1)
        let seen = try await lab.a.observation { !$0.needsConfiguration && $0.pendingRestart.isEmpty }
        #expect(
          seen.findings.count == 1 && seen.findings.allSatisfy { $0.message.encoded.contains("removed") })
        #expect(try server.query("SHOW archive_command") == command)
        #expect(try server.query("SHOW work_mem") == [["9MB"]])

        // It is gone from the file, and still in force.
        await lab.a.driver.shutdown()
        _ = try server.query("ALTER SYSTEM SET archive_command = 'false'")
        _ = try server.query("SELECT pg_reload_conf()")
        try await eventually { (try? server.query("SHOW archive_command")) == [["false"]] }
        _ = try server.query("ALTER SYSTEM RESET archive_command")
        await lab.a.restartDriver()
        try await lab.a.succeed(.configure(following: nil), epoch: 1)
        try await eventually { (try? server.query("SHOW archive_command")) == command }
      }
    }

    @Test("a database or owner that is allowed no connections is reported with the statement that undoes it")
    func noConnections() async throws {
      try await Lab.run { lab in
        try await lab.a.succeed(.initialize, epoch: 1)
        let server = try lab.a.administrator()
        let example = DatabaseSpecification.example
        _ = try server.query("ALTER DATABASE \(example.name) CONNECTION LIMIT 0")
        _ = try server.query("ALTER ROLE \(example.owner) NOLOGIN VALID UNTIL '2001-01-01'")
        _ = try server.query("REVOKE CONNECT ON DATABASE \(example.name) FROM PUBLIC, \(example.owner)")
        await lab.a.restartDriver()
        let seen = try await lab.a.observation { $0.findings.count { $0.kind == .closed } == 4 }
        for finding in seen.findings {
          _ = try server.query(String(finding.message.encoded.split(separator: "`")[1]))
        }
        #expect(try lab.a.client().query("SELECT 1") == [["1"]])
      }
    }

    @Test("a server is overloaded while its owner gets no connection, although a superuser does")
    func ownerOutOfConnections() async throws {
      try await Lab.run { lab in
        try await lab.a.succeed(.initialize, epoch: 1)
        let server = try lab.a.administrator()
        let client = try lab.a.client()
        _ = try server.query("ALTER ROLE \(DatabaseSpecification.example.owner) CONNECTION LIMIT 1")
        await lab.a.restartDriver()
        _ = try await lab.a.observation { $0.health == .overloaded }
        _ = try server.query("ALTER ROLE \(DatabaseSpecification.example.owner) CONNECTION LIMIT 2")
        _ = try await lab.a.observation { $0.health == .healthy }
        #expect(try client.query("SELECT 1") == lab.a.client().query("SELECT 1"))
      }
    }

    @Test("the check of restored tables runs none of the owner's functions, and finds a missing file")
    func tableCheck() async throws {
      try await Lab.run { lab in
        try await lab.a.succeed(.initialize, epoch: 1)
        let owner = try lab.a.client()
        for statement in [
          "CREATE TABLE empty (a int)", #"CREATE TABLE "Odd name" AS SELECT 1 AS a"#,
          "CREATE FUNCTION f() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN 0; END'",
          #"CREATE INDEX ON "Odd name" (a) WHERE a > f()"#,
          "CREATE OR REPLACE FUNCTION f() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN 1 / 0; END'",
        ] {
          _ = try owner.query(statement)
        }
        func check() throws -> String? {
          try Connection(
            to: try #require(ServerProcess.running(in: lab.a.directory.data)),
            database: DatabaseSpecification.example.name, within: .seconds(10)
          ).firstUnreadableTable()?.encoded
        }
        #expect(try check() == nil)
        let file = try #require(try owner.query("SELECT pg_relation_filepath('empty')")[0][0])
        try Directory.remove(lab.a.directory.data + "/" + file)
        #expect(try check()?.contains("empty cannot be read") == true)
      }
    }

    @Test("a standby that has paused for its primary's higher limit is promoted without that primary")
    func pausedStandby() async throws {
      try await Lab.run { lab in
        let identity = try await lab.replicate()
        _ = try lab.a.administrator().query("ALTER SYSTEM SET max_locks_per_transaction = 200")
        try await lab.a.succeed(.stop, epoch: 3, identity)
        try await lab.a.succeed(.startPrimary(synchronousStandby: "tercet_b_2"), epoch: 3, identity)
        _ = try lab.a.client().query("CREATE TABLE kept AS SELECT 7", within: .seconds(20))
        _ = try await lab.b.observation { $0.isReplayPaused && $0.needsConfiguration }
        try await lab.a.succeed(.stop, epoch: 4, identity)
        try await lab.b.succeed(.promote, epoch: 5, identity)
        #expect(try lab.b.client().query("SELECT * FROM kept") == [["7"]])
        try await lab.b.succeed(.stop, epoch: 6, identity)
        #expect(
          try await lab.b.observation { $0.server == .stopped }.contents?.role != .standby(isUnpromoted: true)
        )
      }
    }
  }
}

@Suite struct LogLanguageTests {
  @Test(
    "the server logs in English, whatever the stack file says",
    arguments: [("de_DE.UTF-8", "C"), ("en_GB.UTF-8", "en_GB.UTF-8"), ("cs_CZ", "C")])
  func language(desired: String, written: String) throws {
    let text = try ServerSettings(
      role: .standby(upstream: nil), address: "127.0.0.1", port: 5432,
      directory: DatabaseDirectory(dataDirectory: "/data", database: "shop"), usesTLS: false,
      parameters: [Setting("lc_messages", desired)]
    ).text()
    #expect(
      text.split(separator: "\n").filter { $0.hasPrefix("lc_messages") } == ["lc_messages = '\(written)'"])
  }
}
