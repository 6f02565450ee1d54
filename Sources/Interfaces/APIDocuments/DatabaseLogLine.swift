/// `GET /v1/databases/NAME/logs`: one line of the log of the answering node's Postgres server.
public struct DatabaseLogLine: TimedLine {
  public var node: String
  /// The further lines of an entry have the time of its first line.
  public var wallClockMilliseconds: Int64
  /// The line's text, without the time at its start.
  public var text: String

  public init(node: String, wallClockMilliseconds: Int64, text: String) {
    self.node = node
    self.wallClockMilliseconds = wallClockMilliseconds
    self.text = text
  }
}

extension DatabaseLogLine {
  public var json: [UInt8] {
    var object = FlatJSONWriter(textBytes: text.utf8.count)
    object.add("node", node)
    object.add("text", text)
    object.add("wallClockMilliseconds", wallClockMilliseconds)
    return object.finish()
  }

  public init?(exactJSON: [UInt8]) {
    var object = FlatJSONReader(exactJSON)
    guard let node = object.string("node"), let text = object.string("text"),
      let time = object.number("wallClockMilliseconds", as: Int64.self), object.isAtEnd
    else { return nil }
    self.init(node: node, wallClockMilliseconds: time, text: text)
  }
}
