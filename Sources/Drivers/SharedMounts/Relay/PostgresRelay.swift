import Glibc
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix

/// Stands between JuiceFS and a database's primary, and turns an outage into a wait.
///
/// JuiceFS fails a file operation if its connection ends during a statement, gives up after 40 s, and cannot tell
/// whether a commit without an answer has happened. So it connects to this relay's socket, where the connection never
/// ends. The relay logs in itself, and JuiceFS never has the password. `ClientSession` has the rules.
package final class PostgresRelay: Sendable {
  package struct Address: Sendable {
    package var host: String
    package var port: Int

    package init(host: String, port: Int) {
      self.host = host
      self.port = port
    }
  }

  package struct Credentials: Sendable {
    package var database: String
    package var user: String
    package var password: String

    package init(database: String, user: String, password: String) {
      self.database = database
      self.user = user
      self.password = password
    }
  }

  /// Postgres' clients look for this name in the directory that they are given as a host.
  static let socketName = ".s.PGSQL.5432"
  /// Each session's `application_name` is this prefix and the relay's `id`.
  static let applicationPrefix = "tercet-mount-"
  private static let loop = MultiThreadedEventLoopGroup(numberOfThreads: 1).next()
  private static let executor = EventLoopTaskExecutor(loop)

  /// The directory of the socket.
  package let directory: String
  /// Identifies this mount in the database. It is far above the session IDs that JuiceFS counts up from 1.
  let id = Int64.random(in: (1 << 48)..<(1 << 62))
  let pool: ServerPool
  private let health = RelayHealth()
  private let tokens = CommitTokens()
  private let listener = NIOLockedValueBox<(channel: any Channel, sessions: Task<Void, Never>)?>(nil)

  /// - Parameter directory: for the socket, of any length. Whoever can enter it can use the database, so `start`
  ///   creates it or restricts it to its owner.
  /// - Parameter upstream: is asked for each connection, on the relay's thread.
  package init(directory: String, credentials: Credentials, upstream: @escaping @Sendable () -> Address) {
    self.directory = directory
    let login = ServerLogin(
      on: Self.loop, credentials: credentials, applicationName: Self.applicationPrefix + "\(id)",
      upstream: upstream)
    pool = ServerPool(login: login, health: health)
  }

  /// Why the database does not answer; nil while it does. The reason may quote the server and never has the
  /// password. It changes only when a request is made, which `JuiceFS.runUpkeep` does at rest.
  package var obstacle: String? { health.obstacle }

  /// Listens on the socket. It does not wait for the database.
  package func start() async throws {
    guard mkdir(directory, 0o700) == 0 || errno == EEXIST, chmod(directory, 0o700) == 0 else {
      throw IOError(errnoCode: errno, reason: "cannot create \(directory)")
    }
    // A socket's path has at most 107 bytes, so it is bound through the directory's descriptor.
    let descriptor = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard descriptor >= 0 else { throw IOError(errnoCode: errno, reason: "cannot open \(directory)") }
    defer { close(descriptor) }
    let (clients, accepted) = AsyncStream.makeStream(of: PostgresSocket.self)
    let channel = try await ServerBootstrap(group: Self.loop)
      .childChannelOption(.recvAllocator, value: PostgresSocket.readAllocator)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture { _ = accepted.yield(try PostgresSocket.attach(to: channel)) }
      }
      .bind(
        unixDomainSocketPath: "/proc/self/fd/\(descriptor)/\(Self.socketName)",
        cleanupExistingSocketFile: true
      )
      .get()
    let sessions = Task(executorPreference: Self.executor) { [pool, tokens, health] in
      await withDiscardingTaskGroup { group in
        for await client in clients {
          group.addTask {
            await ClientSession(client: client, pool: pool, tokens: tokens, health: health).run()
          }
        }
      }
    }
    listener.withLockedValue { $0 = (channel, sessions) }
  }

  /// Closes all connections, which fails the requests that wait. The relay cannot be started again.
  package func stop() async {
    if let (channel, sessions) = listener.withLockedValue({ $0.take() }) {
      // The only error is that the channel is closed already.
      try? await channel.close()
      unlink(directory + "/" + Self.socketName)
      sessions.cancel()
      await sessions.value
    }
    await pool.close()
  }

  /// Runs statements that are safe to repeat, as one transaction, and returns their rows as text. It waits for the
  /// database until the task is cancelled.
  func query(_ text: String) async throws(RelayError) -> [[String]] {
    let wait = health.beginWait()
    defer { health.endWait(wait) }
    return try await pool.query(text)
  }

  /// Runs `body` while no other relay runs one, unless the server is lost meanwhile.
  func exclusively(_ body: () async throws -> Void) async throws {
    let wait = health.beginWait()
    let lock = try? await pool.exchange([.query("SELECT pg_advisory_lock(hashtext('tercet_exclusive'))")])
    health.endWait(wait)
    guard let (answer, connection) = lock else { throw RelayError.stopped }
    var failure: (any Error)?
    do {
      _ = try answer.rows()
      try await body()
    } catch {
      failure = error
    }
    // The lock ends with its session.
    await connection.close()
    await pool.release(connection)
    if let failure { throw failure }
  }
}
