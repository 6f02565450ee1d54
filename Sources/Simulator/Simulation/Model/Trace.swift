public import Cluster
import Manager
public import Raft

/// A readable record of a simulation's events, used by the timeline and the replay.
public struct Trace: Sendable {
  public struct Line: Sendable {
    public var time: Instant
    /// The machine's index; nil for an event of the whole simulation.
    public var machine: Int?
    public var kind: Kind

    package init(time: Instant, machine: Int?, kind: Kind) {
      self.time = time
      self.machine = machine
      self.kind = kind
    }
  }

  public enum Kind: Sendable {
    case started
    case ended
    case leads(term: Term)
    case halted(String)
    case said(String)
    /// A client or operator asked.
    case asked(String)
    case acts(Action)
    case acted(Action, ActionResult)
    /// A fault, the end of one, or a scenario's request.
    case befell(Incident)
    /// The index up to which it has applied its log.
    case applied(Index)
    /// A log entry, recorded by the first machine that applies it.
    case learned(HistoryRecord)
    case paused
    case resumed
    /// Its messages to another machine are lost from now on, or arrive again.
    case cut(to: Int)
    case mended(to: Int)
    case violation(String)
  }

  /// A message as seen on the network.
  public struct Message: Sendable {
    public var time: Instant
    public var from: Int
    public var to: Int
    /// When it is to arrive; nil if it got lost at once.
    public var arrives: Instant?
    public var frame: [UInt8]
  }

  public private(set) var lines: [Line] = []
  public private(set) var messages: [Message] = []
  private let keepsMessages: Bool
  /// The last log entry that was recorded.
  private(set) var lastLearned: Index = 0

  public init(keepsMessages: Bool) { self.keepsMessages = keepsMessages }

  mutating func note(_ time: Instant, _ machine: Int?, _ kind: Kind) {
    lines.append(Line(time: time, machine: machine, kind: kind))
  }

  mutating func learned(_ records: [HistoryRecord], through index: Index, at time: Instant, by machine: Int) {
    for record in records { note(time, machine, .learned(record)) }
    lastLearned = index
  }

  mutating func sent(_ time: Instant, from: Int, to: Int, arrives: Instant?, _ frame: [UInt8]) {
    if keepsMessages {
      messages.append(Message(time: time, from: from, to: to, arrives: arrives, frame: frame))
    }
  }
}
