package import Raft
import WireFormat

/// The open log: applies writes in durable transactions. Used by one thread at a time.
///
/// After an error it must not be used again, since what is on disk is then unknown until the next opening.
package final class LogFile {
  let path: String
  private let database: Database
  private let acknowledged: AcknowledgedFile
  private let statements: LogStatements
  private var state: StateRecord
  private var snapshotIndex: Index
  private let checkpointFrames: Int
  /// Whether an earlier process may have given the next number to a transaction that it did not finish.
  private var isNextNumberUsed: Bool
  private let identity: StoreIdentity
  private var encryption: Encryption?

  /// The write-ahead log's length, in frames of one page each, at which it is checkpointed. SQLite's own
  /// default; a log that only grows is slower, since it cannot reuse its disk space.
  package static let usualCheckpointFrames = 1000

  init(
    path: String, database: Database, acknowledged: consuming AcknowledgedFile, state: StateRecord,
    snapshotIndex: Index, checkpointFrames: Int, isNew: Bool, identity: StoreIdentity, encryption: Encryption?
  ) throws(SQLiteFailure) {
    self.path = path
    self.database = database
    self.acknowledged = acknowledged
    self.state = state
    self.snapshotIndex = snapshotIndex
    self.checkpointFrames = checkpointFrames
    self.identity = identity
    self.encryption = encryption
    isNextNumberUsed = !isNew
    statements = try LogStatements(database)
  }

  /// Makes the writes durable, all or none, and records that they are. Returns the bytes of their entries'
  /// payloads.
  package func store(_ writes: [Write]) throws -> Int {
    if isNextNumberUsed { try skipTransactionNumber() }
    try statements.begin.run()
    var entryBytes = 0
    for write in writes { entryBytes += try apply(write) }
    state.number += 1
    try statements.put(state)
    try statements.commit.run()
    try acknowledged.record(state.number)
    return entryBytes
  }

  /// Rewrites a plain log as an encrypted one in one transaction, then removes the old plaintext from the files. It
  /// does nothing to a log that has been through both steps.
  package func encrypt(with key: any StoreKey) throws {
    if encryption == nil {
      if isNextNumberUsed { try skipTransactionNumber() }
      try statements.begin.run()
      let content = try LogReader(database: database, path: path, key: nil).content(of: identity)
      encryption = try Encryption.create(in: database, key: key, isScrubbed: false)
      try replaceSnapshot(content.snapshot)
      try removeEntries(from: state.base.index + 1)
      for entry in content.entries { _ = try append(entry) }
      state.number += 1
      try statements.put(state)
      try statements.commit.run()
      try acknowledged.record(state.number)
    }
    if encryption?.isScrubbed == false { try encryption?.scrub(database) }
  }

  /// Skips a transaction number. If it were reused, a write-ahead log that reappeared with the unfinished
  /// transaction would pass for the one with the acknowledged transaction. Skipping takes an empty
  /// transaction, because this one may stay unfinished too. It is not done on opening, which must succeed on
  /// a full disk.
  private func skipTransactionNumber() throws {
    isNextNumberUsed = false
    state.number += 1
    _ = try store([])
    try tidy()
  }

  /// Empties the write-ahead log into the main file if it has grown long. Returns whether it had.
  package func checkpointIfDue() throws -> Bool {
    guard database.framesInLog >= checkpointFrames else { return false }
    try database.checkpoint()
    return true
  }

  /// Checkpoints everything into the main file, truncates the write-ahead log, and syncs.
  package func tidy() throws {
    try database.checkpoint(truncating: true)
    try acknowledged.synchronize()
  }

  private func apply(_ write: Write) throws(SQLiteFailure) -> Int {
    if let snapshot = write.snapshot { try replaceSnapshot(snapshot) }
    if let index = write.removeFrom { try removeEntries(from: index) }
    if let index = write.compactThrough { try compact(through: index) }
    // A leader's snapshot that reaches beyond the log: no entry kept could join what follows it.
    if snapshotIndex > state.last.index { try compact(through: snapshotIndex) }
    var entryBytes = 0
    for entry in write.entries { entryBytes += try append(entry) }
    if let hardState = write.hardState { state.hardState = hardState }
    if let admission = write.admission { try replaceAdmission(admission) }
    state.commit = max(state.commit, write.commit)
    return entryBytes
  }

  private func replaceSnapshot(_ snapshot: Snapshot) throws(SQLiteFailure) {
    let record = SnapshotRecord(snapshot, cipher: encryption?.cipher)
    try statements.put(record)
    state.snapshot = record.checksum
    snapshotIndex = snapshot.position.index
  }

  private func replaceAdmission(_ admission: Admission) throws(SQLiteFailure) {
    let record = AdmissionRecord(disks: admission.encoded())
    try statements.put(record)
    state.admission = record.checksum
  }

  private func removeEntries(from index: Index) throws(SQLiteFailure) {
    precondition(index > state.base.index, "entry \(index) is compacted and can no longer conflict")
    guard index <= state.last.index else { return }
    state.last = try link(at: index - 1)
    try statements.removeEntries(from: index)
  }

  private func compact(through index: Index) throws(SQLiteFailure) {
    precondition(index <= snapshotIndex, "entry \(index) is not covered by the snapshot at \(snapshotIndex)")
    guard index > state.base.index else { return }
    if index <= state.last.index {
      state.base = try link(at: index)
    } else {
      state.base = ChainLink(startingAfter: index)
      state.last = state.base
    }
    try statements.removeEntries(through: index)
  }

  private func append(_ entry: Entry) throws(SQLiteFailure) -> Int {
    precondition(entry.index == state.last.index + 1, "entry \(entry.index) follows \(state.last.index)")
    let plain = entry.payload.encoded()
    let payload = encryption?.cipher.encrypt(plain) ?? plain
    state.last = state.last.next(term: entry.term, payload: payload)
    try statements.insert(state.last, term: entry.term, payload: payload)
    return plain.count
  }

  /// The checksum chain after the entry at `index`, which is stored or the compacted one.
  private func link(at index: Index) throws(SQLiteFailure) -> ChainLink {
    if index == state.base.index { return state.base }
    if index == state.last.index { return state.last }
    return ChainLink(index: index, checksum: try statements.checksum(at: index))
  }
}
