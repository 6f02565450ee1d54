package import Cluster
internal import Foundation
internal import Support

/// The content of a repository, from `pgbackrest info`.
package struct BackupCatalog: Hashable, Sendable {
  package struct Stanza: Hashable, Sendable {
    package var name: String
    /// Why it cannot be read.
    package var error: String?
    package var isUndecipherable: Bool
    package var backups: [Backup]
    /// The directory of its WAL, such as `15-1`, and the last segment there.
    package var archive: String?
    package var lastSegment: String?
    /// From the annotations of its newest backup that has them.
    package var cluster: String?
    package var restoredFrom: String?
    /// By label. They need a listing of the WAL, which `PostgresServer.catalog` makes; `reachError` says why it could not.
    package var reaches: [String: ArchiveListing.Reach] = [:]
    package var reachError: String?

    /// The backups that a restore may begin with, unless it stops at the backup. A primary that was cut off may have
    /// finished a backup with WAL that its successor never received.
    ///
    /// - Parameter history: the content of the latest timeline's history file.
    func usableBackups(history: String) -> [Backup] {
      backups.filter { $0.end <= forkPosition(of: $0.timeline, history: history) ?? $0.end }
    }

    /// The first usable backup after the place at which a replay from a backup has broken off. The `reaches` must show
    /// that the repository has that backup's own WAL.
    ///
    /// - Parameters:
    ///   - position: that of the last WAL record that was replayed.
    ///   - history: see `usableBackups`.
    package func firstBackup(after backup: Backup, beyond position: LSN, history: String) -> Backup? {
      usableBackups(history: history).first {
        $0.ended > backup.ended && $0.start > position && reaches[$0.label]?.until != nil
      }
    }
  }

  package struct Backup: Hashable, Sendable {
    package var stanza: String
    package var label: String
    package var isFull: Bool
    /// Unix seconds, rounded down.
    package var started: Int64
    package var ended: Int64
    package var databaseBytes: UInt64
    /// The size of this backup alone in the repository.
    package var storedBytes: UInt64
    package var version: String
    /// pgBackRest found pages with wrong checksums in the database.
    package var hasBadPages: Bool
    package var hasPassedDrill: Bool
    var timeline: UInt64
    var start: LSN
    var end: LSN
    /// The directory of its WAL, such as `15-1`.
    var archive: String
    var firstSegment: String?

    /// `pgbackrest info` does not show it, but only one size gives the backup's start that name.
    var segmentBytes: UInt64? {
      ([24] + (20...30)).map { 1 << $0 }.first {
        segmentName(start.rawValue / $0, timeline: timeline, bytes: $0) == firstSegment
      }
    }
  }

  package var stanzas: [Stanza]

  /// Oldest first.
  package var backups: [Backup] { stanzas.flatMap(\.backups).sorted { $0.ended < $1.ended } }

  subscript(stanza: String?) -> Stanza? { stanzas.first { $0.name == stanza } }

  package init(json: String) throws {
    // Under a wrong passphrase, an error message quotes random bytes that are not valid JSON.
    let printable = json.utf8.filter { 32..<127 ~= $0 }
    do {
      stanzas = try JSONDecoder().decode([Info].self, from: Data(printable)).map(\.stanza)
    } catch {
      throw BackupError("the output of `pgbackrest info` cannot be read; pgBackRest 2.45 or later is needed")
    }
  }

  /// The histories that a restore can choose from.
  package var histories: [BackupHistory] { allHistories.filter { $0.isUnreadable || !$0.backups.isEmpty } }

  /// Also those with WAL alone. A stanza that only another passphrase opens is another database's.
  package var allHistories: [BackupHistory] {
    stanzas.filter { !$0.isUndecipherable }.map { stanza in
      var history = BackupHistory(
        stanza: stanza.name, cluster: stanza.cluster, restoredFrom: stanza.restoredFrom,
        backups: stanza.backups.map {
          .init(label: $0.label, isFull: $0.isFull, ended: $0.ended, hasPassedDrill: $0.hasPassedDrill)
        })
      history.isUnreadable = stanza.error != nil
      return history
    }
  }

  private struct Info: Decodable {
    struct Status: Decodable {
      var code: Int?
      var message: String?
    }
    struct Repository: Decodable { var status: Status? }
    struct Database: Decodable {
      var id: Int
      var version: String?
    }
    struct Archive: Decodable {
      var id: String?
      var max: String?
    }
    struct Times: Decodable {
      var start: Int64
      var stop: Int64
    }
    struct Range: Decodable {
      var start: String?
      var stop: String?
    }
    struct Stored: Decodable { var delta: UInt64? }
    struct Sizes: Decodable {
      var size: UInt64?
      var repository: Stored?
    }
    struct Entry: Decodable {
      var label: String
      var type: String
      var error: Bool?
      var database: Database
      var info: Sizes?
      var timestamp: Times
      var archive: Range?
      var lsn: Range?
      var annotation: [String: String]?

      subscript(key: BackupAnnotation) -> String? { annotation?[key.rawValue].map { String($0.prefix(200)) } }
    }

    var name: String
    var status: Status?
    var repo: [Repository]?
    @DefaultEmpty var db: [Database]
    @DefaultEmpty var archive: [Archive]
    @DefaultEmpty var backup: [Entry]

    /// The status for errors other than a missing or empty stanza.
    private static let otherError = 99

    var stanza: Stanza {
      let backups = backup.map { entry in
        let version = db.first { $0.id == entry.database.id }?.version ?? ""
        return Backup(
          stanza: name, label: entry.label, isFull: entry.type == "full", started: entry.timestamp.start,
          ended: entry.timestamp.stop, databaseBytes: entry.info?.size ?? 0,
          storedBytes: entry.info?.repository?.delta ?? 0,
          version: version, hasBadPages: entry.error == true, hasPassedDrill: entry[.drill] == "passed",
          timeline: entry.archive?.stop.flatMap { UInt64($0.prefix(8), radix: 16) } ?? 0,
          start: entry.lsn?.start.flatMap { LSN($0) } ?? LSN(0),
          end: entry.lsn?.stop.flatMap { LSN($0) } ?? LSN(0), archive: "\(version)-\(entry.database.id)",
          firstSegment: entry.archive?.start)
      }
      let error =
        status?.code == Self.otherError
        ? repo?.first?.status?.message ?? status?.message ?? "no reason given" : nil
      return Stanza(
        name: name, error: error,
        isUndecipherable: error.map(PgBackRestFailure.showsWrongPassphrase) ?? false,
        backups: backups, archive: archive.last?.id, lastSegment: archive.last?.max,
        cluster: backup.compactMap { $0[.cluster] }.last,
        restoredFrom: backup.compactMap { $0[.restoredFrom] }.last)
    }
  }
}
