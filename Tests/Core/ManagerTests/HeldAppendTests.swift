import Cluster
import Manager
import ManagerSubject
import Raft
import Testing
import WireFormat

@Suite("A leader's appends while purges come in a stream")
struct HeldAppendTests {
  @Test(
    "of the purges of one edit, and of those that come apart, all hear at once, and of their commits too",
    arguments: [1, 5])
  func alone(millisecondsApart: Int) {
    var subject = Subject.elected()
    for _ in 1...60 {
      subject.pass(.milliseconds(millisecondsApart))
      subject.forgetSent()
      subject.purge(storedBy: 2)
      #expect(subject.entryCounts(to: 2) == [1, 0])
      #expect(subject.entryCounts(to: 3) == [1, 0])
    }
  }

  @Test("a commit notice goes with the next entry, and alone after 12 ms if there is none")
  func commitNotice() {
    var subject = Subject.inStream()
    let committed = subject.manager.state.appliedIndex
    subject.purge(storedBy: 2)
    #expect(subject.entryCounts(to: 2) == [1])
    subject.pass(.milliseconds(12))
    #expect(subject.appends(to: 2).map(\.commit) == [committed, committed + 1])
  }

  @Test("who was not needed for the majority gets the entries of 8 ms in one append")
  func spare() throws {
    var subject = Subject.inStream()
    let before = subject.manager.raft.lastPosition
    for _ in 1...8 {
      subject.pass(.milliseconds(1))
      subject.purge(storedBy: 2)
    }
    #expect(subject.entryCounts(to: 3) == [8])
    let append = try #require(subject.appends(to: 3).first)
    #expect(append.previous == before)
    #expect(append.entries == subject.appends(to: 2).flatMap(\.entries))
    #expect(append.commit == before.index + 7)
  }

  @Test(
    "when the one that was counted on falls silent, the other has the entry after 12 ms, and the next at once"
  )
  func silent() {
    var subject = Subject.inStream()
    subject.purge("/", token: 500)
    #expect(subject.entryCounts(to: 3).isEmpty)
    subject.pass(.milliseconds(12))
    #expect(subject.entryCounts(to: 3) == [1])
    subject.acknowledge(by: 3)
    #expect(subject.answers[500] == .purged)
    subject.purge("/", token: 501)
    #expect(subject.entryCounts(to: 3) == [1, 0, 1])
  }

  @Test("nothing waits for a manager that brings requests")
  func interested() {
    var subject = Subject.inStream()
    let purge = Proposal.of(.purge([.address(host: nil, path: "/")]), token: 500)
    subject.receive(.propose([purge.encoded()]), from: 3)
    subject.acknowledge(by: 2)
    #expect(subject.entryCounts(to: 3) == [1, 0])
  }

  @Test("a large entry is worth a sync of its own")
  func large() {
    var subject = Subject.inStream()
    let pages = (1...3).map { Purge.address(host: nil, path: "/" + String(repeating: "\($0)", count: 8_000)) }
    subject.step(.purge([.init(token: 500, origin: "door/a", purges: pages)]))
    #expect(subject.entryCounts(to: 3) == [1])
  }

  @Test("an append that goes back in the log is not joined with what waits")
  func broken() {
    var subject = Subject.inStream()
    subject.purge(storedBy: 2)
    subject.step(.disconnected(NodeID(3)))
    subject.purge("/", token: 500)
    #expect(subject.entryCounts(to: 3) == [1, 3])
  }

  @Test("a reader's round waits for nothing, and does not overtake what waits")
  func round() {
    var subject = Subject.inStream()
    subject.purge(storedBy: 2)
    subject.step(.barrier(token: 500))
    #expect(subject.entryCounts(to: 3) == [1, 0])
  }
}

extension Subject {
  /// The leader of three, who have all of its log.
  fileprivate static func elected() -> Subject {
    var subject = Subject()
    subject.pass(.milliseconds(1_001))
    subject.hear(.preVoteReply(requestTerm: 0, granted: true), from: 2, term: 0)
    subject.hear(.voteReply(granted: true), from: 2)
    precondition(subject.manager.isLeader)
    for peer: UInt64 in [2, 3, 2, 3] { subject.acknowledge(by: peer) }
    return subject
  }

  /// Purges have come for 200 ms, and were committed without manager 3. The last of them has made it a stream.
  fileprivate static func inStream() -> Subject {
    var subject = elected()
    for _ in 0...100 {
      subject.acknowledge(by: 3)
      subject.pass(.milliseconds(2))
      subject.purge(storedBy: 2)
    }
    subject.forgetSent()
    return subject
  }

  fileprivate mutating func purge(storedBy peer: UInt64) {
    purge("/\(answers.count)", token: UInt64(answers.count + 1))
    acknowledge(by: peer)
  }

  fileprivate mutating func acknowledge(by peer: UInt64) {
    hear(.appendAccepted(matched: manager.raft.lastPosition.index, round: 0), from: peer)
  }

  private mutating func hear(_ body: Message.Body, from peer: UInt64, term: Term = 1) {
    receive(.raft(Message(from: NodeID(peer), to: NodeID(1), term: term, body: body)), from: peer)
  }

  fileprivate func appends(to peer: UInt64) -> [Message.Append] {
    sent.compactMap { to, sent in
      guard to == NodeID(peer), case .raft(let message) = sent, case .append(let append) = message.body else {
        return nil
      }
      return append
    }
  }

  fileprivate func entryCounts(to peer: UInt64) -> [Int] { appends(to: peer).map(\.entries.count) }
}
