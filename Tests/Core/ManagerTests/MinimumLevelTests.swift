import Cluster
import Control
import Manager
import ManagerSubject
import Raft
import Testing
import WireFormat

@Suite("A cluster below the minimum feature level")
struct MinimumLevelTests {
  private static let older = FeatureLevel(rawValue: FeatureLevel.minimum.rawValue - 1)

  /// Manager a in a cluster that an earlier release has operated. Its peers announce these levels, or are down.
  private struct Upgrade {
    var subject: Subject
    var levels: [UInt64: FeatureLevel]
    /// The peers whose daemons send reports.
    var reporting: [UInt64] = []
    private var sequence: UInt64 = 0
    private var answered = 0

    init(peers levels: [UInt64: FeatureLevel], hasNodes: Bool = true) {
      self.levels = levels
      subject = Subject(clusterLevel: .first)
      guard hasNodes else { return }
      let intents = [.raise(older)] + Subject.names.map { Intent.register(Subject.described($0)) }
      subject.follow(
        3, commands: intents.enumerated().map { Proposal.of($1, token: 100 + UInt64($0)).encoded() })
    }

    var state: State { subject.manager.state }

    /// The peers vote for manager a and store its entries.
    mutating func pass(_ duration: Duration) {
      let end = subject.now + duration
      while subject.now < end {
        sequence += 1
        for (peer, level) in levels.sorted(by: { $0.key < $1.key }) {
          if reporting.contains(peer) {
            let report = Report(
              description: Subject.described(Subject.names[Int(peer) - 1]), process: peer, sequence: sequence,
              appliedIndex: state.appliedIndex)
            subject.receive(.report(report), from: peer)
          }
          subject.receive(.understands(level), from: peer)
        }
        subject.pass(.milliseconds(50))
        while answered < subject.sent.count {
          answered += 1
          answer(subject.sent[answered - 1])
        }
      }
    }

    private mutating func answer(_ sent: (to: NodeID, message: PeerMessage)) {
      guard levels[sent.to.rawValue] != nil, case .raft(let request) = sent.message else { return }
      let body: Message.Body
      switch request.body {
      case .preVoteRequest: body = .preVoteReply(requestTerm: request.term, granted: true)
      case .voteRequest: body = .voteReply(granted: true)
      case .append(let append):
        body = .appendAccepted(
          matched: append.previous.index + Index(append.entries.count), round: append.round)
      default: return
      }
      subject.receive(
        .raft(Message(from: sent.to, to: NodeID(1), term: request.term, body: body)), from: sent.to.rawValue)
    }

    var raises: [String] {
      state.history.intents.filter { $0.isFromLeader && $0.summary.contains("feature level") }.map {
        String($0.summary.suffix(2))
      }
    }

    var heirs: Set<UInt64> {
      Set(
        subject.sent.compactMap {
          if case .raft(let message) = $0.message, message.body == .timeoutNow { $0.to.rawValue } else { nil }
        })
    }
  }

  @Test("a follower takes no action, renews no lease and sends no report, and says why")
  func followsOnly() {
    var node = Subject.described("a")
    node.runsContainers = true
    var subject = Subject(node: node, clusterLevel: .first)
    subject.commit(.raise(Self.older), .register(node))
    subject.receive(.understands(Self.older), from: 3)
    subject.pass(.seconds(1))
    #expect(subject.performed.isEmpty && subject.leases.isEmpty && subject.drivers == DriverSettings())
    #expect(!subject.hasSentReport && !subject.manager.view(at: subject.now).isCurrent)
    #expect(subject.manager.view(at: subject.now).hasCaughtUp)
    #expect(subject.sent.contains { $0.message == .understands(.current) })
    #expect(subject.report?.problems.map(\.code) == [.featureLevelHeld])
    #expect(subject.report?.problems.first?.message.encoded.contains("an older version runs on c") == true)

    subject.commit(.raise(.minimum))
    #expect(subject.hasSentReport && subject.manager.view(at: subject.now).isCurrent)
    #expect(subject.report?.problems.contains { $0.code == .featureLevelHeld } == false)
  }

  @Test("an intent and a purge wait for the raise, and fail with the level if it does not come")
  func intentsWait() {
    var subject = Subject(clusterLevel: .first)
    subject.commit(.raise(Self.older))
    subject.submit(.drain(node: "b"), token: 50)
    subject.purge("/page", token: 51)
    subject.pass(.seconds(5))
    #expect(subject.proposed(to: 3).isEmpty)
    for token: UInt64 in [50, 51] {
      guard case .stopped(let reason) = subject.answers[token] else {
        Issue.record("\(token) has the answer \(String(describing: subject.answers[token]))")
        continue
      }
      #expect(
        reason.hasPrefix("the cluster is at feature level \(Self.older.rawValue), and manager a takes no"))
    }
    subject.submit(.drain(node: "c"), token: 52)
    subject.commit(.raise(.minimum))
    #expect(subject.proposed(to: 3).map(\.intent) == [.drain(node: "c")])
  }

  @Test("a leader that cannot raise the level appends no intent, and hands over to an older manager")
  func handsOver() {
    var upgrade = Upgrade(peers: [2: Self.older])
    upgrade.pass(.seconds(4))
    #expect(upgrade.heirs == [2] && upgrade.state.featureLevel == Self.older)
    upgrade.subject.receive(.propose([Proposal.of(.drain(node: "b"), token: 9).encoded()]), from: 2)
    upgrade.pass(.seconds(4))
    #expect(upgrade.state.history.intents.allSatisfy { !$0.isFromLeader && $0.summary != "drain b" })
  }

  @Test(
    "a majority of the voters raises the level to the minimum, and only all managers raise it further",
    arguments: [
      (nil, ["12"]), (older, ["12"]), (.minimum, ["12"]), (.current, ["12", "13"]),
    ] as [(FeatureLevel?, [String])])
  func raises(third: FeatureLevel?, expected: [String]) {
    var levels: [UInt64: FeatureLevel] = [2: .current]
    levels[3] = third
    var upgrade = Upgrade(peers: levels)
    upgrade.pass(.seconds(4))
    #expect(upgrade.raises == expected && upgrade.heirs.isEmpty)
  }

  @Test("an older leader keeps its leadership only until a majority is upgraded", arguments: [true, false])
  func outvotes(isMajority: Bool) {
    var upgrade = Upgrade(peers: [2: isMajority ? .current : Self.older, 3: Self.older])
    upgrade.subject.hears = 3
    upgrade.pass(.seconds(4))
    #expect(upgrade.subject.manager.isLeader == isMajority && upgrade.state.isOperable == isMajority)
  }

  @Test("a manager that could not raise the level declines an older leader's handover")
  func declinesHandover() {
    var upgrade = Upgrade(peers: [2: Self.older, 3: Self.older])
    upgrade.subject.hears = 3
    upgrade.pass(.seconds(1))
    upgrade.subject.receive(
      .raft(Message(from: NodeID(3), to: NodeID(1), term: 1, body: .timeoutNow)), from: 3)
    #expect(upgrade.subject.manager.view(at: upgrade.subject.now).leadership.term == 1)
  }

  @Test("a new cluster goes straight to the current level, also without one of its managers")
  func newCluster() {
    var upgrade = Upgrade(peers: [2: .current], hasNodes: false)
    upgrade.pass(.seconds(4))
    #expect(upgrade.raises == ["13"] && upgrade.state.nodes.has("a"))
    #expect(upgrade.state.history.intents.first?.summary.contains("feature level") == true)
  }

  @Test("a node that starts late is not lost, and one that stays away is lost after the grace")
  func lateNode() {
    var upgrade = Upgrade(peers: [2: .current])
    upgrade.reporting = [2]
    upgrade.pass(.seconds(28))
    #expect(upgrade.state.isOperable && upgrade.state.nodes["c"]?.health == .ready)
    var late = upgrade
    late.levels[3] = .current
    late.reporting = [2, 3]
    late.pass(.seconds(15))
    #expect(late.state.history.intents.allSatisfy { $0.summary != "node c is lost" })
    upgrade.pass(.seconds(15))
    #expect(upgrade.state.nodes["c"]?.health == .lost)
  }

  @Test("the grace ends when every node has reported with the new program")
  func graceEnds() {
    var upgrade = Upgrade(peers: [2: .current, 3: .current])
    upgrade.reporting = [2, 3]
    upgrade.pass(.seconds(4))
    upgrade.levels[3] = nil
    upgrade.pass(.seconds(4))
    #expect(upgrade.state.nodes["c"]?.health == .lost)
  }

  @Test("each raise ends with a snapshot, and a raise that changes nothing does not")
  func snapshots() {
    var subject = Subject(clusterLevel: .first)
    subject.commit(.raise(.minimum))
    subject.commit(.raise(.current))
    subject.commit(.raise(.current))
    #expect(subject.snapshots == [1, 2])
  }
}

extension HistoryRecord {
  fileprivate var isFromLeader: Bool { origin == "controller/a" }
}

extension Subject {
  fileprivate var hasSentReport: Bool {
    sent.contains { if case .report = $0.message { true } else { false } }
  }
}
