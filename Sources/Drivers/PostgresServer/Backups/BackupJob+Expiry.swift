internal import Cluster
internal import Glibc

extension BackupJob {
  /// Records in the repository that a backup has passed a drill, where every node and later cluster finds it.
  func recordDrill(of backup: BackupCatalog.Backup) async throws {
    guard work.writtenStanzas.contains(backup.stanza), !backup.hasPassedDrill else { return }
    try await pgBackRest.run(
      "annotate",
      ["--stanza=" + backup.stanza, "--set=" + backup.label, BackupAnnotation.drill.option("passed")])
  }

  /// Carries out `BackupWork.expiry`. pgBackRest's own retention cannot spare a backup.
  func expire(in stanza: String, _ catalog: BackupCatalog) async throws -> (
    note: String?, hasExpiredFormer: Bool, warnings: [FailureText]
  ) {
    // A drill of an earlier release, or on a node that cannot write to the repository, has left no record.
    for backup in catalog.backups where backup.label == work.provenLabel {
      try? await recordDrill(of: backup)
    }
    let expiry = work.expiry(among: catalog.allHistories, now: Int64(time(nil)))
    let fulls = catalog[stanza]?.backups.count(where: \.isFull) ?? 0
    for (done, label) in expiry.labels.enumerated() {
      // pgBackRest then deletes the WAL before the oldest of that many full backups.
      let kept = fulls - done - 1
      try await pgBackRest.run(
        "expire",
        [
          "--stanza=" + stanza, "--set=" + label, "--repo1-retention-full-type=count",
          "--repo1-retention-full=\(kept)",
          // By default it keeps the manifest of every backup for ever.
          "--repo1-retention-history=0",
        ])
    }
    do {
      for former in expiry.stanzas {
        try await pgBackRest.run("stop", ["--stanza=" + former])
        // It refuses while a server runs in the given directory.
        try await pgBackRest.run("stanza-delete", ["--stanza=" + former, "--pg1-path=" + files.state])
      }
    } catch {
      // The backup itself is good, and the next expiry tries again.
      return (expiry.note, false, ["earlier histories have not expired: \(error)"])
    }
    return (expiry.note, work.removesFormerStanzas(by: expiry, among: catalog.stanzas.map(\.name)), [])
  }
}
