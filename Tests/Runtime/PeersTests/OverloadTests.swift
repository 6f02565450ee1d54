import Dispatch
import Eventually
import NIOCore
import NIOPosix
import Peers
import Raft
import TestTraits
import Testing

@Suite("overloaded peers", .timed(.servers))
struct OverloadTests {
  @Test("a peer that needs longer than the first limit for every greeting is reached")
  func slowGreeting() async throws {
    let hello = Hello(node: NodeID(2), incarnation: .random(), cluster: "portal", software: "1")
    let slow = try await Impostor.listen(
      as: TestManager.credentials(2), answering: hello, after: .milliseconds(300))
    var timings = TestManager.patient
    timings.greeting = .milliseconds(50)
    let member = Peers.Member(node: NodeID(2), name: "zone-2", host: "127.0.0.1", port: slow.port)
    let one = try await TestManager.start(1, members: [member], timings: timings)
    try await TestManager.stopping([one]) {
      try await eventually("it is connected") { one.peers.status().first?.connection != nil }
      #expect(!one.recorder.lines(reason: "too-slow").isEmpty)
    }
    try await slow.close()
  }

  @Test("after a stall, the callers that have left are dropped unread, and crowd out nobody")
  func abandonedConnections() async throws {
    let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    var limits = Peers.Limits()
    limits.unknownConnections = 4
    let one = try await TestManager.start(1, limits: limits, group: group)
    try await TestManager.stopping([one]) {
      let waiting = try await stalling(group) {
        let waiting = try await UnknownPeer.connect(to: one, as: TestManager.credentials(2))
        for _ in 0..<100 {
          let caller = try await UnknownPeer.connect(to: one)
          caller.send(Array("bytes that TLS would refuse".utf8))
          try await caller.close()
        }
        return waiting
      }
      waiting.hello(as: 2)
      waiting.send(Frame(kind: .payload, payload: [1]))
      try await eventually("the frame arrives") { one.recorder.frames(from: NodeID(2)) == [[1]] }
      #expect(one.recorder.lines.isEmpty)
    }
    try await group.shutdownGracefully()
  }

  /// Blocks the group's only thread while `body` runs.
  private func stalling<Value>(_ group: MultiThreadedEventLoopGroup, _ body: () async throws -> Value)
    async throws -> Value
  {
    let end = DispatchSemaphore(value: 0)
    defer { end.signal() }
    await withCheckedContinuation { stalled in
      group.next().execute {
        stalled.resume()
        end.wait()
      }
    }
    return try await body()
  }
}
