import Eventually
import Foundation
import FreePorts
import NIOCore
import NIOPosix
import ProgramRunner
import Support
import Testing

@testable import SharedMounts

/// A Postgres server with TLS and passwords, a proxy before it, and relays that lead through the proxy.
actor RelayedDatabase {
  static let credentials = PostgresRelay.Credentials(database: "juicefs", user: "login", password: "s3cret")

  nonisolated let directory = "/tmp/relay-" + UUID().uuidString.prefix(8)
  nonisolated let port: Int
  nonisolated let proxy: RelayProxy
  private(set) var relays: [PostgresRelay] = []
  private var mounts: [(path: String, task: Task<Void, any Error>)] = []

  private init() async throws {
    port = FreePorts.take()
    proxy = try await RelayProxy(serverPort: port)
  }

  static func run(_ body: (RelayedDatabase) async throws -> Void) async throws {
    let database = try await RelayedDatabase()
    do {
      try await database.create()
      try await body(database)
    } catch {
      Issue.record(error)
    }
    try await database.remove()
  }

  /// Runs a script as the user `postgres`, in the server's directory.
  @discardableResult
  private func shell(_ script: String, _ arguments: String...) async throws -> String {
    let version = try #require(DebianPostgres.defaultVersion())
    let user = try #require(getpwnam("postgres")).pointee
    let environment = [
      "PATH": DebianPostgres.binaries(of: version) + ":/usr/bin:/bin", "PGDATA": "data", "PGHOST": directory,
      "PGPORT": "\(port)",
    ]
    var program = Program(
      ["/bin/sh", "-ec", script, "sh"] + arguments, environment: environment, in: directory)
    program.user = (user.pw_uid, user.pw_gid)
    let ending = try await program.run(outputLimit: 1 << 20, errorLimit: 1 << 20)
    try #require(ending.code == 0, "\(script): \(ending.error)")
    return ending.text.trimmingCharacters(in: .newlines)
  }

  private func create() async throws {
    try FileManager.default.createDirectory(
      atPath: directory, withIntermediateDirectories: false, attributes: [.ownerAccountName: "postgres"])
    try await shell(
      """
      initdb --no-sync --auth-host scram-sha-256 --auth-local trust
      openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test \
        -out data/server.crt -keyout data/server.key
      printf '%s\\n' ssl=on fsync=off autovacuum=off "unix_socket_directories='$PWD'" >>data/postgresql.conf
      """)
    try await start()
    try await shell(
      #"psql -c "CREATE ROLE login LOGIN PASSWORD 's3cret'" -c 'CREATE DATABASE juicefs OWNER login'"#)
  }

  private func remove() async throws {
    for mount in mounts {
      mount.task.cancel()
      _ = await mount.task.result
      _ = try await Program(["umount", "--lazy", mount.path]).run()
    }
    for relay in relays { await relay.stop() }
    try await proxy.stop()
    try await shell("if pg_ctl status; then pg_ctl stop --mode immediate; fi")
    try FileManager.default.removeItem(atPath: directory)
  }

  func start(asStandby: Bool = false) async throws {
    try await shell((asStandby ? "touch data/standby.signal; " : "") + "pg_ctl start --log log")
  }

  func stop(mode: String = "fast") async throws { try await shell(#"pg_ctl stop --mode "$1""#, mode) }
  func promote() async throws { try await shell("pg_ctl promote") }
  func log() async throws -> String { try await shell("cat log") }

  /// Runs statements as the superuser, and not through a relay.
  @discardableResult
  func sql(_ text: String) async throws -> String { try await shell(#"psql -XqAt juicefs -c "$1""#, text) }

  /// With a name, commits wait for a standby that never comes.
  func waitForStandby(named name: String) async throws {
    try await sql("ALTER SYSTEM SET synchronous_standby_names = '\(name)'")
    try await sql("SELECT pg_reload_conf()")
  }

  /// Its directory's path is longer than that of a socket may be.
  func startRelay(password: String = credentials.password) async throws -> PostgresRelay {
    var credentials = Self.credentials
    credentials.password = password
    let relay = PostgresRelay(
      directory: "\(directory)/\(relays.count)" + String(repeating: "-", count: 110), credentials: credentials
    ) { [proxy] in .init(host: "127.0.0.1", port: proxy.port) }
    relays.append(relay)
    try await relay.start()
    return relay
  }

  /// Connects to a relay's socket, as JuiceFS does.
  func connect(to relay: PostgresRelay) async throws -> ServerConnection {
    let link = directory + "/" + UUID().uuidString
    try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: relay.directory)
    let socket = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .connect(unixDomainSocketPath: link + "/" + PostgresRelay.socketName) { channel in
        channel.eventLoop.makeCompletedFuture { try PostgresSocket.attach(to: channel) }
      }
    await socket.send(frame: ByteBuffer(integer: PostgresMessage.protocolVersion))
    while try await socket.readMessage().type != PostgresMessage.Response.readyForQuery {}
    return ServerConnection(socket: socket, parameters: [])
  }

  struct Mount {
    let path: String
    let juicefs: JuiceFS
    /// Cancelling it kills JuiceFS.
    let task: Task<Void, any Error>
  }

  static let program = "/opt/tercet-juicefs/bin/juicefs"

  /// - Parameter bypassesRelay: JuiceFS connects to the proxy itself.
  func mount(bypassesRelay: Bool = false) async throws -> Mount {
    let juicefs = JuiceFS(program: Self.program, relay: try await startRelay())
    try await juicefs.format()
    let path = "\(directory)/mount-\(UUID().uuidString.prefix(8))"
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
    var program = juicefs.mount(at: path, cacheDirectory: path + "-cache")
    if bypassesRelay {
      let direct = [
        "PGHOST": "127.0.0.1", "PGPORT": "\(proxy.port)", "PGUSER": Self.credentials.user,
        "PGPASSWORD": Self.credentials.password,
      ]
      program.environment.merge(direct) { $1 }
    }
    let task = Task { [program] in
      let ending = try await program.run(errorLimit: 64 << 20)
      #expect(Task.isCancelled, "JuiceFS has ended: \(ending.error.suffix(2_000))")
    }
    mounts.append((path, task))
    try await eventually("JuiceFS has mounted", every: .milliseconds(20)) {
      try String(contentsOfFile: "/proc/self/mounts", encoding: .utf8).contains(" \(path) ")
    }
    return Mount(path: path, juicefs: juicefs, task: task)
  }
}
