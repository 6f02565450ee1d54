import NIOCore
import Support

import struct Timing.RetryPolicy

/// A mount's connections to the primary. A client has one for the length of a transaction or a statement, so a mount
/// takes few of the server's `max_connections`, and one at rest.
actor ServerPool {
  static let capacity = 6
  private static let idleLifetime = Duration.seconds(30)
  private static let backoff = RetryPolicy(first: Duration.milliseconds(20), limit: .seconds(1))

  nonisolated let unownedExecutor: UnownedSerialExecutor
  private let login: ServerLogin
  private let health: RelayHealth
  /// The most recently used connection is last.
  private var idle: [(connection: ServerConnection, since: ContinuousClock.Instant)] = []
  private var freeSlots = capacity
  /// The connections that take a slot. One gives it back as soon as it closes, so clients that pause in transactions
  /// cannot hold all slots for longer than the server's timeout.
  private var leased: Set<ObjectIdentifier> = []
  private var waiters: [(id: Int, continuation: CheckedContinuation<Bool, Never>)] = []
  private var lastWaiter = 0
  /// The server's last parameters, or nil until the first login, which also creates the table of
  /// `CommitTokens`.
  private var lastParameters: [PostgresMessage]?
  private var isClosed = false

  init(login: ServerLogin, health: RelayHealth) {
    self.login = login
    self.health = health
    unownedExecutor = login.unownedExecutor
  }

  /// The `ParameterStatus` messages for a new client. It waits only for the very first login.
  func parameters() async throws(RelayError) -> [PostgresMessage] {
    if let lastParameters { return lastParameters }
    let connection = try await acquire()
    await release(connection)
    return connection.parameters
  }

  /// Waits for a connection for as long as that takes. The caller has to `release` it.
  ///
  /// - Throws: `RelayError.stopped` if the task is cancelled or the pool is closed.
  private func acquire() async throws(RelayError) -> ServerConnection {
    guard await takeSlot() else { throw .stopped }
    var failures = 0
    while !isClosed, !Task.isCancelled {
      while let connection = idle.popLast()?.connection {
        if await connection.isReusable { return lease(connection) }
        await connection.close()
      }
      do {
        return lease(try await connect())
      } catch {
        health.note(failure: error)
      }
      await Self.pause(afterFailures: failures)
      failures += 1
    }
    returnSlot()
    throw .stopped
  }

  func release(_ connection: ServerConnection) async {
    var surplus: [ServerConnection] = []
    let isReusable = await connection.isReusable
    endLease(of: connection)
    if isReusable, !isClosed {
      idle.append((connection, .now))
    } else {
      surplus.append(connection)
    }
    while let oldest = idle.first, .now - oldest.since > Self.idleLifetime {
      surplus.append(idle.removeFirst().connection)
    }
    for connection in surplus { await connection.close() }
  }

  /// Sends a request again and again until a primary has answered it, so it must be safe to repeat.
  ///
  /// - Returns: the answer, and the connection, which the caller has to `release`.
  func exchange(_ request: [PostgresMessage], statements: [String: PostgresMessage] = [:])
    async throws(RelayError) -> (answer: ServerConnection.Answer, connection: ServerConnection)
  {
    var failures = 0
    while true {
      let connection = try await acquire()
      do {
        let answer = try await connection.exchange(request, statements: statements)
        health.note(failure: nil)
        return (answer, connection)
      } catch {
        health.note(failure: error)
        await release(connection)
      }
      await Self.pause(afterFailures: failures)
      failures += 1
    }
  }

  /// Runs statements that are safe to repeat, as one transaction, and returns their rows.
  func query(_ text: String) async throws(RelayError) -> [[String]] {
    let (answer, connection) = try await exchange([.query(text)])
    await release(connection)
    return try answer.rows()
  }

  func close() async {
    isClosed = true
    while let connection = idle.popLast()?.connection { await connection.close() }
  }

  /// Each delay is used eight times, so that the pauses stay short for the few seconds of a failover.
  private static func pause(afterFailures failures: Int) async {
    await Support.pause(for: backoff.delay(afterFailures: 1 + failures / 8))
  }

  private func connect() async throws(RelayError) -> ServerConnection {
    let connection = try await login.connect()
    do {
      if lastParameters == nil { _ = try await connection.query(CommitTokens.setup) }
    } catch {
      await connection.close()
      throw error
    }
    connection.socket.channel.closeFuture.whenComplete { _ in
      self.assumeIsolated { $0.endLease(of: connection) }
    }
    lastParameters = connection.parameters
    health.note(failure: nil)
    return connection
  }

  private func lease(_ connection: ServerConnection) -> ServerConnection {
    leased.insert(ObjectIdentifier(connection))
    return connection
  }

  private func endLease(of connection: ServerConnection) {
    if leased.remove(ObjectIdentifier(connection)) != nil { returnSlot() }
  }

  /// Returns false if the task is cancelled first.
  private func takeSlot() async -> Bool {
    if freeSlots > 0 {
      freeSlots -= 1
      return true
    }
    lastWaiter += 1
    let id = lastWaiter
    return await withTaskCancellationHandler {
      await withCheckedContinuation { waiters.append((id, $0)) }
    } onCancel: {
      Task { await self.dismiss(waiter: id) }
    }
  }

  private func dismiss(waiter id: Int) {
    guard let index = waiters.firstIndex(where: { $0.id == id }) else { return }
    waiters.remove(at: index).continuation.resume(returning: false)
  }

  private func returnSlot() {
    guard !waiters.isEmpty else {
      freeSlots += 1
      return
    }
    waiters.removeFirst().continuation.resume(returning: true)
  }
}
