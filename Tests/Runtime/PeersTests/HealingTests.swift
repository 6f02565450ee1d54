import Eventually
import Peers
import TestTraits
import Testing
import Timing

@Suite("cut and lossy links", .timed(.servers))
struct HealingTests {
  /// Cuts the link until TCP has backed off for over a second, and returns a frame that waits in the queue.
  private func stall(_ one: TestManager, _ two: TestManager) async throws -> [UInt8] {
    two.dropPackets(percent: 100)
    try await eventually("frames are held back", every: .milliseconds(50)) {
      one.peers.send(to: two.node, frame: [0])
      return try one.status(of: two).queuedFrames > 30
    }
    one.peers.send(to: two.node, frame: [1])
    return [1]
  }

  @Test("after a cut a new connection delivers the waiting frames, ahead of TCP's next retransmission")
  func stalledConnection() async throws {
    var timings = TestManager.patient
    timings.silence = .seconds(300)
    try await TestManager.together(1, 2, timings: timings) { managers in
      let one = managers[0]
      let two = managers[1]
      try await TestManager.connect(managers)
      // A retransmission may win by chance.
      try await eventually("the connection is replaced") {
        let before = two.recorder.frames(from: one.node).count
        let frame = try await stall(one, two)
        two.dropPackets(percent: 0)
        try await eventually("the frame arrives") {
          two.recorder.frames(from: one.node)[before...].contains(frame)
        }
        return one.recorder.events.contains(.disconnected(two.node))
      }
    }
  }

  @Test(
    "the end of a cut that closed the connection is found without the ordinary attempts, and is not packet loss"
  )
  func closedConnection() async throws {
    var timings = TestManager.patient
    timings.shortestRedial = .seconds(3_600)
    timings.longestRedial = .seconds(3_600)
    timings.connect = .seconds(60)
    try await TestManager.together(1, 2, timings: timings) { managers in
      let one = managers[0]
      let two = managers[1]
      try await TestManager.connect(managers)
      let frame = try await stall(one, two)
      try await eventually("the kernel gives up") { try !one.isConnected(to: two) }
      two.dropPackets(percent: 0)
      try await eventually("the frame arrives") { two.recorder.frames(from: one.node).contains(frame) }
      #expect(try one.status(of: two).packets.lost == 0)
    }
  }

  @Test("the SYN that a cut has swallowed is not packet loss")
  func connectionBegunDuringCut() async throws {
    var timings = TestManager.patient
    timings.connect = .seconds(60)
    timings.silence = .seconds(300)
    let two = try await TestManager.start(2)
    two.dropPackets(percent: 100)
    let one = try await TestManager.start(1, members: [two.member], timings: timings)
    try await TestManager.stopping([one, two]) {
      try await eventually("a SYN is unanswered") { try two.hasUnansweredCaller }
      two.dropPackets(percent: 0)
      try await one.proveLink(to: two)
      try await eventually("the frame is counted") { try one.status(of: two).packets.sent > 0 }
      #expect(try one.status(of: two).packets.lost == 0)
    }
  }

  @Test("a lossy link counts its losses, and delivers frames in order and at most once")
  func lossyLink() async throws {
    try await TestManager.together(1, 2) { managers in
      let one = managers[0]
      let two = managers[1]
      try await TestManager.connect(managers)
      two.dropPackets(percent: 20)
      var number = 0
      try await eventually("losses are counted") {
        number += 1
        one.peers.send(to: two.node, frame: Array("\(number)".utf8))
        return try one.status(of: two).packets.lost >= 20 && two.recorder.frames(from: one.node).count >= 100
      }
      let numbers = two.recorder.frames(from: one.node).compactMap {
        Int(String(decoding: $0, as: UTF8.self))
      }
      #expect(numbers == Set(numbers).sorted())
      let packets = try one.status(of: two).packets
      #expect((5...50).contains(packets.lost * 100 / packets.sent))
    }
  }
}
