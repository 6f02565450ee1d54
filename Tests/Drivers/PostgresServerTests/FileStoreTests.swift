import Cluster
import Eventually
import Glibc
import PostgresServer
import TestTraits
import Testing

extension RealServers {
  @Suite(.serialized) struct FileStoreSetup {
    private let uploads = FileStore.example()
    private let media = FileStore.example("media")
    private let configure = DatabaseAction.Step.configure(following: nil)

    @Test("a store admits only its current login, keeps its tables, and is dropped only when it is deleted")
    func lifecycle() async throws {
      try await Lab.run { lab in
        let node = lab.a
        var site = node.specification
        site.clientNetworks = []
        try await node.succeed(.initialize, as: site.with(uploads, media))
        let stale = try node.mount(uploads)
        try stale.add(file: "one")
        try node.mount(media).add(file: "other")
        for database in [media.name, site.name, "postgres"] {
          expectFailure(saying: rejectedByRule) { try node.mount(uploads, in: database) }
        }
        expectFailure(saying: rejectedByRule) {
          try node.logIn(site.owner, password: site.password, to: uploads.name)
        }
        let owner = try node.client()
        #expect(
          try owner.column("SELECT has_database_privilege('\(uploads.name)', 'CONNECT, TEMP')") == ["f"])
        expectFailure(saying: "must be owner") { try owner.column("DROP DATABASE \(uploads.name)") }
        let sessions = try await node.driver.sessions(of: site.name).filter { $0.database == uploads.name }
        #expect(sessions.map(\.kind) == [.mount] && sessions.map(\.application) == ["volume uploads"])
        #expect(sessions.map(\.query) == [nil])

        let next = FileStore.example(generation: 2)
        try await node.succeed(configure, as: site.with(next))
        #expect(throws: PostgresError.self) { try stale.files }
        expectFailure(saying: rejectedByRule) { try node.mount(uploads) }
        // No rule names the other store now, and its login is dropped.
        expectFailure(saying: "password authentication failed") { try node.mount(media) }
        let current = try node.mount(next)
        try current.add(file: "two")
        #expect(try current.files == ["one", "two"])
        #expect(try node.storeNames == [media.name, uploads.name])
        #expect(try node.storeRoles == [media.name, uploads.name, next.login])

        var deleted = next
        deleted.isDeleted = true
        let last = site.with(deleted, media)
        try await node.succeed(configure, as: last)
        _ = try await node.observation { $0.hasFileStores(of: last) }
        #expect(try node.storeNames == [media.name] && node.storeRoles == [media.name, media.login])
        #expect(try node.mount(media).files == ["other"])
        #expect(!node.log.contains("secret of"))
      }
    }

    @Test("the site's parameters neither break a mount's session nor log its bytes", .long)
    func parameters() async throws {
      try await Lab.run { lab in
        let node = lab.a
        var site = node.specification.with(uploads)
        site.parameters += [
          Setting("statement_timeout", "200ms"), Setting("lock_timeout", "1ms"),
          Setting("idle_session_timeout", "200ms"), Setting("idle_in_transaction_session_timeout", "200ms"),
          Setting("default_transaction_isolation", "serializable"), Setting("search_path", "app"),
          Setting("log_statement", "all"), Setting("log_min_duration_statement", "0"),
          Setting("log_parameter_max_length_on_error", "-1"), Setting("debug_print_plan", "on"),
          Setting("session_preload_libraries", "auto_explain"), Setting("auto_explain.log_min_duration", "0"),
        ]
        try await node.succeed(.initialize, as: site)
        try await node.succeed(configure, as: site)
        try node.administrator().column(
          "ALTER ROLE ALL SET synchronous_commit = off; ALTER ROLE ALL SET default_transaction_read_only = on"
        )
        let mount = try node.mount(uploads)
        let expected = [
          "statement_timeout": "0", "lock_timeout": "0", "idle_session_timeout": "0",
          "idle_in_transaction_session_timeout": "0", "transaction_isolation": "read committed",
          "synchronous_commit": "on",
        ]
        for (name, value) in expected { #expect(try mount.column("SHOW \(name)") == [value]) }
        try mount.add(file: "private bytes")
        try mount.column("ALTER TABLE files ADD UNIQUE (name)")
        expectFailure(saying: "duplicate key") { try mount.add(file: "private bytes") }
        try await eventually("the error is logged") { node.log.contains("duplicate key") }
        #expect(!node.log.contains("private bytes"))
      }
    }

    @Test("changes to a store's roles, rights and settings are found and undone", .long)
    func drift() async throws {
      try await Lab.run { lab in
        let node = lab.a
        let site = node.specification.with(uploads)
        try await node.succeed(.initialize, as: site)
        try await node.succeed(configure, as: site)
        try node.mount(uploads).add(file: "one")
        let quiet = try await node.observation { $0.isSetUp(for: site) && !$0.awaitsProbe }
        #expect(quiet.findings.isEmpty && !quiet.needsConfiguration)
        try node.administrator().column(
          """
          GRANT \(uploads.name), \(uploads.login) TO clerk; GRANT pg_read_all_data TO \(uploads.login);
          ALTER ROLE \(uploads.login) NOLOGIN PASSWORD 'taken'; ALTER ROLE \(uploads.login) SET statement_timeout = 1;
          ALTER DATABASE \(uploads.name) OWNER TO clerk; GRANT ALL ON DATABASE \(uploads.name) TO PUBLIC;
          ALTER DATABASE \(uploads.name) SET synchronous_commit = off;
          ALTER DATABASE \(uploads.name) ALLOW_CONNECTIONS false IS_TEMPLATE true
          """)
        _ = try await node.observation(within: .seconds(60)) { $0.needsConfiguration }
        try await node.succeed(configure, as: site)
        let mount = try node.mount(uploads)
        #expect(try mount.files == ["one"])
        #expect(
          try mount.column("SHOW synchronous_commit") + mount.column("SHOW statement_timeout") == ["on", "0"])
        let rights = """
          SELECT has_database_privilege('clerk', oid, 'CONNECT, TEMP, CREATE') OR datistemplate
            OR pg_has_role('clerk', datdba, 'MEMBER') OR pg_has_role('\(uploads.login)', 'pg_read_all_data', 'MEMBER')
          FROM pg_database WHERE datname = current_database()
          """
        #expect(try mount.column(rights) == ["f"])
        _ = try await node.observation { !$0.needsConfiguration }
      }
    }

    @Test(
      "a user's database with a store's name is neither used nor dropped, and a user's role loses its rights",
      .long)
    func takenNames() async throws {
      try await Lab.run { lab in
        let node = lab.a
        try await node.succeed(.initialize, epoch: 1)
        try node.administrator().column("ALTER ROLE clerk CREATEDB CREATEROLE")
        let owner = try node.client()
        try owner.column("CREATE DATABASE \(uploads.name)")
        try owner.column("CREATE ROLE \(media.name) LOGIN PASSWORD 'mine'; GRANT \(media.name) TO clerk")
        let site = node.specification.with(uploads, media)
        try await node.refuse(configure, epoch: 1, specification: site, saying: "belongs to the role clerk")
        #expect(try await !node.observation { $0.setupFailure(for: site) != nil }.hasFileStores(of: site))
        expectFailure(saying: "authentication failed") { try node.mount(uploads) }
        try node.mount(media).add(file: "one")
        expectFailure(saying: "must be owner") { try owner.column("DROP DATABASE \(media.name)") }
        expectFailure(saying: "not permitted to log in") {
          try node.logIn(media.name, password: "mine", to: "shop")
        }
        var deleted = uploads
        deleted.isDeleted = true
        try await node.succeed(configure, as: site.with(deleted, media))
        #expect(try node.storeNames == [media.name, uploads.name])
      }
    }

    @Test("a failed extension does not keep a store from being set up", .long)
    func failedExtension() async throws {
      try await Lab.run { lab in
        let node = lab.a
        try await node.succeed(.initialize, epoch: 1)
        var site = node.specification.with(uploads)
        site.extensions = [DatabaseExtension(name: "not_installed")]
        try await node.refuse(configure, epoch: 1, specification: site, saying: "not_installed")
        let seen = try await node.observation { $0.setupFailure(for: site) != nil }
        #expect(seen.hasFileStores(of: site) && !seen.isSetUp(for: site))
        #expect(!seen.hasFileStores(of: site.with(.example(generation: 2))))
        try node.mount(uploads).add(file: "one")
      }
    }

    @Test(
      "a promoted standby rejects the former login before its setup, and the fence rejects the current one",
      .long)
    func promotion() async throws {
      try await Lab.run { lab in
        let primary = lab.a.specification.with(uploads)
        let standby = lab.b.specification.with(uploads)
        let upstream = lab.a.upstream(for: "tercet_b_2")
        try await lab.a.succeed(.initialize, as: primary)
        try lab.a.mount(uploads).add(file: "one")
        try await lab.a.succeed(.admit(standby: "tercet_b_2"), epoch: 2, as: primary)
        try await lab.b.succeed(.clone(from: upstream), epoch: 2, as: standby)
        try await lab.b.succeed(.follow(upstream), epoch: 2, as: standby)
        try await eventually("the standby has the store") { (try? lab.b.mount(uploads).files) == ["one"] }

        let next = FileStore.example(generation: 2)
        try await lab.b.succeed(.promote, epoch: 3, as: standby.with(next))
        #expect(try lab.b.storeRoles.contains(uploads.login))
        expectFailure(saying: rejectedByRule) { try lab.b.mount(uploads) }
        try await lab.b.succeed(configure, epoch: 3, as: standby.with(next))
        #expect(try lab.b.mount(next).files == ["one"])

        let fence = lab.b.directory.data + "/tercet.fence"
        try DurableFile.write("all     \n", to: fence, owner: Tools.owner(user: Lab.user))
        kill(try #require(lab.b.pid), SIGHUP)
        try await eventually("the fence is loaded") { (try? lab.b.client()) == nil }
        expectFailure(saying: rejectedByRule) { try lab.b.mount(next) }
      }
    }
  }
}
