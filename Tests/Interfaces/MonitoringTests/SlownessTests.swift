import Cluster
import Foundation
import Monitoring
import Testing

@Suite("slowness")
struct SlownessTests {
  private var rules = SlownessRules()
  private var packets: (sent: UInt64, lost: UInt64) = (0, 0)

  /// The codes after some equal rounds, in each of which 15 packets are sent. Times are in milliseconds.
  private mutating func pass(_ rounds: Int, delay: Int = 1, sync: Int = 1, lost: UInt64 = 0) -> [ProblemCode]
  {
    for _ in 0..<rounds {
      packets = (packets.sent + 15, packets.lost + lost)
      var round = SlownessRules.Round(delay: .milliseconds(delay))
      round.syncs = ["/data": .milliseconds(sync)]
      round.packets = ["b": packets]
      rules.add(round)
    }
    return rules.problems.map(\.code)
  }

  @Test(
    "lasting slowness is named, outlasts a few good rounds, and ends",
    arguments: [ProblemCode.nodeStarved, .diskSlow, .packetLoss])
  mutating func lasting(code: ProblemCode) {
    // A starved process measures slow syncs too.
    let delay = code == .nodeStarved ? 700 : 1
    let sync = code == .packetLoss ? 1 : 600
    let lost: UInt64 = code == .packetLoss ? 3 : 0
    #expect(pass(30) == [])
    #expect(pass(8, delay: delay, sync: sync, lost: lost) == [code])
    for _ in 0..<10 {
      #expect(pass(6) == [code])
      #expect(pass(2, delay: delay, sync: sync, lost: lost) == [code])
    }
    #expect(pass(16) == [])
  }

  @Test("a busy machine, repeated pauses and short cuts are not slowness")
  mutating func ordinaryDay() {
    for _ in 0..<20 {
      #expect(pass(1, delay: 4_000, sync: 4_000, lost: 10) == [])
      #expect(pass(1, sync: 4_000) == [])
      #expect(pass(3, delay: 150, sync: 150) == [])
    }
  }

  @Test("counts that begin again are no loss, and a removed peer's problem ends at once")
  mutating func changingPeers() {
    #expect(pass(4, lost: 3) == [])
    packets = (0, 0)
    #expect(pass(4) == [])
    #expect(pass(8, lost: 3) == [.packetLoss])
    rules.add(.init(delay: .zero))
    #expect(rules.problems.isEmpty)
  }

  @Test("the disk's probe times a sync and leaves no file", .timeLimit(.minutes(5)))
  func syncProbe() async throws {
    let directory = FileManager.default.temporaryDirectory.appending(path: "sync-\(UUID())")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: false)
    defer { try? FileManager.default.removeItem(at: directory) }
    let (times, continuation) = AsyncStream.makeStream(of: Duration.self)
    let probe = SyncProbe(directory: directory.path) { continuation.yield($0) }
    #expect(probe.poll() == .zero)
    let time = await times.first { $0 > .zero }
    #expect(probe.poll() == time)
    #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path).isEmpty)
  }
}
