internal import Cluster
internal import Foundation
internal import Support

/// The content of a volume's repositories. All that Tercet knows of a snapshot is in its tags, as `NAME=VALUE`.
///
/// | Tags | Meaning |
/// |---|---|
/// | `history`, `cluster`, `restored-from` | As in `BackupHistory` |
/// | `copy`, `started` | One pass over the volume, and its start in milliseconds |
/// | `part` | `filestorage` for the FileStorages, which are copied first; `files` for the rest; `empty` for no data; `frozen` for a `FrozenPart`, and `base` for the snapshot that it completes |
/// | `parts` | `2` on the `files` of a pass that has a `filestorage` too |
/// | `root` | Owner, group and mode of the volume's directory |
/// | `attributes` | Its extended attributes: name, zero byte and value in Base64, joined by colons |
/// | `label`, `ended`, `content`, `bytes`, `added` | Added last. A pass without them is no backup |
/// | `changed` | Added with those: the names of the `GrownFiles` in Base64, joined by colons, or `*` for any |
/// | `parent` | Added with those: `yes` if the next pass may skip the files whose times are unchanged (`LivePass`) |
/// | `gap` | Added with those: `yes` if a file may be missing, because it was renamed during the pass |
/// | `unproven` | Added with those: `yes` if the files may never have been in this state together |
/// | `restore-point` | Added with those: the `RestorePoint` of the volume's database |
/// | `drill` | `passed` |
public struct VolumeCatalog: Sendable {
  struct Snapshot: Decodable, Sendable {
    let id: String
    let tags: [String]?
    /// The repository's `Restic.number`.
    var repository = 1

    private enum CodingKeys: CodingKey { case id, tags }

    subscript(name: String) -> String? {
      tags?.first { $0.hasPrefix(name + "=") }.map { String($0.dropFirst(name.count + 1)) }
    }

    var startedMilliseconds: Int64 { self["started"].flatMap { Int64($0) } ?? 0 }
  }

  public struct Backup: Sendable {
    public var label: String
    public var history: String
    public var cluster: String?
    public var restoredFrom: String?
    /// Every file that existed then is in it, unless it was deleted meanwhile.
    public var startedMilliseconds: Int64
    public var endedMilliseconds: Int64
    public var bytes: UInt64
    /// The added bytes, before compression.
    public var addedBytes: UInt64
    public var hasPassedDrill = false
    /// Files were rewritten during the pass, and no consistent copy could be made. Its run has failed.
    public var isUnproven = false
    var hasFiles: Bool
    var mayLackFiles: Bool
    var copy: String
    var repository: Int
    var restorePoint: RestorePoint?
  }

  var snapshots: [Snapshot] = []
  /// The backups, oldest first.
  var backups: [Backup] = []

  /// The number of the repository that is written to. The earlier ones are damaged.
  private(set) var current = 1
  /// The snapshots that restic cannot read. Any of them may have been a backup.
  private(set) var unreadable: [(id: String, repository: Int)] = []

  init() {}

  /// A label such as `20260105-020000`, in UTC.
  static func label(at milliseconds: Int64) -> String {
    let digits = utcText(milliseconds: milliseconds).filter(\.isNumber)
    return "\(digits.prefix(8))-\(digits.dropFirst(8).prefix(6))"
  }

  mutating func add(repository: Int, snapshots json: [UInt8], unreadable ids: [String]) throws {
    guard var found = try? JSONDecoder().decode([Snapshot].self, from: Data(json)) else {
      throw VolumeError("restic's list of snapshots cannot be read")
    }
    for place in found.indices { found[place].repository = repository }
    unreadable += ids.map { ($0, repository) }
    current = repository
    backups = []
    // Of two snapshots of one pass, the later one has more tags.
    snapshots = (snapshots + found).sorted {
      ($0.startedMilliseconds, $1.tags?.count ?? 0) < ($1.startedMilliseconds, $0.tags?.count ?? 0)
    }
    for snapshot in snapshots {
      // `restic tag` saves the new snapshot before it deletes the old one.
      guard let label = snapshot["label"], let history = snapshot["history"], let copy = snapshot["copy"],
        let ended = snapshot["ended"].flatMap({ Int64($0) }), !backups.contains(where: { $0.copy == copy })
      else { continue }
      let point = snapshot["restore-point"].flatMap { RestorePoint(text: $0) }
      backups.append(
        Backup(
          label: label, history: history, cluster: snapshot["cluster"],
          restoredFrom: snapshot["restored-from"],
          startedMilliseconds: snapshot.startedMilliseconds, endedMilliseconds: ended,
          bytes: snapshot["bytes"].flatMap { UInt64($0) } ?? 0,
          addedBytes: snapshot["added"].flatMap { UInt64($0) } ?? 0,
          hasPassedDrill: snapshot["drill"] == "passed", isUnproven: snapshot["unproven"] == "yes",
          hasFiles: snapshot["content"] != "none",
          mayLackFiles: snapshot["gap"] == "yes", copy: copy,
          repository: snapshot.repository, restorePoint: point))
    }
  }

  /// The backups that Tercet relies on.
  var proven: [Backup] { backups.filter { !$0.isUnproven } }

  var histories: [BackupHistory] { Self.histories(of: proven) }

  static func histories(of backups: [Backup]) -> [BackupHistory] {
    Dictionary(grouping: backups, by: \.history).sorted { $0.key < $1.key }.map { name, backups in
      BackupHistory(
        stanza: name, cluster: backups[0].cluster, restoredFrom: backups[0].restoredFrom,
        backups: backups.map {
          .init(
            label: $0.label, isFull: true, ended: $0.endedMilliseconds / 1_000,
            hasPassedDrill: $0.hasPassedDrill)
        })
    }
  }

  /// The short IDs of the unreadable snapshots that could be later than a backup.
  func unreadableSnapshots(after backup: Backup?) -> [String] {
    unreadable.filter { $0.repository >= backup?.repository ?? 1 }.map(\.id)
  }

  /// The snapshot with the backup's label, which has the tags that describe the backup.
  func mainSnapshot(of backup: Backup) -> Snapshot? {
    snapshots.first { $0["copy"] == backup.copy && $0["label"] != nil }
  }

  func snapshot(_ part: String, of backup: Backup) -> Snapshot? {
    snapshots.first { $0["copy"] == backup.copy && $0["part"] == part }
  }
}
