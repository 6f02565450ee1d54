import LogStore
import Raft
import StoreSimulation

let identity = StoreIdentity(cluster: "c-7f3a", node: NodeID(1))
let founders = Membership(voters: [NodeID(1), NodeID(2), NodeID(3)])

/// A store on a disk in memory.
struct SimulatedDirectory {
  let disk: SimulatedDisk
  private let sqlite: SQLiteDisk
  private let host: SimulatedHost

  init(seed: UInt64 = 1) {
    disk = SimulatedDisk(seed: seed)
    sqlite = SQLiteDisk(disk)
    host = SimulatedHost(disk: disk, sqliteName: sqlite.name)
  }

  func open(checkpointFrames: Int = LogFile.usualCheckpointFrames) throws(LogStoreError) -> OpenedLog {
    do {
      return try LogFile.open(
        directory: SimulatedDisk.directory, identity: identity, founding: founders, on: host,
        checkpointFrames: checkpointFrames)
    } catch {
      throw LogStoreError(error, file: SimulatedDisk.database)
    }
  }

  /// The life of a process, which ends without closing the store.
  func process<Result>(
    checkpointFrames: Int = LogFile.usualCheckpointFrames, _ body: (LogFile) throws -> Result
  ) throws -> Result {
    defer { disk.endProcess() }
    return try lived(checkpointFrames, body)
  }

  /// A function of its own, so that the store is gone before the process is.
  @inline(never)
  private func lived<Result>(_ checkpointFrames: Int, _ body: (LogFile) throws -> Result) throws -> Result {
    try body(try open(checkpointFrames: checkpointFrames).log)
  }

  /// The contents found by opening the store.
  func restored() throws(LogStoreError) -> Restored {
    let restored = try open().restored
    disk.endProcess()
    return restored
  }

  /// Opens the store, writes, and ends without closing it.
  func write(_ writes: Write...) throws {
    try process { log in
      for write in writes { _ = try log.store([write]) }
    }
  }

  func refusal() -> LogStoreError? {
    defer { disk.endProcess() }
    do {
      _ = try open()
      return nil
    } catch {
      return error
    }
  }
}

func entries(_ range: ClosedRange<Index>, size: Int = 100) -> [Entry] {
  range.map {
    let command = [UInt8](repeating: UInt8(truncatingIfNeeded: $0), count: size)
    return Entry(position: Position(index: $0, term: 1), payload: .command(command))
  }
}
