import Cluster
import Manager
import ManagerSubject
import Raft
import Testing
import WireFormat

@Suite("Programs of two versions side by side")
struct LevelTests {
  private func raise(to level: FeatureLevel) -> [UInt8] {
    Proposal(request: nil, origin: "controller/b", wallClockMilliseconds: 0, intent: .raise(level)).encoded()
  }

  @Test("the leader waits for a manager that was not heard or is older, and says for whom")
  func waits() {
    // The log has a learner beside the one that leads.
    var subject = Subject(
      restored: .fresh(Membership(voters: [NodeID(1)], learners: [NodeID(2)]), admission: Admission()),
      clusterLevel: .minimum)
    func problems() -> [String] {
      subject.manager.view(at: subject.now).reports.flatMap(\.report.problems).map(\.message.encoded).filter {
        $0.contains("level")
      }
    }
    subject.pass(.seconds(2))
    #expect(subject.manager.isLeader)
    #expect(subject.manager.state.featureLevel == .minimum)
    #expect(
      problems().first?.hasSuffix(
        "understand \(FeatureLevel.current.rawValue): not heard: b: start, replace or remove it") == true)
    subject.submit(.raise(.current), token: 2)
    guard case .applied(let applied) = subject.answers[2] else {
      Issue.record("an intent above the level is answered at once")
      return
    }
    #expect(
      applied.outcome.refusalText?.contains("`tercet status` shows which managers it waits for") == true)
    let report = Report(description: Subject.described("b"), process: 1, sequence: 1, appliedIndex: 0)
    subject.receive(.report(report), .understands(.minimum), from: 2)
    subject.pass(.seconds(1))
    #expect(subject.manager.state.featureLevel == .minimum)
    #expect(problems().first?.hasSuffix("an older version runs on b: upgrade it") == true, "\(problems())")
    subject.receive(.understands(.current), .report(report), from: 2)
    subject.pass(.milliseconds(200))
    #expect(subject.manager.state.featureLevel == .current)
    subject.pass(.seconds(1))
    #expect(problems().isEmpty)
    // Nothing raises it a second time.
    let raised = subject.manager.state.history.intents.filter { $0.summary.contains("feature level") }
    #expect(raised.count == 1)
  }

  @Test("a raise beyond a program stops it, with the advice to upgrade it")
  func stops() {
    var subject = Subject(understanding: .minimum, clusterLevel: .minimum)
    subject.follow(2, commands: [raise(to: .current)])
    #expect(subject.halts.count == 1)
    #expect(
      subject.halts.first?.contains("the cluster is at feature level \(FeatureLevel.current.rawValue)")
        == true)
    #expect(subject.halts.first?.hasSuffix("upgrade this manager") == true)
    var newer = Subject(clusterLevel: .minimum)
    newer.follow(2, commands: [raise(to: .current)])
    #expect(newer.halts.isEmpty)
    #expect(newer.manager.state.featureLevel == .current)
  }

  @Test("so does a state beyond it")
  func stopsAtState() {
    var state = State(cluster: "c1")
    let raising = Proposal(
      request: nil, origin: "controller/b", wallClockMilliseconds: 0, intent: .raise(.current))
    _ = state.apply(raising, at: 1)
    var restored = Restored.fresh(Membership(voters: [1, 2, 3].map { NodeID($0) }), admission: Admission())
    restored.snapshot = Snapshot(
      position: Position(index: 1, term: 1), membership: restored.snapshot.membership, state: state.encoded())
    restored.hardState = HardState(term: 1)
    let older = Subject(restored: restored, understanding: .minimum, clusterLevel: .first)
    #expect(older.halts.first?.hasPrefix("the snapshot at 1 cannot be used: ") == true)
    #expect(Subject(restored: restored).halts.isEmpty)
  }

  @Test("a report's problems keep their codes, also those of a later version")
  func problemCodes() throws {
    var report = Report(description: Subject.described("b"), process: 5, sequence: 2, appliedIndex: 300)
    report.problems = [Problem(.other, "x"), Problem(.unrecognized("later"), "y", subject: "s", node: "a")]
    #expect(try Report(decoding: report.encoded()) == report)
  }

  @Test("a report with fields of a later version is read, with what this one knows")
  func laterReport() throws {
    var report = Report(description: Subject.described("b"), process: 5, sequence: 2, appliedIndex: 300)
    report.problems = [Problem(.other, "x")]
    var writer = WireWriter()
    writer.record(4) { writer in
      report.encode(into: &writer)
      writer.field(900, 7 as UInt64)
      writer.record(901) { $0.field(1, "later") }
    }
    #expect(try PeerMessage(decoding: writer.bytes) == .report(report))
  }
}
