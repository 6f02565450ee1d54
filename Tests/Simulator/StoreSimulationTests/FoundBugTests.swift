import LogStore
import Raft
import StoreSimulation
import TestTraits
import Testing

/// Minimal reproductions of bugs that the store simulation found.
@Suite("The log store", .timeLimit(.minutes(2)), .timed(.blocking))
struct FoundBugTests {
  @Test("writes ahead, or is not opened, whichever call fails while it is made")
  func failedCreation() throws {
    var opened = 0
    for calls in 0..<120 {
      let directory = SimulatedDirectory()
      directory.disk.fault = DiskFault(kind: .inputOutput, callsLeft: calls, hasEffect: false, lasts: false)
      let isAhead = try? directory.process { log in
        directory.disk.fault = nil
        _ = try log.store([Write(id: 1, entries: entries(1...3), hardState: HardState(term: 1))])
        return directory.disk.image[SimulatedDisk.writeAheadLog]?.isEmpty == false
      }
      #expect(isAhead != false, "after \(calls) calls")
      if isAhead != nil { opened += 1 }
    }
    #expect(opened > 0 && opened < 120)
  }

  @Test("keeps what it has read, though the sync before had failed, whenever the power goes then")
  func failedSync() throws {
    for seed in 1...150 as ClosedRange<UInt64> {
      let directory = SimulatedDirectory(seed: seed)
      try directory.write(
        Write(id: 1, entries: entries(1...3), hardState: HardState(term: 1)),
        Write(id: 2, entries: entries(4...9, size: 3000)))
      try directory.process { log in
        _ = try log.store([Write(id: 3, entries: entries(10...12))])
        directory.disk.fault = DiskFault(kind: .failedSync, callsLeft: 0, hasEffect: false, lasts: false)
        #expect(throws: (any Error).self) { try log.store([Write(id: 4, entries: entries(13...40))]) }
      }

      let read = try directory.restored()
      directory.disk.cutPower()
      #expect(try directory.restored() == read, "seed \(seed)")
    }
  }

  @Test("refuses a write-ahead log that brings back an unfinished vote in place of an acknowledged one")
  func unfinishedTransaction() throws {
    let directory = SimulatedDirectory()
    let before = try directory.process { log in
      _ = try log.store([Write(id: 1, hardState: HardState(term: 1))])
      let image = directory.disk.image
      _ = try log.store([Write(id: 2, hardState: HardState(term: 2, vote: NodeID(2)))])
      return image
    }
    let unfinished = directory.disk.image[SimulatedDisk.writeAheadLog]
    // As after a power failure during the sync.
    directory.disk.image = before
    try directory.write(Write(id: 3, hardState: HardState(term: 2, vote: NodeID(3))))

    directory.disk.image[SimulatedDisk.writeAheadLog] = unfinished
    let lost = LogStoreError.Damage.writesLost(acknowledged: 5, found: 3)
    #expect(directory.refusal() == .damaged(file: SimulatedDisk.database, lost))
  }

  @Test("that was closed needs no room to be opened")
  func openingOnFullDisk() throws {
    let directory = SimulatedDirectory()
    try directory.process { log in
      _ = try log.store([Write(id: 1, hardState: HardState(term: 1))])
      try log.tidy()
    }
    directory.disk.fault = DiskFault(kind: .full, callsLeft: 0, hasEffect: false, lasts: true)
    #expect(directory.refusal() == nil)
  }

  @Test("does not take an I/O error for damage, at whichever call it comes")
  func readError() throws {
    let directory = SimulatedDirectory()
    try directory.write(Write(id: 1, entries: entries(1...90, size: 2000), hardState: HardState(term: 1)))
    _ = try directory.restored()
    let image = directory.disk.image
    var failed = 0
    for calls in 0..<400 {
      directory.disk.image = image
      directory.disk.fault = DiskFault(kind: .inputOutput, callsLeft: calls, hasEffect: false, lasts: false)
      switch directory.refusal() {
      case nil: continue
      case .ioFailed, .unusable: failed += 1
      case let refusal?: Issue.record("call \(calls): \(refusal)")
      }
    }
    #expect(failed > 20)
  }

  @Test("takes a new file of acknowledgements that has no content yet for new, and only then")
  func blankNumber() throws {
    let directory = SimulatedDirectory()
    _ = try directory.restored()
    directory.disk.image[SimulatedDisk.acknowledged] = [UInt8](repeating: 0, count: 20)
    #expect(directory.refusal() == nil)
    try directory.write(Write(id: 1, hardState: HardState(term: 1)))
    directory.disk.image[SimulatedDisk.acknowledged] = [UInt8](repeating: 0, count: 20)
    #expect(directory.refusal() == .damaged(file: SimulatedDisk.acknowledged, .checksum))
  }

  @Test("leaves an empty file as it is, and the write-ahead log beside it")
  func emptyDatabase() throws {
    let directory = SimulatedDirectory()
    try directory.write(Write(id: 1, entries: entries(1...3), hardState: HardState(term: 1)))
    directory.disk.image[SimulatedDisk.database] = []
    let image = directory.disk.image
    #expect(directory.refusal() == .damaged(file: SimulatedDisk.database, .structure("it is empty")))
    #expect(directory.disk.image == image)
  }

  @Test(
    "refuses an admission or a snapshot that is older than the rest",
    arguments: [
      Write(id: 2, admission: Admission()),
      Write(
        id: 2,
        snapshot: Snapshot(position: Position(index: 3, term: 1), membership: founders, state: [1, 2, 3])),
    ])
  func olderRow(newer: Write) throws {
    let directory = SimulatedDirectory()
    try directory.write(
      Write(id: 1, entries: entries(1...9), hardState: HardState(term: 1), commit: 5))
    _ = try directory.restored()
    let older = directory.disk.image[SimulatedDisk.database]
    try directory.write(newer)
    try directory.write(Write(id: 3, entries: entries(10...10)))
    directory.disk.image[SimulatedDisk.database] = older
    #expect(
      directory.refusal()
        == .damaged(
          file: SimulatedDisk.database,
          .record(table: "state", reason: "it does not fit the snapshot and the admission beside it")))
  }

  @Test("sees that a transaction was damaged though the damage takes the header of the next one with it")
  func headerBetween() throws {
    let directory = SimulatedDirectory()
    _ = try directory.restored()
    let acknowledged = directory.disk.image[SimulatedDisk.acknowledged]
    try directory.process { log in
      for id in 1...3 as ClosedRange<UInt64> {
        _ = try log.store([Write(id: id, hardState: HardState(term: id))])
      }
    }
    // As after a power failure: it says nothing of them.
    directory.disk.image[SimulatedDisk.acknowledged] = acknowledged
    // Each of them is one frame of 4,120 bytes behind the header of 32.
    let sector = 4_096..<4_608
    directory.disk.image[SimulatedDisk.writeAheadLog]?.replaceSubrange(sector, with: sector.map { _ in 0 })
    #expect(
      directory.refusal() == .damaged(file: SimulatedDisk.writeAheadLog, .writeAheadLog(frame: 1)))
  }
}
