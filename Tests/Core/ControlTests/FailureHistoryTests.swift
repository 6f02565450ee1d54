import Cluster
import Testing
import Timing

@testable import Control

@Suite("The failures of a slot, as its restart policy counts them")
struct FailureHistoryTests {
  /// Times are in seconds. The policy allows three attempts within a minute.
  private func history(
    attempt: Int, life: Int = 1, leading: Int = 3_600, failing: Int = 0, limit: Int = 3, window: Int = 60,
    isOwn: Bool = false
  ) -> FailureHistory {
    FailureHistory(
      attempt: attempt, life: .seconds(life), leading: .seconds(leading), isOwn: isOwn,
      failing: .seconds(failing), restart: RestartPolicy(maximumAttempts: limit, window: .seconds(window)))
  }

  private func isAtLimit(_ history: FailureHistory) -> Bool { history.isAtLimit { history.failing >= $0 } }

  @Test("quick failures use up the attempts, unless there is no limit")
  func limit() {
    #expect(!isAtLimit(history(attempt: 2)))
    #expect(isAtLimit(history(attempt: 3)))
    #expect(!isAtLimit(history(attempt: 1_000, limit: 0)))
    #expect(history(attempt: 2).nextAttempt == 3)
  }

  @Test("failures too far apart to fill the window never reach the limit")
  func rare() {
    #expect(isAtLimit(history(attempt: 3, life: 19)))
    #expect(!isAtLimit(history(attempt: 3, life: 20)))
    #expect(history(attempt: 3, life: 20).nextAttempt == 3)
  }

  @Test("a task that outlives the window starts a new series, and without a window every failure counts")
  func window() {
    #expect(history(attempt: 2, life: 59).nextAttempt == 3)
    #expect(history(attempt: 2, life: 60).nextAttempt == 0)
    #expect(history(attempt: 2, life: 1_000, window: 0).nextAttempt == 3)
    #expect(isAtLimit(history(attempt: 3, life: 1_000, window: 0)))
  }

  @Test("a new leader tries an abandoned slot once at once, and once more after the window")
  func newLeader() {
    #expect(!isAtLimit(history(attempt: 3, leading: 1)))
    #expect(isAtLimit(history(attempt: 4, leading: 60, failing: 59)))
    #expect(!isAtLimit(history(attempt: 4, leading: 61, failing: 60)))
    #expect(isAtLimit(history(attempt: 5, leading: 122, failing: 60)))
  }

  @Test("a task fails again only if it was restarted, and this leader saw it fail within the window")
  func failsAgain() {
    let monitor = Duration.seconds(5)
    #expect(history(attempt: 1, life: 59).failsAgain(monitor: monitor))
    #expect(!history(attempt: 0).failsAgain(monitor: monitor))
    #expect(!history(attempt: 1, life: 60).failsAgain(monitor: monitor))
    #expect(!history(attempt: 1, leading: 59).failsAgain(monitor: monitor))
    #expect(history(attempt: 1, leading: 5, isOwn: true).failsAgain(monitor: monitor))
    #expect(history(attempt: 1, life: 4, window: 0).failsAgain(monitor: monitor))
    #expect(!history(attempt: 1, life: 5, window: 0).failsAgain(monitor: monitor))
  }
}
