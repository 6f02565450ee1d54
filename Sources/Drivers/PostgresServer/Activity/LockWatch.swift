package import Cluster

internal import struct Timing.DurationText

/// Finds the session at the head of a queue for locks that has stood for long.
///
/// Waits for advisory locks do not count: applications wait for them on purpose, as to elect a leader. Neither does the
/// wait of `CREATE INDEX CONCURRENTLY` for older transactions, unless another session waits behind it.
package struct LockWatch {
  private static let toleratedMilliseconds: Int64 = 10_000
  private static let deliberateWaits = ["Lock:advisory", "Lock:virtualxid"]
  private static let interval = Duration.seconds(2)

  /// The head of the queue, and since when it has been that. Clients with a timeout never wait long themselves.
  private var head: (id: String, since: ContinuousClock.Instant)?
  private var readAt: ContinuousClock.Instant?
  private let database: String
  package private(set) var incident: ServerIncident?

  package init(database: String) { self.database = database }

  /// Asks the server only while a session waits.
  mutating func check(_ connection: Connection, hasWaiters: Bool) throws {
    guard hasWaiters || head != nil, readAt.map({ .now - $0 >= Self.interval }) ?? true else { return }
    readAt = .now
    note(try ServerSession.all(on: connection, withQueries: false, waits: 20, within: .seconds(1)), at: .now)
  }

  package mutating func note(_ sessions: [ServerSession], at now: ContinuousClock.Instant) {
    let byID = Dictionary(sessions.map { ($0.id, $0) }) { first, _ in first }
    let waiters = sessions.filter {
      $0.isClient && $0.lockWaitMilliseconds != nil
        && !Self.deliberateWaits.contains($0.waitEvent ?? "")
    }
    incident = nil
    guard let first = waiters.max(by: { $0.lockWaitMilliseconds ?? 0 < $1.lockWaitMilliseconds ?? 0 }),
      let id = Self.head(before: first, among: byID)
    else {
      head = nil
      return
    }
    let since = head.flatMap { $0.id == id ? $0.since : nil } ?? now
    head = (id, since)
    let blocker = byID[id]
    let seen = min(Int64((now - since) / .milliseconds(1)), blocker?.transactionMilliseconds ?? .max)
    let waited = max(seen, first.lockWaitMilliseconds ?? 0)
    guard waited >= Self.toleratedMilliseconds else { return }
    let count = waiters.count == 1 ? "1 session waits" : "\(waiters.count) sessions wait"
    incident = ServerIncident(
      .databaseOverloaded,
      "\(count) for locks, and \(name(of: blocker)) has blocked the queue for \(DurationText(seconds: waited / 1_000).rounded()); \(remedy(for: blocker))"
    )
  }

  /// Of the sessions that block the waiter and wait for no other, the one with the oldest transaction. A commit that
  /// waits for the secondary is left out, because that has problems of its own.
  private static func head(before waiter: ServerSession, among sessions: [String: ServerSession]) -> String? {
    var visited: Set<String> = [waiter.id]
    var pending = waiter.blockedBy
    var heads: [(age: Int64, id: String)] = []
    while let id = pending.popLast() {
      guard visited.insert(id).inserted else { continue }
      guard let session = sessions[id] else {
        heads.append((.max, id))
        continue
      }
      pending += session.blockedBy
      if session.blockedBy.isEmpty, !session.awaitsSecondary {
        heads.append((session.transactionMilliseconds ?? 0, id))
      }
    }
    return heads.max { $0 < $1 }?.id
  }

  /// The application name is left out, because a client can put any data there.
  private func name(of blocker: ServerSession?) -> String {
    guard let blocker else { return "a prepared transaction" }
    switch blocker.kind {
    case .own: return "Tercet's session \(blocker.id)"
    case .background where blocker.type == "startup": return "the replay of a lock on the primary"
    case .background: return "the \(printable(blocker.type)) \(blocker.id)"
    case .client, .mount:
      let role = printable(blocker.user ?? "unknown")
      return "session \(blocker.id) (role \(role), \(blocker.state ?? "starting"))"
    }
  }

  private func remedy(for blocker: ServerSession?) -> String {
    guard let blocker else { return "find it in pg_prepared_xacts, and commit it or roll it back" }
    let listing = "`tercet db activity \(database)` shows the queries"
    return blocker.isClient ? "\(listing), and `--end \(blocker.id)` ends that session" : listing
  }
}
