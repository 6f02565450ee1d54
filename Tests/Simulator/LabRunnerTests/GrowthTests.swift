import Foundation
import Testing

@testable import LabRunner

@Suite("A lab's end against its first ten minutes")
struct GrowthTests {
  private static func footprint(_ resource: Growth.Resource, _ value: Int) -> Footprint {
    let chosen = Growth.Item(resource: resource, zone: .b)
    return Footprint(uniqueKeysWithValues: Growth.items.map { ($0, $0 == chosen ? value : 0) })
  }

  private static func problem(_ resource: Growth.Resource, from first: Int, to last: Int) -> String? {
    var growth = Growth()
    growth.record(at: 600) { footprint(resource, first) }
    return growth.findings(at: footprint(resource, last)).first?.text
  }

  @Test("more than a tenth fails")
  func margin() {
    #expect(Self.problem(.openFiles, from: 40, to: 44) == nil)
    #expect(Self.problem(.openFiles, from: 40, to: 45) == "the manager's open files in b grew from 40 to 45")
    #expect(Self.problem(.oldWorkers, from: 0, to: 1) != nil)
    #expect(
      Self.problem(.memory, from: 50 << 20, to: 56 << 20)
        == "the manager's memory in b grew from 50 MiB to 56 MiB")
    #expect(Self.problem(.managerDirectory, from: 400, to: 440) == nil)
    #expect(
      Self.problem(.managerDirectory, from: 400, to: 441)
        == "the manager's directory in b grew from 400 bytes to 441 bytes")
  }

  @Test("a database's directory may change its role, but not keep a second configuration file")
  func databaseMargin() {
    #expect(Self.problem(.databaseDirectory, from: 4_700, to: 5_200) == nil)
    #expect(Self.problem(.databaseDirectory, from: 4_700, to: 4_700 + 1_600) != nil)
  }

  @Test("the baseline is the largest value of the first ten minutes, and no later one")
  func baseline() {
    var growth = Growth()
    for (seconds, files) in [(200.0, 50), (400, 30), (620, 40)] {
      growth.record(at: seconds) { Self.footprint(.openFiles, files) }
      #expect(!growth.isComparable)
    }
    growth.record(at: 700) { Self.footprint(.openFiles, 90) }
    #expect(growth.isComparable)
    #expect(growth.findings(at: Self.footprint(.openFiles, 55)).isEmpty)
    #expect(growth.findings(at: Self.footprint(.openFiles, 56)).map(\.check) == [.noGrowth])
  }

  @Test("a value that is missing at either end fails")
  func unread() {
    var growth = Growth()
    #expect(growth.findings(at: Self.footprint(.memory, 1)).count == 13)
    growth.record(at: 600) { Self.footprint(.memory, 1) }
    #expect(growth.findings(at: [:]).first?.text == "the manager's memory in a cannot be read")
  }

  @Test("history and WAL do not count, but leftovers do")
  func directories() throws {
    let root = FileManager.default.temporaryDirectory.appending(path: "growth-\(UUID())")
    defer { try? FileManager.default.removeItem(at: root) }
    let sizes = [
      "tercet/raft.sqlite-wal": 1, "tercet/tasks-c/x": 2, "tercet/images.json": 4,
      "postgres/shop/log/x": 1, "postgres/shop/data/pg_wal/x": 2, "postgres/shop/data/base/5/x": 4,
      "postgres/shop/kept-3-2/base/5/x": 8, "postgres/shop/kept-2-1/base/5/x": 16,
      "postgres/shop/copy/base/5/x": 32, "postgres/shop/data/pg_replslot/x/state": 64,
      "postgres/shop/data/pg_subtrans/0000": 128, "postgres/shop/data/backup_manifest": 256,
    ]
    for (path, size) in sizes {
      let file = root.appending(path: path)
      try FileManager.default.createDirectory(
        at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
      try Data(count: size).write(to: file)
    }
    #expect(Lab.managerBytes(in: root.path + "/tercet") == 4)
    #expect(Lab.databaseBytes(in: root.path + "/postgres") == 16 + 32 + 64)
  }
}
