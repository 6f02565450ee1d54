import Testing
import Timing

@Suite("Retry policy")
struct RetryPolicyTests {
  @Test(
    "the delay grows from the first to the limit",
    arguments: [
      (100, 1_000, 2, [0, 100, 200, 400, 800, 1_000, 1_000]),
      (1, 16, 2, [0, 1, 2, 4, 8, 16, 16]),
      (2, 5, 2, [0, 2, 4, 5, 5]),
      (30, 14_400, 4, [0, 30, 120, 480, 1_920, 7_680, 14_400, 14_400]),
      (5, 3, 2, [0, 3, 3]),
      (5, 0, 2, [0, 0, 0]),
      (0, 10, 2, [0, 0, 0]),
    ])
  func delays(first: Int, limit: Int, factor: Int, expected: [Int]) {
    let ticks = RetryPolicy(first: first, limit: limit, factor: factor)
    let core = RetryPolicy<Duration>(first: .seconds(first), limit: .seconds(limit), factor: factor)
    let standard = RetryPolicy<Swift.Duration>(first: .seconds(first), limit: .seconds(limit), factor: factor)
    for (failures, delay) in expected.enumerated() {
      #expect(ticks.delay(afterFailures: failures) == delay)
      #expect(core.delay(afterFailures: failures) == .seconds(delay))
      #expect(standard.delay(afterFailures: failures) == .seconds(delay))
      if failures > 1 { #expect(ticks.delay(following: expected[failures - 1]) == delay) }
    }
  }

  @Test("no count of failures and no limit overflows", arguments: [64, 65, 1_000, Int.max])
  func extremes(failures: Int) {
    #expect(RetryPolicy(first: 1, limit: Int.max).delay(afterFailures: failures) == .max)
    #expect(RetryPolicy(first: 0, limit: Int.max).delay(afterFailures: failures) == 0)
    #expect(RetryPolicy(first: 1, limit: 10).delay(afterFailures: -failures) == 0)
    let longest = Duration(nanoseconds: .max)
    #expect(RetryPolicy(first: .seconds(3), limit: longest).delay(afterFailures: failures) == longest)
  }
}
