import CMalloc
import Support
import TestTraits
import Testing

/// Each runs in a process of its own, whose heap no other test uses.
@Suite("Memory that repeated operations keep", .timed(.servers))
struct RetainedMemoryTests {
  @Test("an empty file is read without a leak, and differs from one that cannot be read")
  func emptyFile() async {
    #expect(bytes(ofFile: "/dev/null") == [])
    #expect(bytes(ofFile: "/") == nil)
    await #expect(processExitsWith: .success) {
      let before = mallinfo2().uordblks
      for _ in 1...2_000 { _ = contents(of: "/dev/null") }
      precondition(mallinfo2().uordblks < before + 1 << 20)
    }
  }

  @Test("operations that end long before their deadline release their timers", .long)
  func deadlines() async {
    await #expect(processExitsWith: .success) {
      let before = mallinfo2().uordblks
      for _ in 1...2_000 {
        try await withDeadline(.seconds(3_600)) { try await Task.sleep(for: .microseconds(200)) }
      }
      let isReleased = try await waitUntil(every: .milliseconds(100), within: .seconds(60)) {
        mallinfo2().uordblks < before + 1 << 19
      }
      precondition(isReleased)
    }
  }
}
