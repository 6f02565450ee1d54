import TestTraits
import Testing

@testable import tercet

@Suite("Detecting a stalled goal", .timed(.clients))
struct StallDetectorTests {
  private let stall = StallDetector()
  private let patience = StallDetector.tickInterval * 3

  @Test("a halt is reported with its newest reason, and progress starts the count again")
  func counts() async {
    await stall.note(.halted("no node"))
    for _ in 0..<2 { #expect(await stall.tick(patience: patience) == nil) }
    await stall.note(.moving)
    #expect(await stall.tick(patience: patience) == nil)
    await stall.note(.halted("no node"))
    for _ in 0..<2 { #expect(await stall.tick(patience: patience) == nil) }
    await stall.note(.halted("no memory"))
    #expect(await stall.tick(patience: patience) == "no memory")
  }

  @Test("time during which the command does not run is not counted")
  func suspended() async throws {
    await stall.note(.halted("no node"))
    try await Task.sleep(for: patience)
    #expect(await stall.tick(patience: patience) == nil)
  }
}
