import Support
import TestTraits
import Testing

@Suite("A pause that can be cut short", .timed(.servers))
struct PauseTests {
  @Test("it ends when it is told to, also when it was told before it began, and then only once")
  func end() async {
    let pause = Pause()
    let clock = ContinuousClock()
    pause.end()
    #expect(await clock.measure { await pause.sleep(for: .seconds(60)) } < .seconds(30))
    #expect(await clock.measure { await pause.sleep(for: .milliseconds(50)) } >= .milliseconds(50))
  }

  @Test("it ends whether it is told to before it begins, while it begins, or while it lasts")
  func race() async throws {
    let pause = Pause()
    for round in 0..<1_000 {
      let sleeping = Task { await pause.sleep(for: .seconds(60)) }
      for _ in 0..<round % 10 { await Task.yield() }
      pause.end()
      try #require(await ContinuousClock().measure { await sleeping.value } < .seconds(30))
    }
  }

  @Test("it ends with the task that sleeps")
  func cancellation() async {
    let pause = Pause()
    let sleeping = Task { await pause.sleep(for: .seconds(60)) }
    sleeping.cancel()
    #expect(await ContinuousClock().measure { await sleeping.value } < .seconds(30))
  }
}
