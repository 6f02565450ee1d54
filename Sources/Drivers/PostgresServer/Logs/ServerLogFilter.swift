/// Leaves only the entries of some roles' sessions in one SQL database, and the server's routine messages. An entry that
/// it does not recognise is hidden, as are all entries under another `log_line_prefix`.
package struct ServerLogFilter: Sendable {
  private static let hidden = ArraySlice("[hidden]".utf8)
  /// Messages of background processes that quote neither a query nor a row. Their details may, and are hidden.
  private static let routineMessages = [
    "starting PostgreSQL ", "listening on ", "database system ", "received ", "aborting any active ",
    "shutting down", "checkpoint", "restartpoint ", "recovery restart point ", "redo ",
    "entering standby mode",
    "consistent recovery state ", "started streaming WAL ", "selected new timeline ",
    "archive recovery complete", "server process (PID ", "terminating any other ", "all server processes ",
    "could not connect to the primary ", "could not receive data from WAL ", "could not bind ",
  ].map { Array($0.utf8) }
  private static let severities = ["LOG", "WARNING", "ERROR", "FATAL", "PANIC"]
  private static let labelEnd = Array(":  ".utf8)
  private static let processPrefix = Array("\tProcess ".utf8)

  /// The sessions, as the default prefix has them: `USER@DATABASE `.
  private let sessions: [[UInt8]]
  /// Whether the lines that continue the current entry are shown.
  private var showsContinuation = false

  package init(roles: [String], database: String) {
    sessions = roles.map { Array("\($0)@\(database) ".utf8) }
  }

  /// The first line of an entry as the reader may see it; nil to leave it out.
  ///
  /// - Parameter text: without its time.
  mutating func visible(entry text: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
    showsContinuation = false
    let afterPID = text.dropFirst().drop(while: Self.isDigit)
    guard text.first == UInt8(ascii: "["), afterPID.starts(with: "] ".utf8) else { return Self.hidden }
    let rest = afterPID.dropFirst(2)
    if sessions.contains(where: { rest.starts(with: $0) }) {
      showsContinuation = true
      return text
    }
    let colon = rest.indices.first {
      rest[$0] == UInt8(ascii: ":") && rest[$0...].starts(with: Self.labelEnd)
    }
    guard let colon else { return text[..<rest.startIndex] + Self.hidden }
    let label = rest[..<colon]
    let message = rest[(colon + Self.labelEnd.count)...]
    if label.elementsEqual("LOG".utf8) || label.elementsEqual("FATAL".utf8),
      Self.routineMessages.contains(where: { message.starts(with: $0) })
    {
      return text
    }
    // One line stands for the message with its details and its statement.
    let severity = label.split(separator: UInt8(ascii: " ")).last ?? []
    guard Self.severities.contains(String(decoding: severity, as: UTF8.self)) else { return nil }
    return text[..<message.startIndex] + Self.hidden
  }

  /// A further line of the entry as the reader may see it; nil to leave it out.
  mutating func visible(continuation text: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
    guard showsContinuation else { return nil }
    // The details of a deadlock end with the queries of all its sessions, as `Process 4711: UPDATE …`.
    guard text.starts(with: Self.processPrefix),
      text.dropFirst(Self.processPrefix.count).drop(while: Self.isDigit).first == UInt8(ascii: ":")
    else { return text }
    showsContinuation = false
    return text.prefix(1) + Self.hidden
  }

  private static func isDigit(_ byte: UInt8) -> Bool {
    (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
  }
}
