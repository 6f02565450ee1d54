import Peers
import Raft
import Testing

@Suite("queues, waiting and log lines keep their bounds")
struct QueueTests {
  private func queue(frames: Int, bytes: Int) -> FrameQueue {
    FrameQueue(bounds: FrameQueue.Bounds(frames: frames, bytes: bytes))
  }

  @Test("a full queue lets the oldest frames go, and counts them")
  func oldestFirst() {
    var queue = queue(frames: 3, bytes: 100)
    for number in 1...5 { queue.append([UInt8(number)]) }
    #expect(queue.dropped == 2)
    #expect(queue.take(upToBytes: 100) == [[3], [4], [5]])
    #expect((queue.count, queue.bytes) == (0, 0))
  }

  @Test("bytes are bounded as frames are")
  func bytes() {
    var queue = queue(frames: 100, bytes: 10)
    queue.append(Array(repeating: 1, count: 6))
    queue.append(Array(repeating: 2, count: 4))
    #expect((queue.count, queue.bytes, queue.dropped) == (2, 10, 0))
    queue.append([3])
    #expect((queue.count, queue.bytes, queue.dropped) == (2, 5, 1))
  }

  @Test("a queue never exceeds its bounds, and what was put in is taken, dropped or waiting")
  func conservation() {
    var random = SplitMix64(seed: 3)
    var queue = queue(frames: 7, bytes: 50)
    var added = 0
    var taken = 0
    for _ in 0..<20_000 {
      switch Int.random(in: 0..<10, using: &random) {
      case 0: taken += queue.take(upToBytes: Int.random(in: 0...60, using: &random)).count
      case 1:
        queue.setBounds(
          FrameQueue.Bounds(
            frames: Int.random(in: 1...9, using: &random), bytes: Int.random(in: 20...60, using: &random)))
      default:
        queue.append(Array(repeating: 0, count: Int.random(in: 0...20, using: &random)))
        added += 1
      }
      #expect(queue.count <= queue.bounds.frames && queue.bytes <= queue.bounds.bytes)
      #expect(added == taken + Int(queue.dropped) + queue.count)
    }
  }

  @Test("taking gives whole frames up to the limit, and at least one")
  func taking() {
    var queue = queue(frames: 10, bytes: 100)
    for number in 1...4 { queue.append(Array(repeating: UInt8(number), count: 10)) }
    #expect(queue.take(upToBytes: 25).count == 2)
    #expect(queue.take(upToBytes: 1).count == 1)
    #expect(queue.bytes == 10)
  }

  @Test("waits double up to the longest, in their upper half")
  func backoff() {
    var random = SplitMix64(seed: 1)
    for (place, whole) in [50, 100, 200, 400, 500, 500].enumerated() {
      let wait = Peers.Timings().redialDelay(afterFailures: place + 1, using: &random)
      #expect(wait >= .milliseconds(whole / 2) && wait <= .milliseconds(whole))
    }
  }

  @Test("an incarnation has 16 bytes and reads as 32 digits")
  func incarnation() throws {
    let incarnation = try #require(Incarnation(bytes: 0x00...0x0f))
    #expect(incarnation.bytes == Array(0x00...0x0f))
    #expect(incarnation.description == "000102030405060708090a0b0c0d0e0f")
    #expect(Incarnation(bytes: 0x00...0x0e) == nil)
  }
}
