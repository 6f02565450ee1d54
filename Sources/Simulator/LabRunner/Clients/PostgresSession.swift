import CPostgres
import Foundation

/// The owner's session with one zone's server. It connects when needed. For one thread at a time.
final class PostgresSession {
  struct Failure: Error { var text: String }

  private let parameters: String
  private let isCancelled: () -> Bool
  private var connection: OpaquePointer?

  init(_ login: DatabaseLogin, address: String, isCancelled: @escaping () -> Bool) {
    // The timeouts notice a zone without power; a commit that waits for its secondary keeps waiting.
    parameters =
      "hostaddr=\(address) host=\(address) port=\(login.port) dbname=\(login.name) user=\(login.owner ?? login.name) "
      + "password=\(login.password) connect_timeout=2 keepalives_idle=1 keepalives_interval=1 "
      + "tcp_user_timeout=5000 gssencmode=disable application_name=tercet-sim"
    self.isCancelled = isCancelled
  }

  deinit { PQfinish(connection) }

  /// Returns the first column. A statement is never cancelled, because Postgres would report a waiting commit as done.
  @discardableResult
  func query(_ statement: String, seconds: Double = .infinity) throws(Failure) -> [String] {
    if connection == nil {
      connection = PQconnectdb(parameters)
      guard PQstatus(connection) == CONNECTION_OK else { throw disconnect() }
      PQsetNoticeProcessor(connection, { _, _ in }, nil)
    }
    guard PQsendQuery(connection, statement) == 1 else { throw disconnect() }
    let deadline = uptime + seconds
    var values: [String] = []
    while true {
      while PQisBusy(connection) == 1 {
        guard uptime < deadline, !isCancelled() else { throw disconnect("no answer") }
        var waiting = pollfd(fd: PQsocket(connection), events: CShort(POLLIN), revents: 0)
        if poll(&waiting, 1, 100) > 0, PQconsumeInput(connection) == 0 { throw disconnect() }
      }
      guard let result = PQgetResult(connection) else { return values }
      defer { PQclear(result) }
      guard [PGRES_COMMAND_OK, PGRES_TUPLES_OK].contains(PQresultStatus(result)) else { throw disconnect() }
      values = (0..<PQntuples(result)).map { String(cString: PQgetvalue(result, $0, 0)) }
    }
  }

  private func disconnect(_ reason: String? = nil) -> Failure {
    let text = reason ?? String(String(cString: PQerrorMessage(connection)).prefix { $0 != "\n" })
    PQfinish(connection)
    connection = nil
    return Failure(text: text)
  }
}
