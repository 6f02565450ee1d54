import Glibc
package import Raft
import WireFormat

/// The result of opening a log.
package struct OpenedLog {
  package let log: LogFile
  package let restored: Restored
  package let incarnation: Incarnation
  /// Whether this opening created the file.
  let isNew: Bool
}

extension LogFile {
  /// Locks the directory, creates the log there or checks the one it finds, and reads it.
  package static func open(
    directory: String, identity: StoreIdentity, founding: Membership, key: (any StoreKey)? = nil,
    on host: any StoreHost = SystemHost(),
    checkpointFrames: Int = LogFile.usualCheckpointFrames
  ) throws -> OpenedLog {
    let files = LogDirectory(directory, on: host)
    let acknowledged = try takeDirectory(files)
    let required = try lastAcknowledged(acknowledged, files)
    let writeAheadLog = try checkedWriteAheadLog(files)
    try keepPrivate(files)
    try rewriteAndSync(writeAheadLog, files)
    let database = try connect(files)
    // One transaction around it all: a file that is refused stays as it was.
    try database.execute("BEGIN IMMEDIATE")
    let isNew = try prepareTables(database, files, required, identity, founding, key)
    let content = try LogReader(database: database, path: files.database, key: key).content(of: identity)
    try check(content.state.number, reaches: required, files)
    try database.execute("COMMIT")
    try settle(database, acknowledged, content.state, files)
    let log = try LogFile(
      path: files.database, database: database, acknowledged: acknowledged, state: content.state,
      snapshotIndex: content.snapshot.position.index, checkpointFrames: checkpointFrames, isNew: isNew,
      identity: identity, encryption: content.encryption)
    return OpenedLog(
      log: log, restored: content.restored, incarnation: content.owner.incarnation, isNew: isNew)
  }

  private static func takeDirectory(_ files: LogDirectory) throws -> AcknowledgedFile {
    guard files.exists(files.directory) else {
      throw LogStoreError.directoryMissing(directory: files.directory)
    }
    if files.exists(files.database), !files.exists(files.acknowledged) {
      throw LogStoreError.damaged(file: files.acknowledged, .missing)
    }
    let acknowledged = try AcknowledgedFile(path: files.acknowledged, on: files.host)
    guard try isLocked(acknowledged) else { throw LogStoreError.inUse(path: files.directory) }
    // The file has to be there before the log is, or the check above would refuse a good log.
    try acknowledged.synchronize()
    try files.open(files.directory, .read).synchronize()
    return acknowledged
  }

  /// Tries to lock for up to a second: a child that the previous process had just forked holds the lock until
  /// it calls exec (`flock(2)`, `fork(2)`).
  private static func isLocked(_ acknowledged: borrowing AcknowledgedFile) throws -> Bool {
    for _ in 0..<100 {
      if try acknowledged.lock() { return true }
      usleep(10_000)
    }
    return false
  }

  /// The number of the transaction that the log must reach; nil if none was ever acknowledged.
  private static func lastAcknowledged(
    _ acknowledged: borrowing AcknowledgedFile, _ files: LogDirectory
  ) throws -> UInt64? {
    switch try acknowledged.read() {
    case .nothing: return nil
    case .damaged: throw LogStoreError.damaged(file: files.acknowledged, .checksum)
    case .number(let number):
      guard files.exists(files.database) else { throw LogStoreError.damaged(file: files.database, .missing) }
      // SQLite would take an empty file for a new one, and remove the write-ahead log beside it.
      guard try files.open(files.database, .read).size() > 0 else {
        throw LogStoreError.damaged(file: files.database, .structure("it is empty"))
      }
      return number
    }
  }

  private static func checkedWriteAheadLog(_ files: LogDirectory) throws -> [UInt8] {
    guard files.exists(files.writeAheadLog) else { return [] }
    let bytes = try files.open(files.writeAheadLog, .read).contents()
    if let frame = WriteAheadLog.firstDamagedFrame(in: bytes) {
      throw LogStoreError.damaged(file: files.writeAheadLog, .writeAheadLog(frame: frame))
    }
    return bytes
  }

  /// The previous process may have ended because a sync failed. The page cache then holds pages that are
  /// marked clean but are not on disk, and only rewriting them saves them
  /// (<https://lwn.net/Articles/752063>). This must precede the checkpoint: a shorter write-ahead log that
  /// reappeared after it would overwrite newer pages with older ones.
  private static func rewriteAndSync(_ writeAheadLog: [UInt8], _ files: LogDirectory) throws {
    guard !writeAheadLog.isEmpty else { return }
    let file = try files.open(files.writeAheadLog, .readWrite)
    try file.write(writeAheadLog)
    try file.synchronize()
  }

  /// SQLite makes its files readable by all users, and so did earlier versions of Tercet. Its other files
  /// inherit the main file's permissions.
  private static func keepPrivate(_ files: LogDirectory) throws {
    try files.open(files.database, .readWrite).makePrivate()
    if files.exists(files.writeAheadLog) {
      try files.open(files.writeAheadLog, .readWrite).makePrivate()
    }
  }

  private static func connect(_ files: LogDirectory) throws -> Database {
    let path = files.database
    let database = try Database(path: path, on: files.host)
    // Exclusive mode keeps SQLite's lock until the end and needs no shared memory for the log's index.
    try database.execute("PRAGMA locking_mode = EXCLUSIVE")
    try database.execute("PRAGMA cell_size_check = ON; PRAGMA trusted_schema = OFF")
    let isEmpty = try database.number("PRAGMA page_count") == 0
    if isEmpty { try database.execute("PRAGMA application_id = \(Schema.applicationID)") }
    guard try database.number("PRAGMA application_id") == Schema.applicationID else {
      throw LogStoreError.notALog(file: path)
    }
    if try database.text("PRAGMA journal_mode") != "wal" {
      guard try database.text("PRAGMA journal_mode = WAL") == "wal" else {
        throw LogStoreError.unusable(file: path, reason: "SQLite cannot keep a write-ahead log here")
      }
      // The change went through a rollback journal, and one that came back beside a write-ahead log would undo it.
      try files.open(files.directory, .read).synchronize()
    }
    // FULL syncs the write-ahead log at each commit; NORMAL would only before a checkpoint.
    try database.execute("PRAGMA synchronous = FULL")
    // Appends touch only the end of the log, and the system's own cache serves the compactions: 2 MiB are enough,
    // and more would stay resident for nothing. The write-ahead log grows with a large snapshot, and is cut to
    // 64 MiB afterwards.
    try database.execute("PRAGMA cache_size = -2048; PRAGMA journal_size_limit = \(64 << 20)")
    // Debian's SQLite zeroes freed pages, which would write each entry and snapshot a second time on
    // deletion. With FAST, compacted data stays in the file, which only its owner can read, until its pages
    // are reused.
    try database.execute("PRAGMA secure_delete = FAST")
    return database
  }

  /// Creates the tables or brings them to this program's version. Returns whether they are new.
  private static func prepareTables(
    _ database: Database, _ files: LogDirectory, _ required: UInt64?, _ identity: StoreIdentity,
    _ founding: Membership, _ key: (any StoreKey)?
  ) throws -> Bool {
    let version = try database.number("PRAGMA user_version")
    guard version <= Schema.encryptedVersion else {
      throw LogStoreError.newerFormat(
        file: files.database, found: version, supported: Schema.encryptedVersion)
    }
    guard version > 0 || (version == 0 && required == nil) else {
      throw LogStoreError.damaged(file: files.database, .structure("it has no tables"))
    }
    guard version < Schema.version else { return false }
    try Schema.migrate(database, from: version)
    if version == 0 { try insertFirstRows(database, identity, founding, key, files.host) }
    if version == 1 { try admitOlderLog(database) }
    return version == 0
  }

  /// A log from before admissions existed belongs to the cluster if it has ever seen a term.
  private static func admitOlderLog(_ database: Database) throws {
    guard try database.number("SELECT term FROM state") > 0 else { return }
    try LogStatements(database).put(AdmissionRecord(disks: Admission().encoded()))
  }

  private static func insertFirstRows(
    _ database: Database, _ identity: StoreIdentity, _ founding: Membership, _ key: (any StoreKey)?,
    _ host: any StoreHost
  ) throws {
    let owner = IdentityRecord(
      identity: identity,
      incarnation: Incarnation(high: host.randomBits(), low: host.randomBits()),
      createdSeconds: host.secondsSince1970())
    let insert = try database.prepare("INSERT INTO identity VALUES (1, ?1, ?2, ?3, ?4, ?5)")
    insert.bind(1, identity.cluster)
    insert.bind(2, identity.node.rawValue)
    try insert.bind(3, owner.incarnation.bytes)
    insert.bind(4, owner.createdSeconds)
    insert.bind(5, owner.checksum)
    try insert.run()
    let start = ChainLink(startingAfter: 0)
    let statements = try LogStatements(database)
    let encryption = try key.map { try Encryption.create(in: database, key: $0, isScrubbed: true) }
    let snapshot = SnapshotRecord(Restored.fresh(founding).snapshot, cipher: encryption?.cipher)
    try statements.put(snapshot)
    try statements.put(
      StateRecord(
        number: 1, hardState: HardState(), commit: 0, base: start, last: start, snapshot: snapshot.checksum))
  }

  private static func check(_ number: UInt64, reaches required: UInt64?, _ files: LogDirectory) throws {
    if let required, number < required {
      throw LogStoreError.damaged(file: files.database, .writesLost(acknowledged: required, found: number))
    }
    // The creation, number 1, is recorded before any write is taken.
    if required == nil, number > 1 { throw LogStoreError.damaged(file: files.acknowledged, .checksum) }
  }

  /// Makes the restored state durable before it is used. The write-ahead log is checkpointed again, whatever
  /// the outcome of the last checkpoint was.
  private static func settle(
    _ database: Database, _ acknowledged: borrowing AcknowledgedFile, _ state: StateRecord,
    _ files: LogDirectory
  ) throws {
    try database.checkpoint(truncating: true)
    try acknowledged.record(state.number)
    try acknowledged.synchronize()
    try files.open(files.directory, .read).synchronize()
  }
}

/// The files of a store.
struct LogDirectory {
  let directory: String
  let host: any StoreHost

  init(_ directory: String, on host: any StoreHost = SystemHost()) {
    self.directory = directory
    self.host = host
  }

  var database: String { directory + "/raft.sqlite" }
  var writeAheadLog: String { directory + "/raft.sqlite-wal" }
  var acknowledged: String { directory + "/raft.acknowledged" }

  func exists(_ path: String) -> Bool { host.exists(path) }

  func open(_ path: String, _ mode: File.Mode) throws(SystemFailure) -> File {
    try File(path: path, mode: mode, on: host)
  }
}
