import CSQLite
import Foundation
import StoreSimulation
import TestTraits
import Testing

@Suite("A disk in memory", .timeLimit(.minutes(3)), .timed(.blocking))
struct SimulatedDiskTests {
  private static let path = SimulatedDisk.directory + "/file"

  private func disk(seed: UInt64) throws -> (disk: SimulatedDisk, file: CInt) {
    let disk = SimulatedDisk(seed: seed)
    let file = try disk.open(Self.path, creating: true)
    try disk.syncDirectory()
    return (disk, file)
  }

  /// The content after a power cut.
  private func cut(_ disk: SimulatedDisk) -> [UInt8]? {
    disk.stop(.powerCut)
    disk.endProcess()
    return disk.image[Self.path]
  }

  @Test("what was synced stays; of what was not each sector is old or new, in any order")
  func sectors() throws {
    var seen: Set<[UInt8]> = []
    for seed in 1...400 as ClosedRange<UInt64> {
      let (disk, file) = try disk(seed: seed)
      try disk.write(file, [UInt8](repeating: 1, count: 1536), at: 0)
      try disk.sync(file)
      try disk.write(file, [UInt8](repeating: 2, count: 1100), at: 300)
      let bytes = try #require(cut(disk))
      #expect(bytes.count == 1536)
      #expect(bytes[..<300].allSatisfy { $0 == 1 } && bytes[1400...].allSatisfy { $0 == 1 })
      for sector in [300..<512, 512..<1024, 1024..<1400] { #expect(Set(bytes[sector]).count == 1) }
      seen.insert([bytes[300], bytes[512], bytes[1024]])
    }
    #expect(seen.count == 8)
  }

  @Test("a length, a new name and a removal that were not synced are there or not")
  func unsyncedNames() throws {
    var lengths: Set<Int> = []
    var made: Set<Bool> = []
    var removed: Set<Bool> = []
    for seed in 1...100 as ClosedRange<UInt64> {
      let (disk, file) = try disk(seed: seed)
      try disk.write(file, [7], at: 0)
      try disk.sync(file)
      try disk.truncate(file, to: 0)
      _ = try disk.open(SimulatedDisk.directory + "/new", creating: true)
      lengths.insert(try #require(cut(disk)).count)
      made.insert(disk.exists(SimulatedDisk.directory + "/new"))
      try disk.delete(Self.path)
      removed.insert(cut(disk) == nil)
    }
    #expect(lengths == [0, 1])
    #expect(made == [false, true])
    #expect(removed == [false, true])
  }

  @Test("what a failed sync has dropped is read, and no later sync brings it to the disk")
  func failedSync() throws {
    var survivals = 0
    for seed in 1...100 as ClosedRange<UInt64> {
      let (disk, file) = try disk(seed: seed)
      try disk.write(file, [7], at: 0)
      disk.fault = DiskFault(kind: .failedSync, callsLeft: 0, hasEffect: false, lasts: false)
      #expect(throws: DiskFailure.self) { try disk.sync(file) }
      #expect(Array(try disk.read(file, count: 1, at: 0)) == [7])
      try disk.sync(file)
      if cut(disk) == [7] { survivals += 1 }
    }
    #expect(survivals > 0 && survivals < 100)
  }

  @Test("SQLite makes the same files on it as on a real one, and knows the same of it")
  func sameAsReal() throws {
    let directory = NSTemporaryDirectory() + "store-simulation-tests-" + UUID().uuidString
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: false)
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let real = try traits(of: directory + "/raft.sqlite", vfs: nil)
    let disk = SimulatedDisk(seed: 1)
    let sqlite = SQLiteDisk(disk)
    let simulated = try withExtendedLifetime(sqlite) {
      try traits(of: SimulatedDisk.database, vfs: sqlite.name)
    }
    #expect(simulated == real)
    let bytes = try #require(FileManager.default.contents(atPath: directory + "/raft.sqlite"))
    #expect(disk.image[SimulatedDisk.database] == Array(bytes))
    #expect(bytes.count > 100_000)
    let names = try FileManager.default.contentsOfDirectory(atPath: directory).sorted()
    #expect(disk.image.keys.sorted() == names.map { SimulatedDisk.directory + "/" + $0 })
  }

  /// Writes in both of SQLite's ways. Returns what SQLite knows of the file: its characteristics and its sectors.
  private func traits(of path: String, vfs: String?) throws -> [CInt] {
    var handle: OpaquePointer?
    defer { sqlite3_close(handle) }
    let flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE
    try #require(sqlite3_open_v2(path, &handle, flags, vfs) == SQLITE_OK)
    let statements = [
      "PRAGMA locking_mode = EXCLUSIVE; CREATE TABLE t (a INTEGER PRIMARY KEY, b BLOB)",
      "INSERT INTO t VALUES (1, zeroblob(9000)); DELETE FROM t", "PRAGMA journal_mode = WAL",
      """
      WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3000)
      INSERT INTO t SELECT i, hex(i * 7919) || zeroblob(i % 50) FROM n
      """,
      "PRAGMA wal_checkpoint", "DELETE FROM t WHERE a % 3 = 0; UPDATE t SET b = b || b WHERE a % 7 = 0",
      "PRAGMA wal_checkpoint(TRUNCATE)",
    ]
    for sql in statements { try #require(sqlite3_exec(handle, sql, nil, nil, nil) == SQLITE_OK) }
    var file: UnsafeMutablePointer<sqlite3_file>?
    sqlite3_file_control(handle, nil, SQLITE_FCNTL_FILE_POINTER, &file)
    let calls = try #require(file).pointee.pMethods.pointee
    return [calls.xDeviceCharacteristics(file), calls.xSectorSize(file)]
  }
}
