public import Cluster

/// One line that a container wrote.
public struct LogLine: Hashable, Sendable {
  public enum Stream: String, Hashable, Sendable {
    case output = "stdout"
    case error = "stderr"
  }

  public var task: TaskID
  public var service: ServiceName
  public var slot: Int
  public var stream: Stream
  /// The line's time, in nanoseconds since 1970 by the node's clock.
  public var nanoseconds: Int64
  /// The line's text, without the newline; bytes that are not UTF-8 are replaced.
  public var text: String

  public init(
    task: TaskID, service: ServiceName, slot: Int, stream: Stream, nanoseconds: Int64, text: String
  ) {
    self.task = task
    self.service = service
    self.slot = slot
    self.stream = stream
    self.nanoseconds = nanoseconds
    self.text = text
  }
}

/// Selects containers and a range of their logs.
public struct LogQuery: Hashable, Sendable {
  public enum Scope: Hashable, Sendable {
    case task(TaskID)
    /// All tasks of the service on this node, with each slot's last five ended ones and those that have ended
    /// since `sinceNanoseconds`.
    case service(ServiceName)
    case stack(String)
  }

  public var scope: Scope
  /// The number of last lines of each container; nil for all.
  public var tail: Int?
  /// Selects only lines from this time on: nanoseconds since 1970.
  public var sinceNanoseconds: Int64?
  /// Selects only lines up to and including this time.
  public var untilNanoseconds: Int64?
  /// Streams new lines: for one task until it ends, otherwise until the reader stops, new tasks included.
  public var follows: Bool

  public init(
    scope: Scope, tail: Int? = nil, sinceNanoseconds: Int64? = nil, untilNanoseconds: Int64? = nil,
    follows: Bool = false
  ) {
    self.scope = scope
    self.tail = tail
    self.sinceNanoseconds = sinceNanoseconds
    self.untilNanoseconds = untilNanoseconds
    self.follows = follows
  }
}
