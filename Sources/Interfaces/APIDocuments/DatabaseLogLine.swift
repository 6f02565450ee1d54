/// `GET /v1/databases/NAME/logs`: one line of the log of the answering node's Postgres server.
public struct DatabaseLogLine: TimedLine {
  public var node: String
  /// The further lines of an entry have the time of its first line.
  public var wallClockMilliseconds: Int64
  /// Without the time at its start.
  public var text: String

  public init(node: String, wallClockMilliseconds: Int64, text: String) {
    self.node = node
    self.wallClockMilliseconds = wallClockMilliseconds
    self.text = text
  }
}
