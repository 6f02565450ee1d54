/// Leaves only the entries of some roles' sessions in one SQL database, and the server's routine messages. An entry that
/// it does not recognise is hidden, as are all entries under another `log_line_prefix`.
package struct ServerLogFilter: Sendable {
  private static let hidden = "[hidden]"
  /// Messages of background processes that quote neither a query nor a row. Their details may, and are hidden.
  private static let routineMessages = [
    "starting PostgreSQL ", "listening on ", "database system ", "received ", "aborting any active ",
    "shutting down", "checkpoint", "restartpoint ", "recovery restart point ", "redo ",
    "entering standby mode",
    "consistent recovery state ", "started streaming WAL ", "selected new timeline ",
    "archive recovery complete", "server process (PID ", "terminating any other ", "all server processes ",
    "could not connect to the primary ", "could not receive data from WAL ", "could not bind ",
  ]
  private static let severities: [Substring] = ["LOG", "WARNING", "ERROR", "FATAL", "PANIC"]

  /// As the default prefix has them: `USER@DATABASE `.
  private let sessions: [String]
  /// Whether the lines that continue the current entry are shown.
  private var showsContinuation = false

  package init(roles: [String], database: String) { sessions = roles.map { "\($0)@\(database) " } }

  /// The first line of an entry as the reader may see it; nil to leave it out.
  ///
  /// - Parameter text: without its time.
  mutating func visible(entry text: String) -> String? {
    showsContinuation = false
    let pid = text.dropFirst().prefix(while: \.isNumber)
    let prefix = "[\(pid)] "
    guard text.hasPrefix(prefix) else { return Self.hidden }
    let rest = text.dropFirst(prefix.count)
    if sessions.contains(where: { rest.hasPrefix($0) }) {
      showsContinuation = true
      return text
    }
    guard let colon = rest.firstRange(of: ":  ") else { return prefix + Self.hidden }
    let label = rest[..<colon.lowerBound]
    let message = rest[colon.upperBound...]
    if ["LOG", "FATAL"].contains(label), Self.routineMessages.contains(where: { message.hasPrefix($0) }) {
      return text
    }
    // One line stands for the message with its details and its statement.
    guard Self.severities.contains(label.split(separator: " ").last ?? "") else { return nil }
    return "\(prefix)\(label):  \(Self.hidden)"
  }

  /// A further line of the entry as the reader may see it; nil to leave it out.
  mutating func visible(continuation text: String) -> String? {
    guard showsContinuation else { return nil }
    // The details of a deadlock end with the queries of all its sessions, as `Process 4711: UPDATE …`.
    let start = "\tProcess "
    guard text.hasPrefix(start), text.dropFirst(start.count).drop(while: \.isNumber).hasPrefix(":") else {
      return text
    }
    showsContinuation = false
    return "\t" + Self.hidden
  }
}
