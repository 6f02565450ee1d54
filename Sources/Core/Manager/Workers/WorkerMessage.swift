public import Cluster
public import Raft
public import WireFormat

/// One frame between a manager and a worker. Workers never talk to each other, and none of their messages carries an
/// intent other than a purge.
public enum WorkerMessage: Hashable, Sendable {
  // MARK: From a worker
  /// A worker's report, sent to every manager.
  case report(Report)
  /// To the leader: everything before this position has arrived.
  case received(FeedPosition)
  /// To the leader: this session is not the worker's, so a new one has to start.
  case unknownSession(UInt64)
  /// Purges, with the stack whose purger got the purges; without one they are from the zone endpoint.
  case purge(RequestID, [Purge], purger: String? = nil)
  case barrier(RequestID)
  // MARK: From the leader
  /// A part of an encoded `WorkerUpdate`, for one process of the worker.
  case chunk(FeedPosition, process: UInt64, term: Term, totalBytes: Int, bytes: [UInt8])
  case answer(RequestID, Outcome, appliedIndex: Index)
  /// The managers, sent to a silent worker, whose configuration may name none of today's managers.
  case managers(ManagerRoster)
}

/// A position in the stream of updates to one worker. The first update of a session holds the whole state, and each later
/// one the difference from the one before.
public struct FeedPosition: Hashable, Sendable {
  var session: UInt64
  var update: UInt64 = 0
  var offset = 0
}

/// One update from the leader to a worker.
struct WorkerUpdate: Hashable, Sendable {
  var delta: StateDelta
  /// The summaries of other nodes' reports that have changed.
  var reports: [Report] = []
  /// The nodes that the leader no longer hears.
  var silentNodes: [String] = []
}

extension WorkerMessage: WireCodable {
  public func encode(into writer: inout WireWriter) {
    switch self {
    case .report(let report): writer.field(1, report)
    case .received(let position): writer.field(2, position)
    case .unknownSession(let session): writer.present(3, session)
    case .purge(let request, let purges, let purger):
      writer.field(4, request)
      writer.field(1, Intent.purge(purges))
      if let purger { writer.present(2, purger) }
    case .barrier(let request): writer.field(5, request)
    case .chunk(let position, let process, let term, let totalBytes, let bytes):
      writer.field(6, position)
      writer.present(1, process)
      writer.present(2, term)
      writer.present(3, totalBytes)
      writer.field(4, bytes)
    case .answer(let request, let outcome, let index):
      writer.field(7, request)
      writer.field(1, outcome)
      writer.present(2, index)
    case .managers(let roster): writer.field(8, roster)
    }
  }

  /// The first field is the kind, and its other parts follow in order. Later versions may append more.
  public init(from reader: inout WireReader) throws(WireError) {
    switch try reader.kind(of: "a worker's message") {
    case 1: self = .report(try reader.record())
    case 2: self = .received(try reader.record())
    case 3: self = .unknownSession(try reader.uint())
    case 4:
      let request = try reader.record(RequestID.self)
      try reader.expect(1)
      guard case .purge(let purges) = try reader.record(Intent.self) else {
        throw .malformed("a worker may only purge")
      }
      var purger: String?
      while let field = try reader.next() {
        if field == 2 { purger = try reader.string() } else { try reader.skip() }
      }
      self = .purge(request, purges, purger: purger)
    case 5: self = .barrier(try reader.record())
    case 6:
      let position = try reader.record(FeedPosition.self)
      let process = try reader.number(1)
      let term = try reader.number(2)
      try reader.expect(3)
      let totalBytes = try reader.int()
      try reader.expect(4)
      self = .chunk(position, process: process, term: term, totalBytes: totalBytes, bytes: try reader.data())
    case 7:
      let request = try reader.record(RequestID.self)
      try reader.expect(1)
      self = .answer(request, try reader.record(), appliedIndex: try reader.number(2))
    case 8: self = .managers(try reader.record())
    case let other: throw .unknownKind(UInt64(other))
    }
    while try reader.next() != nil { try reader.skip() }
  }
}

extension WireReader {
  fileprivate mutating func expect(_ field: Int) throws(WireError) {
    guard try next() == field else { throw .malformed("a part of a worker's message is missing") }
  }

  fileprivate mutating func number(_ field: Int) throws(WireError) -> UInt64 {
    try expect(field)
    return try uint()
  }
}

extension FeedPosition: WireRecord {
  public static let blank = Self(session: 0)

  public mutating func describe(to coder: inout WireCoder) {
    let found = coder.value(1, Optional(session))
    coder.require(found != nil, "a feed's session is missing")
    session = found ?? 0
    coder.field(2, &update)
    coder.field(3, &offset)
    coder.skipUnknownFields()
  }
}

extension WorkerUpdate: WireRecord {
  static let blank = Self(delta: .blank)

  mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &delta, required: "an update's delta")
    coder.field(2, &reports)
    coder.field(3, &silentNodes)
    coder.skipUnknownFields()
  }
}
