import Dispatch
import Support
import TestTraits
import Testing

@Suite("Polling", .timed(.servers))
struct PollingTests {
  private struct Failure: Error, Equatable { let attempt: Int }

  @Test("the first attempt comes at once, and a value ends the wait")
  func succeeds() async throws {
    #expect(try await waitUntil(every: .seconds(3_600), within: .zero) { true })
    var attempts = 0
    let value = try await waitFor(every: .milliseconds(1), within: .seconds(60)) { () -> Int? in
      attempts += 1
      return attempts == 3 ? attempts : nil
    }
    #expect(value == 3 && attempts == 3)
  }

  @Test(
    "a short interval grows with the wait, up to a quarter of a second",
    arguments: [(5, 0, 5), (5, 40, 5), (5, 1_000, 100), (5, 60_000, 250), (2_000, 60_000, 2_000)])
  func pauses(interval: Int, waited: Int, pause: Int) {
    #expect(
      pollingPause(atLeast: .milliseconds(interval), afterWaiting: .milliseconds(waited))
        == .milliseconds(pause))
  }

  @Test(
    "a tick is never late, at most half a period early, and soon shared",
    arguments: [50, 250, 500, 1_500, 10_000])
  func ticks(periodMilliseconds: Int) {
    let period = Duration.milliseconds(periodMilliseconds)
    let work = Duration.milliseconds(3)
    for start in stride(from: 0, to: 1_000, by: 7) {
      var times = [Duration.milliseconds(start)]
      for _ in 1...4 { times.append(Ticks.next(after: times[times.count - 1] + work, period: period)) }
      for (earlier, later) in zip(times, times.dropFirst()) {
        #expect(later - earlier - work <= period && later - earlier - work >= period / 2)
      }
      #expect(times[4] - times[3] == period)
      #expect(Int(times[4] / .microseconds(1)).isMultiple(of: 1_000 * min(periodMilliseconds, 500)))
    }
  }

  @Test("a tick wakes all who wait for it, and a cancellation only its own task")
  func sharedTicks() async {
    let began = ContinuousClock.now
    let waiting = (0..<20).map { _ in Task { await nextTick(of: .milliseconds(100)) } }
    for round in 0..<200 {
      let task = Task { await nextTick(of: round < 100 ? .milliseconds(100) : .seconds(3_600)) }
      for _ in 0..<round % 10 { await Task.yield() }
      task.cancel()
      #expect(await !task.value || round < 100)
    }
    for task in waiting { #expect(await task.value) }
    #expect(.now - began >= .milliseconds(50))
  }

  @Test("rings end one wait, whether they come before it or during it")
  func bell() {
    let bell = Bell()
    bell.ring()
    bell.ring()
    #expect(bell.wait(atMost: .seconds(60)))
    let began = ContinuousClock.now
    #expect(!bell.wait(atMost: .milliseconds(20)))
    #expect(.now - began >= .milliseconds(20))
    DispatchQueue(label: "ringer").asyncAfter(deadline: .now() + .milliseconds(10)) { bell.ring() }
    #expect(bell.wait(atMost: .seconds(60)))
  }

  @Test("a wait ends without a result when its limit has passed")
  func timesOut() async throws {
    var began = ContinuousClock.now
    #expect(try await !waitUntil(every: .milliseconds(1), within: .milliseconds(20)) { false })
    #expect(.now - began >= .milliseconds(20))
    began = .now
    #expect(!blockUntil(every: .milliseconds(1), within: .milliseconds(20)) { false })
    #expect(.now - began >= .milliseconds(20))
  }

  @Test("cancellation ends a wait and a pause, but not a blocking wait")
  func cancellation() async {
    let task = Task {
      #expect(await !pause(for: .seconds(3_600)))
      var attempts = 0
      let isMet = blockUntil(every: .milliseconds(1), within: .seconds(60)) {
        attempts += 1
        return attempts == 3
      }
      #expect(isMet)
      return try await waitUntil(every: .seconds(3_600), within: .seconds(3_600)) { false }
    }
    task.cancel()
    await #expect(throws: CancellationError.self) { try await task.value }
  }

  @Test("a retry throws the first lasting error, or the last one at its limit", arguments: [(60, 3), (0, 1)])
  func retries(seconds: Int, expected: Int) async {
    await #expect(throws: Failure(attempt: expected)) {
      var attempts = 0
      try await retry(every: .milliseconds(1), within: .seconds(seconds)) {
        attempts += 1
        throw Failure(attempt: attempts)
      } while: {
        $0 as? Failure != Failure(attempt: 3)
      }
    }
  }

  @Test("attempts run on the caller's actor, also if they do not mention it")
  func isolation() async throws {
    actor Caller {
      func wait(_ check: @Sendable () -> Void) async throws -> Bool {
        var attempts = 0
        return try await waitUntil(every: .milliseconds(1), within: .seconds(60)) {
          check()
          attempts += 1
          return attempts == 3
        }
      }
    }
    let caller = Caller()
    #expect(try await caller.wait { caller.preconditionIsolated() })
  }
}
