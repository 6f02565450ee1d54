import Cluster
import Manager
import ManagerSubject
import Raft
import Testing

@Suite("A manager that has fallen behind")
struct BacklogTests {
  @Test("inputs that waited together cause one report, which has the last of them")
  func oneReport() {
    var subject = Subject()
    subject.follow(3)
    subject.forgetSent()
    for number in 1...100 {
      let problem = Problem(.managerChangeWaiting, FailureText("problem \(number)"))
      subject.step(.observed(.host([problem])), isLast: number == 100)
    }
    let reports = subject.sent.compactMap { peer, message -> Report? in
      if peer == NodeID(3), case .report(let report) = message { report } else { nil }
    }
    #expect(reports.count == 1)
    #expect(reports.last?.problems.map(\.message.summary) == ["problem 100"])
  }
}
