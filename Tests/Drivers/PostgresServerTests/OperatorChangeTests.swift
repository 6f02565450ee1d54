import Cluster
import Eventually
import Glibc
import PostgresServer
import TestTraits
import Testing

extension RealServers {
  @Suite(.long, .serialized) struct OperatorChanges {
    private func correction(on node: Node, _ words: String) async throws {
      _ = try await node.observation { $0.findings.contains { $0.message.encoded.contains(words) } }
    }

    private func saved(on node: Node) -> [String] {
      Directory.names(in: node.directory.undone).compactMap {
        DurableFile.text(node.directory.undone + "/" + $0)
      }
    }

    private func edit(_ name: String, on node: Node, _ change: (String) -> String) throws {
      let path = node.directory.data + "/" + name
      try DurableFile.write(
        change(DurableFile.text(path) ?? ""), to: path, owner: Tools.owner(user: Lab.user))
    }

    @Test("files that were edited while no manager ran are saved and reported, even if they lock it out")
    func editedFiles() async throws {
      try await Lab.run { lab in
        try await lab.a.succeed(.initialize, epoch: 1)
        await lab.a.driver.shutdown()
        try edit("pg_hba.conf", on: lab.a) { $0.replacing("peer map=tercet", with: "reject") }
        for name in ["pg_ident.conf", "postgresql.conf", "tercet.conf"] {
          try edit(name, on: lab.a) { $0 + "# mine\n" }
        }
        chmod(lab.a.directory.log, 0o750)
        kill(try #require(lab.a.pid), SIGHUP)
        try await eventually { (try? lab.a.administrator()) == nil }
        await lab.a.restartDriver()
        try await lab.a.succeed(.configure(following: nil), epoch: 1)
        for words in [
          "pg_hba.conf (saved", "pg_ident.conf (saved", "postgresql.conf (saved", "tercet.conf (saved",
          "(755)",
        ] {
          try await correction(on: lab.a, words)
        }
        #expect(saved(on: lab.a).map { $0.hasSuffix("# mine\n") } == [false, true, true, true])
      }
    }

    @Test("an earlier release's files are replaced without a report, unless they have an operator's line")
    func earlierRelease() async throws {
      try await Lab.run { lab in
        try await lab.a.succeed(.initialize, epoch: 1)
        await lab.a.restartDriver()
        for name in ["pg_hba.conf", "pg_ident.conf", "postgresql.conf", "tercet.conf"] {
          try edit(name, on: lab.a) {
            (Seal.body(of: $0) ?? "") + (name == "pg_hba.conf" ? "local all ana peer\n" : "")
          }
        }
        try await lab.a.succeed(.configure(following: nil), epoch: 1)
        try await correction(on: lab.a, "pg_hba.conf")
        #expect(lab.a.observations.last?.findings.count == 1)
      }
    }

    @Test("a password that was set with SQL is reported before it is undone, and when; a deployed one is not")
    func password() async throws {
      try await Lab.run { lab in
        try await lab.a.succeed(.initialize, epoch: 1)
        var changed = lab.a.specification
        changed.password = "s\u{e9}same \u{2163}"
        for _ in 0..<2 {
          #expect(await lab.a.perform(.configure(following: nil), epoch: 1, specification: changed) == .done)
          #expect(try await lab.a.observation { $0.isPrimary }.findings == [])
          await lab.a.restartDriver()
        }
        #expect(await lab.a.perform(.configure(following: nil), epoch: 1, specification: changed) == .done)
        _ = try lab.a.client(password: changed.password).query("ALTER ROLE clerk PASSWORD 'mine'")
        try await correction(on: lab.a, "was changed with SQL")
        await lab.a.restartDriver()
        try await lab.a.succeed(.configure(following: nil), epoch: 1)
        try await correction(on: lab.a, "gave the owner clerk the stack file's password")
        #expect(try lab.a.client().query("SELECT 1") == [["1"]])
      }
    }

    @Test("a repaired role and a table's reset option are reported, and an operator's slot stays")
    func catalogs() async throws {
      try await Lab.run { lab in
        try await lab.a.succeed(.initialize, epoch: 1)
        _ = try lab.a.client().query("CREATE TABLE object_state ()")
        let steps: [DatabaseAction.Step] = [.maintain(.tuneTables), .admit(standby: "tercet_b_2")]
        for step in steps + steps { try await lab.a.succeed(step, epoch: 2) }
        #expect(lab.a.observations.last?.findings == [])
        _ = try lab.a.client().query("ALTER TABLE object_state RESET (autovacuum_analyze_scale_factor)")
        let server = try lab.a.administrator()
        _ = try server.query(
          """
          ALTER ROLE tercet_replication NOLOGIN;
          REVOKE ALL ON FUNCTION pg_read_binary_file(text) FROM tercet_replication
          """)
        _ = try server.query("SELECT pg_create_physical_replication_slot('tercet_mine', true)")
        for step in steps { try await lab.a.succeed(step, epoch: 2) }
        for words in [
          "autovacuum_analyze_scale_factor", "to log in", "revoked privileges", "slot tercet_mine holds back",
        ] {
          try await correction(on: lab.a, words)
        }
      }
    }

    @Test("a copy reports the settings and files that only the replaced server had")
    func copy() async throws {
      try await Lab.run { lab in
        let identity = try await lab.replicate()
        for node in [lab.a, lab.b] {
          _ = try node.administrator().query("ALTER SYSTEM SET jit = off")
          try edit("both.txt", on: node) { _ in "same" }
        }
        _ = try lab.b.administrator().query("ALTER SYSTEM SET work_mem = '9MB'")
        try edit("notes.txt", on: lab.b) { _ in "mine" }
        _ = try await lab.b.observation { $0.overrides?.map(\.name) == ["jit", "work_mem"] }
        try await lab.b.succeed(.stop, epoch: 3, identity)
        try await lab.b.succeed(.clone(from: lab.a.upstream(for: "tercet_b_2")), epoch: 3, identity)
        try await correction(on: lab.b, "ALTER SYSTEM setting of work_mem (saved")
        try await correction(on: lab.b, "with it notes.txt (saved")
        #expect(saved(on: lab.b).map { $0 == "mine" || $0.contains("9MB") } == [true, true])
      }
    }
  }
}

@Suite struct OperatorChangeRuleTests {
  @Test("any edit breaks a seal")
  func seal() {
    let text = Seal.sealed("# Written by tercetd\na\n")
    #expect(Seal.body(of: text) == "# Written by tercetd\na\n")
    let edits = [text + "b\n", "b\n" + text, text.replacing("\na\n", with: "\nb\n"), ""]
    #expect(edits.allSatisfy { Seal.body(of: $0) == nil })
  }

  @Test("a verifier matches only its password")
  func verifier() {
    // The example of RFC 7677.
    let verifier =
      "SCRAM-SHA-256$4096:W22ZaJ0SNY7soEsUEjb6gQ==$WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=:"
      + "wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU="
    #expect(
      ["pencil", "pen", ""].map { RolePassword(role: "a", text: $0).matches(verifier) } == [
        true, false, false,
      ])
    let others = [
      nil, "md5abc", verifier.replacing("4096", with: "2000000000"), verifier.replacing("4096", with: "0"),
    ]
    #expect(!others.contains(where: RolePassword(role: "a", text: "pencil").matches))
    #expect(RolePassword(role: "a", text: "").matches(nil))
  }

  @Test("the replay's delay is the age of the oldest waiting WAL, but not of a record that is incomplete")
  func replayDelay() {
    var watch = ReplayWatch()
    let began = ContinuousClock.now
    func delay(received: UInt64, replayed: UInt64, at seconds: Int, streams: Bool = true) -> Duration? {
      let follower = DatabaseObservation.Follower(
        received: LSN(received), replayed: LSN(replayed), link: streams ? .confirmed : .closed, name: "",
        upstream: "")
      return watch.delay(of: follower, at: began + .seconds(seconds))
    }
    #expect(delay(received: 100, replayed: 50, at: 0) == nil)
    #expect(delay(received: 200, replayed: 50, at: 2) == .seconds(2))
    #expect(delay(received: 300, replayed: 100, at: 5) == .seconds(3))
    #expect(delay(received: 300, replayed: 100, at: 5, streams: false) == .seconds(3), "a crash ends no lag")
    #expect(delay(received: 8_192, replayed: 8_000, at: 6) == nil)
    #expect(delay(received: 8_192, replayed: 8_000, at: 60) == nil)
  }
}
