import APITransport
import TestTraits
import Testing

@Suite("The beats by which a reader detects silence", .timed(.clients))
struct BeatsTests {
  @Test("the time that a reader takes for an element does not count as silence")
  func slowReader() async throws {
    let interval = Duration.milliseconds(20)
    let (stream, source) = AsyncThrowingStream<Int, any Error>.makeStream()
    defer { source.finish() }
    source.yield(1)
    var resumed: ContinuousClock.Instant?
    var beats = 0
    for try await part in stream.withBeats(every: interval) {
      if case .element = part {
        try await Task.sleep(for: interval * 30)
        resumed = .now
      } else if resumed != nil {
        beats += 1
        if beats == 10 { break }
      }
    }
    #expect(beats == 10)
    // One beat may have been under way during the pause.
    #expect(try #require(resumed).duration(to: .now) >= interval * 9)
  }
}
