import Cluster
import Support
import Synchronization
import Testing

@testable import DockerEngine

@Suite("Batches of a log's lines")
struct LineBatcherTests {
  private struct Broken: Error {}

  private final class Counter: Sendable {
    let value = Mutex(0)
  }

  private static func line(_ number: Int) -> LogLine {
    LogLine(
      task: TaskID(1), service: ServiceName(stack: "shop", service: "web"), slot: 1, stream: .output,
      nanoseconds: Int64(number), text: String(repeating: "x", count: 1_024))
  }

  @Test("all lines arrive in order before a failure, and the reader stays close", arguments: [true, false])
  func backlog(isFollowed: Bool) async throws {
    let added = Counter()
    var times: [Int64] = []
    let failure = try await LineBatcher.run(isFollowed: isFollowed) { batcher in
      for number in 0..<1_000 {
        try await batcher.add(Self.line(number))
        added.value.withLock { $0 += 1 }
      }
      throw Broken()
    } deliver: { lines in
      times += lines.map(\.nanoseconds)
      let lead = added.value.withLock { $0 } - times.count
      #expect(lines.count <= 128 && lead <= 128)
    }
    #expect(failure is Broken)
    #expect(times == Array(0..<1_000))
  }

  @Test("a followed line does not wait for the next, and a failed delivery ends the reader")
  func followed() async {
    let endedReaders = Counter()
    await #expect(throws: Broken.self) {
      _ = try await LineBatcher.run(isFollowed: true) { batcher in
        defer { endedReaders.value.withLock { $0 += 1 } }
        try await batcher.add(Self.line(0))
        await pause(for: .seconds(60))
      } deliver: { _ in
        if endedReaders.value.withLock({ $0 }) == 0 { throw Broken() }
      }
    }
    let ended = endedReaders.value.withLock { $0 }
    #expect(ended == 1)
  }
}
