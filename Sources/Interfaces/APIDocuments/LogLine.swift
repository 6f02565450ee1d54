public import Cluster

/// One line of a container's output.
public struct LogLine: TimedLine {
  public enum Stream: OpenEnum {
    case output
    case error
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .output: "stdout", .error: "stderr",
    ]
  }

  /// The service, as `stack/service`. Only the lines of a whole stack have it.
  public var service: String?
  public var task: TaskID
  public var slot: Int
  public var node: String
  public var stream: Stream
  /// The line's time, in milliseconds since 1970 by the engine's clock.
  public var wallClockMilliseconds: Int64
  public var text: String

  public init(
    task: TaskID, slot: Int, node: String, stream: Stream, wallClockMilliseconds: Int64, text: String
  ) {
    self.task = task
    self.slot = slot
    self.node = node
    self.stream = stream
    self.wallClockMilliseconds = wallClockMilliseconds
    self.text = text
  }
}

extension LogLine {
  public var json: [UInt8] { encoded { $0.add("task", task.rawValue) } }

  /// The line with `--json`. It names its task as `tercet ps` does.
  package var printedJSON: [UInt8] { encoded { $0.add("task", task.description) } }

  public init?(exactJSON: [UInt8]) {
    var object = FlatJSONReader(exactJSON)
    guard let node = object.string("node") else { return nil }
    let service = object.string("service")
    guard let slot = object.number("slot", as: Int.self), let stream = object.string("stream"),
      let task = object.number("task", as: UInt64.self), let text = object.string("text"),
      let time = object.number("wallClockMilliseconds", as: Int64.self), object.isAtEnd
    else { return nil }
    self.init(
      task: TaskID(task), slot: slot, node: node, stream: Stream(rawValue: stream),
      wallClockMilliseconds: time, text: text)
    self.service = service
  }

  private func encoded(addTask: (inout FlatJSONWriter) -> Void) -> [UInt8] {
    var object = FlatJSONWriter(textBytes: text.utf8.count)
    object.add("node", node)
    if let service { object.add("service", service) }
    object.add("slot", slot)
    object.add("stream", stream.rawValue)
    addTask(&object)
    object.add("text", text)
    object.add("wallClockMilliseconds", wallClockMilliseconds)
    return object.finish()
  }
}
