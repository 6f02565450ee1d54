import Cluster
import Eventually
import Logging
import Synchronization
import TestTraits
import Testing

@testable import VolumeStore

@Suite("The marks of volumes", .long, .serialized, .timed(.servers))
struct MarkTests {
  private func proof(of source: String = "shop_data", key: UInt64 = 1, _ epochs: ClosedRange<UInt64>)
    -> VolumeProof
  {
    VolumeProof(source: source, key: key, isHome: true, oldest: epochs.lowerBound, epoch: epochs.upperBound)
  }

  @Test("adoption changes no file, a mark never falls, and a directory that was created again is refused")
  func adoption() async throws {
    try await Node.with { node in
      let marks = VolumeMarks(host: node.host)
      try node.shell("echo a > a")
      let before = try node.listing()
      #expect(try await marks.look(at: proof(0...5)).mark == .epoch(5))
      #expect(try await marks.look(at: proof(0...3)).mark == .epoch(5))
      #expect(try await marks.look(at: proof(key: 2, 5...5)).mark == .unmarked)
      #expect(try node.listing() == before)
      try await marks.verify([proof(5...5)])
      try node.shell("cd ..; rm -r _data; mkdir _data")
      await #expect(throws: VolumeError.self) { try await marks.verify([proof(5...5)]) }
    }
  }

  @Test("a volume that hangs is asked once, and holds up neither the others nor the end")
  func hung() async throws {
    try await Node.with { node in
      defer { for call in node.host.hung.withLock({ $0 }) { call.resume() } }
      let driver = VolumeDriver(
        directory: node.root + "/other", host: node.host, logger: Logger(label: "marks"))
      let seen = Mutex((marks: [VolumeMark](), hasEnded: false))
      let running = Task {
        await driver.run {
          if case .volumeMarks(let new) = $0 { seen.withLock { $0.marks = new.map(\.mark) } }
        }
        seen.withLock { $0.hasEnded = true }
      }
      defer { running.cancel() }
      for epoch: UInt64 in [5, 6] {
        var plan = VolumePlan()
        plan.watched = [proof(of: "hung", 0...epoch), proof(key: epoch, 0...epoch)]
        await driver.apply(plan)
        try await eventually("the other volume is marked") { seen.withLock { $0.marks } == [.epoch(epoch)] }
      }
      running.cancel()
      try await eventually("the driver ends") { seen.withLock { $0.hasEnded } }
      #expect(node.host.hung.withLock { $0.count } == 1)
    }
  }

  @Test("a missing volume is not created, a link is followed, and a file has no mark")
  func kinds() async throws {
    try await Node.with { node in
      let marks = VolumeMarks(host: node.host)
      try node.shell("touch file; mkdir real; ln -s real link")
      #expect(try await marks.look(at: proof(of: "other", 0...5)).mark == .absent)
      #expect(try await marks.look(at: proof(of: node.data + "/file", 5...5)).mark == .unmarkable)
      try await marks.verify([proof(of: node.data + "/link", 0...5), proof(of: node.data + "/real", 5...5)])
    }
  }
}
