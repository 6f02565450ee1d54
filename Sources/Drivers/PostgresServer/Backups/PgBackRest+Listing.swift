internal import Cluster
internal import Foundation

extension PgBackRest {
  private struct File: Decodable { var time: Int64? }

  /// The files beneath a directory of the repository, and when they were stored in Unix seconds.
  private func files(in directory: String) async throws -> [String: Int64] {
    let json = try await output(["--recurse", "--output=json", "repo-ls", directory])
    guard let files = try? JSONDecoder().decode([String: File].self, from: Data(json.utf8)) else {
      throw BackupError("the output of `pgbackrest repo-ls` cannot be read")
    }
    return files.compactMapValues(\.time)
  }

  /// When the stanza's last WAL was stored, or its database was last known to be idle.
  func lastArchived(in stanza: BackupCatalog.Stanza) async throws -> Int64? {
    guard let archive = stanza.archive, let last = stanza.lastSegment else { return nil }
    let stored = try await files(in: "archive/\(stanza.name)/\(archive)/\(last.prefix(16))").values
    let idle = try await idleRecord(of: stanza.name, archive: archive).map { $0.milliseconds / 1_000 }
    return (stored + [idle].compactMap(\.self)).max()
  }

  /// How far the stanza's WAL takes each of its backups, by label.
  func reaches(in stanza: BackupCatalog.Stanza) async throws -> [String: ArchiveListing.Reach] {
    guard let archive = stanza.backups.last?.archive else { return [:] }
    let directory = "archive/\(stanza.name)/\(archive)"
    let idle = try await idleRecord(of: stanza.name, archive: archive)
    var listing = ArchiveListing(files: try await files(in: directory))
    listing.idleRecord = idle
    for timeline in listing.neededHistories(for: stanza.backups) {
      listing.histories[timeline] = try await output([
        "repo-get", directory + "/" + RecoveryPath.fileName(of: timeline),
      ])
    }
    return listing.reaches(of: stanza.backups)
  }
}
