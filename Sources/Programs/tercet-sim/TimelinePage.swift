import Cluster
import Foundation
import LabRunner
import Manager
import Raft
import Simulation
import WireFormat

/// The timeline of one run as a page: the events as JSON, and a small script that draws it.
struct TimelinePage {
  private let content: Content

  /// The script's input. Times are milliseconds since the simulation began.
  private struct Content: Encodable {
    struct Machine: Encodable {
      var name: String
      var zone: String
    }

    struct Event: Encodable {
      var time: Double
      var machine: Int?
      /// The other machine, of a link.
      var other: Int?
      var kind: String
      var text: String
    }

    struct Message: Encodable {
      var sent: Double
      /// Nil if it got lost.
      var arrives: Double?
      var from: Int
      var to: Int
      var kind: String
      var text: String
    }

    var title: String
    var verdict: String
    var isBroken: Bool
    var end: Double
    var machines: [Machine]
    var events: [Event]
    var messages: [Message]
  }

  func html() throws -> String {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys]
    // Escape `<`, so that no text can close the script element.
    let data = String(decoding: try encoder.encode(content), as: UTF8.self)
      .replacingOccurrences(of: "<", with: "\\u003c")
    return Self.page.replacingOccurrences(of: "/*content*/null", with: data)
  }

  init(run: ScenarioRun, outcome: ScenarioRun.Outcome) {
    let trace = run.simulation.trace
    content = Content(
      title: "\(outcome.scenario), seed \(outcome.seed)",
      verdict: outcome.failure.map { "\($0)" } ?? "all invariants held",
      isBroken: outcome.failure != nil,
      end: Self.milliseconds(run.simulation.now),
      machines: run.simulation.machines.map { Content.Machine(name: $0.name, zone: $0.zone) },
      events: (trace?.lines ?? []).map(Self.event),
      messages: (trace?.messages ?? []).compactMap(Self.message))
  }

  /// Of a run on real zones, whose logs name each machine after its zone and show no messages.
  init(_ outcome: LabOutcome, of scenario: Scenario) {
    content = Content(
      title: "\(scenario.name), on real zones",
      verdict: outcome.findings.isEmpty
        ? "all checks passed" : outcome.findings.map(\.description).joined(separator: "; "),
      isBroken: !outcome.findings.isEmpty, end: max(1, outcome.seconds * 1_000),
      machines: zip(scenario.nodes, Zone.allCases).map { Content.Machine(name: $0.name, zone: $1.rawValue) },
      events: outcome.lines.map(Self.event), messages: [])
  }

  private static func event(_ line: Trace.Line) -> Content.Event {
    Content.Event(
      time: milliseconds(line.time), machine: line.machine, other: line.kind.other, kind: line.kind.name,
      text: line.kind.text)
  }

  private static func milliseconds(_ instant: Instant) -> Double { Double(instant.nanoseconds) / 1e6 }

  /// Votes, entries and snapshots; heartbeats and reports would hide them.
  private static func message(_ message: Trace.Message) -> Content.Message? {
    guard case .raft(let raft)? = try? PeerMessage(decoding: message.frame), let drawn = raft.body.drawn
    else { return nil }
    return Content.Message(
      sent: milliseconds(message.time), arrives: message.arrives.map(milliseconds), from: message.from,
      to: message.to, kind: drawn.kind, text: "term \(raft.term): \(drawn.text)")
  }
}

extension Message.Body {
  /// The kind under which a message is drawn, and its label; nil for those that are not drawn.
  fileprivate var drawn: (kind: String, text: String)? {
    switch self {
    case .append(let append):
      append.entries.isEmpty
        ? nil
        : (
          "entries",
          "entries \(append.entries[0].index) to \(append.entries[0].index + UInt64(append.entries.count) - 1)"
        )
    case .appendRejected(let previous, let hint, _):
      ("refusal", "does not have entry \(previous), may agree at \(hint.index)")
    case .preVoteRequest(let last): ("vote", "would you vote for me? my log ends at \(last.index)")
    case .preVoteReply(_, let granted): ("vote", granted ? "would vote for you" : "would not vote for you")
    case .voteRequest(let last, _): ("vote", "vote for me: my log ends at \(last.index)")
    case .voteReply(let granted): ("vote", granted ? "votes for you" : "does not vote for you")
    case .snapshotChunk(let chunk):
      ("snapshot", "snapshot at \(chunk.position.index), from byte \(chunk.offset)")
    case .timeoutNow: ("vote", "take over leadership")
    default: nil
    }
  }
}

extension Trace.Kind {
  /// The kind under which the page draws it.
  fileprivate var name: String {
    switch self {
    case .started: "started"
    case .ended: "ended"
    case .leads: "leads"
    case .halted: "halted"
    case .said: "said"
    case .asked: "asked"
    case .acts: "acts"
    case .acted(_, .done), .acted(_, .replaced), .acted(_, .lacksImage): "acted"
    case .acted(_, .partial), .acted(_, .failed), .acted(_, .refused): "failed"
    case .befell(let incident): incident.isFault ? "befell" : "step"
    case .violation: "violation"
    case .applied: "applied"
    case .learned: "learned"
    case .paused: "paused"
    case .resumed: "resumed"
    case .cut: "cut"
    case .mended: "mended"
    }
  }

  fileprivate var other: Int? {
    switch self {
    case .cut(let other), .mended(let other): other
    default: nil
    }
  }
}
