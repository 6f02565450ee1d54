internal import Glibc

/// Keeps a primary from answering its clients, and ends no session. Its standby can still connect.
///
/// Open sessions are stopped by a signal. New ones wait for a lock on the catalog of settings, which every session but a
/// physical standby's reads as it starts. That lock ends with the guard's connection.
package struct ClientHold {
  private static let patience = Duration.milliseconds(200)

  private let data: String
  private var lock: Connection?
  private var isRequested = false
  /// True at first, because an earlier guard may have died in a hold.
  private var mayHaveStopped = true

  package init(data: String) { self.data = data }

  /// Call it at each step: it takes up a lock that the server was too slow for, and stops the sessions begun meanwhile.
  package mutating func keep(on server: ServerProcess) {
    // First, because a stopped session may keep a lock of the server's that a new connection needs.
    if !isRequested { requestLock(on: server) }
    mayHaveStopped = true
    signalClients(SIGSTOP)
  }

  package mutating func release() {
    lock = nil
    isRequested = false
    if mayHaveStopped { signalClients(SIGCONT) }
    mayHaveStopped = false
  }

  private mutating func requestLock(on server: ServerProcess) {
    do {
      let connection =
        try lock ?? Connection(opening: server, database: "postgres", options: SessionOptions.writing)
      lock = connection
      try connection.finishConnecting(within: Self.patience)
      // A request that has to wait keeps later sessions out just as well.
      isRequested = true
      _ = try connection.query("BEGIN; LOCK pg_db_role_setting", within: Self.patience)
    } catch PostgresError.timeout {
      return
    } catch {
      lock = nil
      isRequested = false
    }
  }

  private func signalClients(_ signal: Int32) {
    for pid in ServerProcess.all(in: data) where ProcessRole(title: ServerProcess.title(of: pid)) == .client {
      kill(pid, signal)
    }
  }
}
