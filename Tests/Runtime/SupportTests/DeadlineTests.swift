import Support
import TestTraits
import Testing

@Suite("Deadlines", .timed(.servers))
struct DeadlineTests {
  private struct Late: Error {}

  @Test("an operation that is in time returns its value")
  func inTime() async throws {
    let value = try await withDeadline(.seconds(600)) { 7 }
    #expect(value == 7)
  }

  @Test("a late operation is cancelled, and the caller's error is thrown", .timeLimit(.minutes(1)))
  func late() async {
    await #expect(throws: Late.self) {
      try await withDeadline(.milliseconds(5), throwing: Late()) { try await Task.sleep(for: .seconds(600)) }
    }
  }
}
