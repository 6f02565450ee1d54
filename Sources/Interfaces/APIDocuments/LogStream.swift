public import Cluster

/// A log as one node sends it. On the wire, each line and each `LogGap` is one line of JSON.
public typealias LogStream<Line: TimedLine> = AsyncThrowingStream<LogPart<Line>, any Error>

/// A line of a log. A log has millions, and `Codable` would take most of the time of reading it, so a line also writes
/// and reads its own JSON.
public protocol TimedLine: Hashable, Codable, Sendable {
  /// Milliseconds since 1970 by the node's clock.
  var wallClockMilliseconds: Int64 { get }

  /// The bytes of `JSON.text(self)`.
  var json: [UInt8] { get }

  /// Returns nil unless the bytes have exactly the form of `json`.
  init?(exactJSON: [UInt8])
}

extension TimedLine {
  /// Reads any JSON of a line, such as that of a later release with more keys.
  package init(json: [UInt8]) throws {
    self = try Self(exactJSON: json) ?? JSON.decode(Self.self, from: json)
  }
}

/// An element of a `LogStream`. Lines travel in batches, because a day's log has millions.
public enum LogPart<Line: TimedLine>: Hashable, Sendable {
  case lines([Line])
  /// A part of the log cannot be read, for this reason. The rest continues.
  case missing(String)
}

/// `LogPart.missing` on the wire. Only a request with `errors=1` gets it.
public struct LogGap: Hashable, Codable, Sendable {
  public var error: String

  public init(error: String) { self.error = error }
}

/// The containers whose output is read.
public enum LogScope: Hashable, Sendable {
  case service(ServiceName)
  case stack(String)

  public var stack: String {
    switch self {
    case .service(let name): name.stack
    case .stack(let name): name
    }
  }
}

/// The part of a log to read. Unless it is followed, a node sends it in the order of time.
public struct LogRange: Hashable, Sendable {
  /// The number of last lines of each container, or of last entries of a database's server; nil for all.
  public var tail: Int?
  public var sinceMilliseconds: Int64?
  /// The end of the range, inclusive.
  public var untilMilliseconds: Int64?
  public var follows: Bool

  public init(
    tail: Int? = nil, sinceMilliseconds: Int64? = nil, untilMilliseconds: Int64? = nil, follows: Bool = false
  ) {
    self.tail = tail
    self.sinceMilliseconds = sinceMilliseconds
    self.untilMilliseconds = untilMilliseconds
    self.follows = follows
  }
}
