import Cluster
import NodeNetwork
import Testing

@Suite("A step's verdict")
struct StepHistoryTests {
  private func verdict(_ runs: (outcome: StepHistory.Outcome, rounds: Int)...) -> StepHistory.Verdict {
    var history = StepHistory()
    for (outcome, rounds) in runs {
      for _ in 0..<rounds { history.record(outcome) }
    }
    return history.verdict
  }

  @Test("a step is broken after seven failed rounds in a row, and works after one pass")
  func failures() {
    #expect(verdict() == .undecided)
    #expect(verdict((.passed, 1), (.failed(.dropped), 2)) == .works)
    #expect(verdict((.passed, 1), (.failed(.dropped), 6)) == .undecided)
    #expect(verdict((.failed(.dropped), 6), (.passed, 1), (.failed(.dropped), 6)) == .undecided)
    #expect(verdict((.failed(.dropped), 6), (.failed(.refused), 1)) == .broken(.refused))
    #expect(verdict((.failed(.dropped), 50), (.passed, 1)) == .works)
  }

  @Test("a slow program is no failure, even with a reload in between, but a hung one is")
  func overload() {
    #expect(verdict((.passed, 1), (.waiting, 29)) == .undecided)
    #expect(verdict((.waiting, 20), (.failed(.closed), 2)) == .undecided)
    #expect(verdict((.waiting, 10), (.failed(.closed), 3)) == .broken(.closed))
    #expect(verdict((.waiting, 30)) == .broken(.unanswered))
  }
}
