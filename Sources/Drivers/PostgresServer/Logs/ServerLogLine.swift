/// One line of a Postgres server's log.
package struct ServerLogLine: Hashable, Sendable {
  /// The line's time, in milliseconds since 1970.
  package let milliseconds: Int64
  /// The line's text, without the time at its start.
  package let text: String
}

/// The part of a server's log to read.
package struct ServerLogQuery: Sendable {
  /// The number of last entries; nil for all. An entry is a line with the indented lines that continue it.
  package var tail: Int?
  package var sinceMilliseconds: Int64?
  /// The end of the range, inclusive.
  package var untilMilliseconds: Int64?
  package var follows = false
  /// The server's `log_timezone`.
  package var timeZone: String?
  /// The filter, or nil for a reader who may see everything.
  package var filter: ServerLogFilter?

  package init() {}
}
