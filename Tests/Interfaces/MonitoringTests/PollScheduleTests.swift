import Monitoring
import Testing

@Suite("The schedule of polls")
struct PollScheduleTests {
  /// A letter for each tick of 500 ms: it polls, evaluates, does both, or neither.
  private func ticks(isUrgent: Bool, leadsFrom first: Int = .max) -> String {
    var schedule = PollSchedule()
    let start = ContinuousClock.now
    return (0..<12).map { number in
      let tick = schedule.tick(
        isLeader: number >= first, isUrgent: isUrgent, at: start + .milliseconds(500 * number))
      return tick.polls ? (tick.evaluates ? "b" : "p") : (tick.evaluates ? "e" : "-")
    }.joined()
  }

  @Test("a manager without a receiver evaluates only after a poll")
  func rest() {
    #expect(ticks(isUrgent: true) == "bebebebebebe")
    #expect(ticks(isUrgent: false) == "pe--------pe")
  }

  @Test("a new leader asks its peers before it evaluates")
  func election() {
    #expect(ticks(isUrgent: true, leadsFrom: 3) == "bebpebebebeb")
    #expect(ticks(isUrgent: false, leadsFrom: 3) == "pe-pe-------")
  }
}
