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

  /// As `stack/service`. Only the lines of a whole stack have it.
  public var service: String?
  public var task: TaskID
  public var slot: Int
  public var node: String
  public var stream: Stream
  /// Milliseconds since 1970 by the engine's clock.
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
