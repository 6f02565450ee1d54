import Cluster
import Manager
import ManagerSubject
import Raft
import Testing
import WireFormat

@Suite("What a manager takes from a worker")
struct WorkerLinkTests {
  private static let worker = ManagerMember(id: NodeID.firstWorker, name: "w", zone: "a", address: "10.0.0.9")

  private func follower() -> Subject {
    var subject = Subject()
    subject.commit(
      .access(.storeAuthority(key: SecretContent([1]))),
      .access(.addToken(JoinToken(hash: "t", purpose: .worker, expiresMilliseconds: 1, creator: "ana"))),
      .access(.redeem(Redemption(tokenHash: "t", request: "", key: "", node: Self.worker))))
    subject.forgetSent()
    return subject
  }

  private func send(_ frame: [UInt8], from id: UInt64 = worker.id, to subject: inout Subject) {
    subject.step(.received(from: NodeID(id), disk: Subject.disk(9), frames: [frame]))
  }

  @Test("its report cannot claim another name, zone, role or labels")
  func report() {
    var subject = follower()
    var node = NodeDescription(name: "b", zone: "b", address: "10.0.0.2")
    node.labels = [Setting("secure", "yes")]
    node.runsDatabases = true
    node.cache = "b"
    node.version = String(repeating: "9", count: 1_000)
    let frame = WorkerMessage.report(Report(description: node, process: 1, sequence: 1, appliedIndex: 0))
      .encoded()
    send(frame, from: Self.worker.id + 1, to: &subject)
    #expect(subject.reportedNodes == ["a"])
    send(frame, to: &subject)
    var expected = NodeDescription(name: "w", zone: "a", address: "10.0.0.9")
    expected.isManager = false
    expected.version = String(repeating: "9", count: 64)
    #expect(subject.manager.view(at: subject.now).reports.last?.report.description == expected)
  }

  @Test(
    "before it has the state, it does not report a container that has ended: that may be a successful job")
  func endedBeforeState() throws {
    var node = NodeDescription(name: "w", zone: "a", address: "10.0.0.9")
    node.runsContainers = true
    let managers = [Manager.Peer(id: NodeID(1), name: "a", zone: "a")]
    var worker = Worker(
      configuration: .init(cluster: "c", id: Self.worker.node, node: node, managers: managers), nonce: 1,
      at: .origin)
    let containers = [
      (1, ContainerObservation.Condition.running), (2, .exited(code: 0, outOfMemory: false, message: "")),
    ].map {
      ContainerObservation(
        task: TaskID(UInt64($0)),
        identity: TaskIdentity(service: ServiceName(stack: "shop", service: "job"), slot: $0, revision: 1),
        name: "shop_job.\($0)", container: "\($0)", condition: $1,
        health: .unchecked)
    }
    var effects: [Manager.Effect] = []
    worker.step(.observed(.containers(containers)), at: .origin, into: &effects)
    let report = try #require(worker.view(at: .origin).reports.last?.report)
    #expect(report.tasks.map(\.name) == ["shop_job.1"])
  }

  @Test("a report above 512 KiB is ignored, and the manager says so", arguments: [500, 513])
  func largeReport(kibibytes: Int) {
    var subject = follower()
    var report = Report(
      description: NodeDescription(name: "w", zone: "a", address: ""), process: 1, sequence: 1,
      appliedIndex: 0)
    report.tasks = [
      TaskReport(task: TaskID(1), name: String(repeating: "x", count: kibibytes << 10), phase: .healthy)
    ]
    send(WorkerMessage.report(report).encoded(), to: &subject)
    #expect(subject.reportedNodes.contains("w") == (kibibytes == 500))
    #expect(
      subject.events.contains { $0.description.contains("worker w is too large") } == (kibibytes == 513))
  }

  @Test("its read barriers take 64 of the 1,000 places, and again when those have expired")
  func barriers() {
    var subject = follower()
    for round: UInt64 in 0..<2 {
      let frames = (1...1_100).map { WorkerMessage.barrier(RequestID(high: round + 1, low: $0)).encoded() }
      subject.step(.received(from: Self.worker.node, disk: Subject.disk(9), frames: frames))
      let tokens = (1...1_000).map { round * 1_000 + $0 }
      for token in tokens { subject.step(.barrier(token: token)) }
      #expect(tokens.count { subject.answers[$0] == .overloaded } == 64)
      subject.pass(subject.manager.configuration.requestTimeout + .seconds(1))
    }
  }

  @Test("it can neither propose, nor vote, nor dismiss a manager")
  func noSay() {
    var subject = follower()
    let command = Proposal.of(.drain(node: "a"), token: 9).encoded()
    var disguised = WireWriter()
    disguised.field(4, RequestID(high: 1, low: 1))
    disguised.field(1, Intent.drain(node: "a"))
    let append = Message.Append(previous: .zero, entries: [], commit: 0, round: 1)
    let message = Message(from: Self.worker.node, to: NodeID(1), term: 99, body: .append(append))
    for frame in [
      PeerMessage.propose([command]).encoded(), PeerMessage.raft(message).encoded(), disguised.bytes,
    ] {
      send(frame, to: &subject)
    }
    subject.step(.dismissed(by: Self.worker.node))
    let view = subject.manager.view(at: subject.now)
    #expect(subject.proposed(to: 3).isEmpty)
    #expect(view.isCurrent && view.leadership.term == 1)
  }
}
