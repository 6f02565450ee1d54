import Cluster

/// Names data that has one unbroken history. A restore and an upgrade each begin another.
struct DataLine: Hashable, Sendable {
  let identifier: UInt64?
  let history: UInt64
}

extension DatabaseModel {
  var line: DataLine { DataLine(identifier: identifier, history: history) }
}

/// A pgBackRest stanza with at least one backup.
struct Stanza: Sendable {
  let database: String
  private(set) var history: BackupHistory
  /// The states that a restore can reach, oldest first.
  private var archive: [(milliseconds: Int64, data: DatabaseModel)]
  /// The archive has every commit up to this time: the primary has stored a segment or an idle record.
  private var completeUntilMilliseconds: Int64 = 0
  /// By the names of restore points.
  private var points: [String: DatabaseModel] = [:]

  init(_ name: String, of database: String, cluster: String?, data: DatabaseModel) {
    self.database = database
    history = BackupHistory(stanza: name, cluster: cluster, backups: [])
    archive = [(0, data)]
  }

  var latest: DatabaseModel { archive[archive.count - 1].data }

  mutating func addBackup(_ label: String, at milliseconds: Int64) {
    history.backups.append(.init(label: label, isFull: true, ended: milliseconds / 1_000))
    history.lastWritten = milliseconds / 1_000
  }

  /// Whether it has WAL of this timeline or a later one that the server did not write.
  func conflicts(with server: DatabaseModel) -> Bool {
    let latest = latest
    return server.timeline <= latest.timeline && !server.wal.begins(with: latest.wal.mark(at: latest.flushed))
  }

  mutating func archive(_ server: DatabaseModel, at milliseconds: Int64, point: String? = nil) {
    completeUntilMilliseconds = milliseconds
    if let point { points[point] = server }
    if (server.timeline, server.flushed) != (latest.timeline, latest.flushed) {
      archive.append((milliseconds, server))
    }
  }

  /// Nil if the WAL does not reach the request's point or time.
  func data(for request: BackupRequest) -> DatabaseModel? {
    if let record = request.point?.record { return points[record.name] }
    // A volume's time may lie beyond the end of the WAL.
    guard request.point != nil || request.targetMilliseconds ?? 0 <= completeUntilMilliseconds else {
      return nil
    }
    return archive.last { $0.milliseconds <= request.targetMilliseconds ?? .max }?.data
  }
}

/// The databases' repository, and the nodes' backup drivers.
struct BackupModel: Sendable {
  /// By name.
  var stanzas = SmallMap<String, Stanza>()
  /// The volumes' repository is down with it.
  var isDown = false
  /// The backups and drills of the example's database make no progress.
  var hangs = false
  /// By machine.
  var drivers = SmallMap<Int, BackupDriver>()
  /// Restored data by machine and token, with the point at which it ends.
  var restored: [Int: [String: (data: DatabaseModel, point: RestorePoint?)]] = [:]
  /// The data that has been told to archive into each stanza.
  var lines: [String: DataLine] = [:]
  /// By database, when its last backup ended on a right clock.
  var lastMilliseconds: [String: Int64] = [:]
  /// The most that any wall clock has been ahead.
  var clockLeadMilliseconds: Int64 = 0
}
