internal import Cluster
internal import Glibc

/// The layout and durable records of one database's directory on this node.
package struct DatabaseDirectory: Hashable, Sendable {
  package let path: String

  package init(dataDirectory: String, database: String) { path = dataDirectory + "/" + database }
  init(path: String) { self.path = path }

  /// The server's data, once an initialization or a copy is complete.
  package var data: String { path + "/data" }
  /// A copy in progress. It is renamed only when complete.
  package var cloning: String { path + "/cloning" }
  /// A former primary's data during `pg_rewind`.
  package var rewinding: String { path + "/rewinding" }
  var rewindSettings: String { path + "/rewind.conf" }
  /// A new database being made.
  var initializing: String { path + "/initializing" }
  /// A scratch server that validates parameters. The name is as long as `run`: its socket lies here.
  var trial: String { path + "/try" }
  package var run: String { path + "/run" }
  package var log: String { path + "/log" }
  var tls: String { path + "/tls" }
  private var epochFile: String { path + "/epoch" }
  private var barrierFile: String { path + "/barrier" }

  /// Creates the directory and its subdirectories. This process keeps ownership of the directory itself, so
  /// that the server's user cannot change the manager's records in it.
  func make(owner: Owner?) throws {
    for part in parts(owner: owner) { try Directory.make(part.path, mode: part.mode, owner: part.owner) }
  }

  func parts(owner: Owner?) -> [(path: String, mode: mode_t, owner: Owner?)] {
    [(path, 0o755, nil), (run, 0o755, owner), (log, 0o755, owner), (tls, 0o700, owner)]
  }

  // MARK: The fence

  /// The highest epoch a step was taken under; 0 before the first.
  func epoch() throws -> UInt64 {
    guard access(epochFile, F_OK) == 0 else { return 0 }
    let text = String(decoding: try DurableFile.read(epochFile), as: UTF8.self)
    guard let epoch = UInt64(text.filter { !$0.isNewline }) else {
      throw PostgresError.unreadableData(
        directory: epochFile,
        reason: "it should hold a number; write the database's epoch (tercet status) into it")
    }
    return epoch
  }

  /// Rejects an epoch below the highest one seen, and persists a new one before any step runs under it.
  func admit(epoch: UInt64, of database: String) throws {
    let seen = try self.epoch()
    guard DatabaseAction.mayTake(epoch: epoch, after: seen) else {
      throw PostgresError.staleEpoch(database: database, epoch: epoch, seen: seen, directory: path)
    }
    if epoch > seen { try DurableFile.write("\(epoch)\n", to: epochFile) }
  }

  // MARK: Requests

  var requestFile: String { path + "/request" }

  /// The last `DatabaseRequest` that was carried out; 0 if none.
  var completedRequest: UInt64 {
    DurableFile.text(requestFile).flatMap { UInt64($0.filter { !$0.isNewline }) } ?? 0
  }

  func record(completedRequest request: UInt64) throws {
    try DurableFile.write("\(request)\n", to: requestFile)
  }

  // MARK: The barrier

  /// Remembers that every commit of this server process waits for the standby.
  func record(barrier standby: String, of server: ServerProcess) throws {
    try DurableFile.write(Self.barrier(standby, server), to: barrierFile)
  }

  /// Deletes the proof before another standby name is set, so that the old name needs a new proof if it
  /// returns.
  func forgetBarrier() throws { try DurableFile.remove(barrierFile) }

  func hasPassedBarrier(_ standby: String, of server: ServerProcess) -> Bool {
    DurableFile.text(barrierFile) == Self.barrier(standby, server)
  }

  private static func barrier(_ standby: String, _ server: ServerProcess) -> String {
    "\(standby) \(server.pid) \(server.started)\n"
  }

  // MARK: The data directory

  /// Nothing was ever put there.
  var isEmpty: Bool { access(data + "/PG_VERSION", F_OK) != 0 && Directory.names(in: data).isEmpty }

  /// Whether a copy would replace data: in its place, or where an interrupted replacement has left it.
  var holdsAnyData: Bool { !isEmpty || kept.contains { access($0 + "/PG_VERSION", F_OK) == 0 } }

  var isMarkedAsStandby: Bool { Self.isMarkedAsStandby(data) }

  /// Marks a primary's data as a standby's. The file holds the timeline on which it was a primary; Postgres
  /// only checks that the file exists.
  func markAsStandby(primaryUntil timeline: UInt64, owner: Owner?) throws {
    try DurableFile.write("\(timeline)\n", to: data + "/standby.signal", mode: 0o600, owner: owner)
  }

  /// Whether the data may hold unreplicated WAL: it is a primary's, or a former primary's that has not
  /// reached a later timeline.
  func mayHoldTail(on timeline: UInt64?) -> Bool {
    guard let mark = DurableFile.text(data + "/standby.signal") else { return !isEmpty }
    guard let last = UInt64(mark.filter { !$0.isNewline }) else { return false }
    return timeline.map { $0 <= last } ?? true
  }

  /// Postgres removes `standby.signal` on promotion. This record shows afterwards that the server was a
  /// standby in this epoch.
  func record(promotionIn epoch: UInt64) throws {
    try DurableFile.write("\(epoch)\n", to: promotionFile)
  }

  /// The epoch in which the server was last promoted; nil when it never was.
  var promotingEpoch: UInt64? {
    DurableFile.text(promotionFile).flatMap { UInt64($0.filter { !$0.isNewline }) }
  }

  private var promotionFile: String { path + "/promotion" }

  static func isMarkedAsStandby(_ directory: String) -> Bool {
    access(directory + "/standby.signal", F_OK) == 0
  }

  /// The epoch under which `initialize` made this data; nil when it did not.
  var initializedEpoch: UInt64? {
    DurableFile.text(data + "/tercet.initialized").flatMap { UInt64($0.filter { !$0.isNewline }) }
  }

  /// The epoch in which the data was last copied or rewound; 0 if that is unknown.
  var copyEpoch: UInt64 {
    DurableFile.text(path + "/copy").flatMap { UInt64($0.filter { !$0.isNewline }) } ?? 0
  }

  func record(copyIn epoch: UInt64) throws { try DurableFile.write("\(epoch)\n", to: path + "/copy") }

  /// The value of data that a copy replaces.
  enum OldData {
    /// The primary has all of it.
    case redundant
    /// A former primary's, with changes that were never acknowledged. It is kept until the next of its kind.
    case tail
    /// It may hold acknowledged commits. Only an operator removes it.
    case commits
  }

  /// Moves a finished copy into place. A crash between the two renames leaves the old data in a `kept-` directory,
  /// and the copy is made again.
  func adopt(_ directory: String, replacing old: OldData, epoch: UInt64) throws {
    if Directory.exists(data) {
      let kept = newKept(epoch: epoch, holdsCommits: old == .commits)
      if old == .tail { try DurableFile.remove(data + "/standby.signal") }
      try Directory.move(data, to: kept)
      // A server that an operator starts to inspect the old data must not follow a primary.
      if old == .commits { try DurableFile.remove(kept + "/standby.signal") }
    }
    try Directory.move(directory, to: data)
    try removeKept(butNewest: 1)
  }

  func newKept(epoch: UInt64, holdsCommits: Bool = false) -> String {
    path + "/kept-\(epoch)-\(holdsCommits ? "commits-" : "")\(timestamp())"
  }

  /// Removes the kept directories of standbys, which hold nothing that their primary lacked, and all but the
  /// newest `count` of former primaries. Those with commits stay.
  func removeKept(butNewest count: Int) throws {
    let removable = Set(kept).subtracting(keptCommits)
    let standbys = removable.filter { Self.isMarkedAsStandby($0) }
    let primaries = removable.filter { !Self.isMarkedAsStandby($0) }.sorted(by: Self.isOlder)
    for directory in standbys + primaries.dropLast(count) { try Directory.remove(directory) }
  }

  var keptCommits: [String] { kept.filter { $0.dropFirst(path.count).contains("-commits-") } }

  var kept: [String] {
    Directory.names(in: path).filter { $0.hasPrefix("kept-") }.map { path + "/" + $0 }
  }

  /// The server begins a new log each day and at 16 MB; the ten newest stay.
  func removeOldLogs() throws {
    let logs = Directory.names(in: log).filter { $0.hasPrefix("postgres-") }
    for name in logs.dropLast(10) { try DurableFile.remove(log + "/" + name) }
  }

  /// Compares the timestamps at the end of the names.
  private static func isOlder(_ left: String, _ right: String) -> Bool {
    func time(_ path: String) -> Substring { path[path.lastIndex(of: "-")!...] }
    return time(left) < time(right)
  }
}

/// The present time for a directory's name, to the millisecond: `20260131T235959.123`.
func timestamp() -> String {
  var now = timespec()
  clock_gettime(CLOCK_REALTIME, &now)
  var parts = tm()
  gmtime_r(&now.tv_sec, &parts)
  func digits(_ number: Int, _ count: Int) -> String {
    let text = String(number)
    return String(repeating: "0", count: max(0, count - text.count)) + text
  }
  return digits(Int(parts.tm_year) + 1900, 4) + digits(Int(parts.tm_mon) + 1, 2)
    + digits(Int(parts.tm_mday), 2) + "T" + digits(Int(parts.tm_hour), 2) + digits(Int(parts.tm_min), 2)
    + digits(Int(parts.tm_sec), 2) + "." + digits(now.tv_nsec / 1_000_000, 3)
}
