import Cluster
import Manager
import ManagerSubject
import Raft
import Testing

@Suite("A manager from a snapshot")
struct RevertTests {
  @Test("watermarks, which older programs cannot read, begin only at the minimum feature level")
  func waitsForLevel() {
    var subject = Subject(clusterLevel: .first)
    subject.commit(.raise(FeatureLevel(rawValue: 8)))
    subject.pass(.seconds(2))
    #expect(subject.admission?.recognizesReverts != true && !subject.hasSentStanding)
    subject.commit(.raise(.minimum))
    subject.pass(.seconds(1))
    #expect(subject.admission?.recognizesReverts == true && subject.hasSentStanding)
  }

  @Test("a manager whose snapshot holds an older program is told to upgrade")
  func olderProgram() {
    var subject = Subject()
    subject.receive(.understands(FeatureLevel(rawValue: 8)), from: 2)
    let status = subject.manager.view(at: subject.now).managers[1]
    #expect(status.isReverted && status.diagnostic?.hasSuffix("upgrade it") == true)
  }

  @Test("a report that goes back is answered with the latest one's number")
  func olderReport() {
    var subject = Subject()
    for sequence: UInt64 in [50, 3] {
      let report = Report(
        description: Subject.described("b"), process: 9, sequence: sequence, appliedIndex: 0)
      subject.receive(.report(report), from: 2)
    }
    let told = subject.sent.compactMap {
      if case .identity(let identity) = $0.message { identity.lastReport } else { nil }
    }
    #expect(told == [.init(process: 9, sequence: 50)])
  }

  @Test("a process that resumed from its memory takes a new number, so that its reports are not ignored")
  func resumedProcess() throws {
    var subject = Subject()
    let own = try #require(subject.report)
    var identity = Identity(isAdmitted: true, known: Subject.disk(1), wantsAnswer: false)
    identity.lastReport = .init(process: own.process, sequence: own.sequence)
    subject.receive(.identity(identity), from: 2)
    #expect(subject.report?.process == own.process)
    identity.lastReport?.sequence += 100
    subject.receive(.identity(identity), from: 2)
    #expect(subject.report?.process != own.process)
  }
}

extension Subject {
  fileprivate var hasSentStanding: Bool {
    sent.contains { if case .raft(let message) = $0.message { message.standing != nil } else { false } }
  }
}
