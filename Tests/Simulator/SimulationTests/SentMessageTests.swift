import Cluster
import Manager
import Raft
import Testing
import WireFormat

@testable import Simulation

@Suite("The invariants' reading of frames and entries")
struct SentMessageTests {
  private static let position = Position(index: 300, term: 2)
  private static let bodies: [Message.Body] = [
    .preVoteRequest(last: position), .preVoteReply(requestTerm: 2, granted: true),
    .voteRequest(last: position, isTransfer: false), .voteReply(granted: true), .voteReply(granted: false),
    .append(.init(previous: position, entries: [], commit: 7, round: 1)),
    .appendAccepted(matched: 300, round: 4), .appendAccepted(matched: 0, round: 4),
    .appendAccepted(matched: 0, round: 0), .appendRejected(previous: 9, hint: position, round: 1),
    .snapshotReceived(position: position, count: 5), .timeoutNow, .readRequest(number: 3),
    .readReply(number: 3, index: 8), .standing(wantsAnswer: true),
  ]

  @Test("a frame gives the same as its message", arguments: bodies, [0, 200] as [Term])
  func everyKind(body: Message.Body, term: Term) {
    let message = Message(from: NodeID(1), to: NodeID(3), term: term, body: body)
    #expect(SentMessage(frame: PeerMessage.raft(message).encoded()) == SentMessage(message))
  }

  @Test("an entry counts if it has a request and is not shared", arguments: [false, true], [false, true])
  func ownRequest(hasRequest: Bool, isShared: Bool) {
    let proposal = Proposal(
      request: hasRequest ? RequestID(high: 0, low: 0) : nil, origin: String(repeating: "o", count: 200),
      wallClockMilliseconds: 1_780_000_000_000, intent: .scale(ExampleStack.web, replicas: 2),
      isShared: isShared)
    #expect(RequestRule.hasOwnRequest(proposal.encoded()) == (hasRequest && !isShared))
  }

  @Test("the frames of a run give the same as when they are decoded whole")
  func wholeRun() throws {
    var simulation = ClusterSimulation(seed: 1)
    simulation.trace = Trace(keepsMessages: true)
    simulation.run(for: .seconds(5))
    var standings = 0
    for frame in simulation.trace?.messages.map(\.frame) ?? [] {
      let message: Message? =
        if case .raft(let message) = try PeerMessage(decoding: frame) { message } else { nil }
      #expect(SentMessage(frame: frame) == message.map(SentMessage.init))
      if message?.standing != nil { standings += 1 }
    }
    #expect(standings > 0)
  }
}
