import Cluster
import Timing

/// The commits that mounts have made. A server has the files whose commits are in its WAL, so a failover, a restore, a
/// copy and an upgrade treat them like rows.
struct FileLedger: Sendable {
  enum Change: Equatable, Sendable {
    /// A fill renames its copy of a local volume's content to the volume's directory, and sets a former one aside.
    case publish(content: Int, origin: String?)
    /// A fill has found the directory, and syncs it.
    case keep
    case file
    case drop
  }

  struct Commit: Sendable {
    /// The store's `FileStore.name`.
    let store: String
    let change: Change
    let mark: WriteAheadLog.Mark
    var isAcknowledged = false
  }

  /// The clients' rows have other numbers.
  private static let firstRow: UInt64 = 1 << 62

  private var commits: [Commit] = []
  /// The places of the commits that publish or drop.
  private var directoryChanges: [Int] = []

  var nextRow: UInt64 { Self.firstRow + UInt64(commits.count) }

  /// The row's commit, or nil for a client's row.
  subscript(row: UInt64) -> Commit? {
    (Self.firstRow..<nextRow).contains(row) ? commits[Int(row - Self.firstRow)] : nil
  }

  mutating func add(_ commit: Commit) {
    if commit.change != .file, commit.change != .keep { directoryChanges.append(commits.count) }
    commits.append(commit)
  }

  mutating func acknowledge(_ row: UInt64) { commits[Int(row - Self.firstRow)].isAcknowledged = true }

  /// The commit that has published the volume's directory in this WAL; nil if the store has none.
  func directory(of store: String, in wal: WriteAheadLog) -> Commit? {
    let place = directoryChanges.last { commits[$0].store == store && wal.begins(with: commits[$0].mark) }
    return place.flatMap { commits[$0].change == .drop ? nil : commits[$0] }
  }

  func lastAcknowledged(of store: String, in wal: WriteAheadLog) -> Commit? {
    commits.last { $0.isAcknowledged && $0.store == store && wal.begins(with: $0.mark) }
  }

  /// Whether containers have written acknowledged files into the present directory.
  func hasFiles(of store: String, in wal: WriteAheadLog) -> Bool {
    guard let directory = directory(of: store, in: wal) else { return false }
    return commits.contains {
      $0.change == .file && $0.isAcknowledged && $0.store == store && $0.mark.count > directory.mark.count
        && wal.begins(with: $0.mark)
    }
  }
}

/// The truth about shared volumes, besides the mounts, which are on their machines.
struct SharingModel: Sendable {
  /// Whether the scenario has shared volumes. Otherwise no driver reports mounts.
  var isActive = false
  var files = FileLedger()
  /// The entry by which each volume was in force. The key is the volume's source, as in the maps below.
  var inForceAt = SmallMap<String, UInt64>()
  /// The local content that the last successful fill has copied; nil if it has kept what was in the store.
  var copied = SmallMap<String, Int>()
  /// The volumes as the log last had them.
  var known = SmallMap<String, SharedVolume>()
  /// A recovery has lost the entries that put these volumes in force.
  var forgotten: Set<String> = []
  /// The wall clock when a fill first published the store's files.
  var publishedMilliseconds: Int64?

  /// The database that a volume's stack has.
  static func database(of source: String) -> String {
    source.hasPrefix(ExampleStack.staging) ? ExampleStack.staging : ExampleStack.database
  }
}
