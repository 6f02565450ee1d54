public import Cluster
internal import Foundation
internal import ProgramRunner

/// The manager, as the cluster's backup needs it.
public protocol ExportSource: Sendable {
  /// The JSON of an export that has every entry before the job's run.
  func export(for job: ExportJob) async throws -> [UInt8]
  /// Whether a recovery could decode it.
  func isExport(_ json: [UInt8]) -> Bool
}

/// One backup or drill of the cluster itself.
struct ExportRun: Sendable {
  private let job: ExportJob
  private let source: any ExportSource
  private let workspace: Workspace
  private let repository: ExportRepository

  private var restic: Restic { repository.restic }

  init(_ job: ExportJob, _ source: any ExportSource, _ workspace: Workspace) throws {
    self.job = job
    self.source = source
    self.workspace = workspace
    repository = try ExportRepository(job.settings, root: workspace.root)
  }

  func perform() async throws -> BackupOutcome {
    try await workspace.create()
    workspace.progress("reading the repository")
    // Another node should get its turn within the minute.
    let catalog = try await restic.catalog(within: .seconds(30))
    guard job.run.request.kind == .backup else { return try await drill(catalog ?? VolumeCatalog()) }
    var outcome = try await backUp(into: catalog)
    guard outcome.verdict == .succeeded, let former = job.former else { return outcome }
    do {
      try await leave(ExportRepository(former, root: workspace.root).restic)
    } catch let error as VolumeError {
      // Its loss may be the reason for the move, so this is no lasting problem.
      outcome.message += "; the former repository has no note of the move: \(error)"
    }
    return outcome
  }

  private func leave(_ former: Restic) async throws {
    workspace.progress("noting the move in the former repository")
    // Two locations may name one repository.
    guard let last = try await former.catalog(within: .seconds(15))?.exports.last,
      last.record.history == job.settings.stanza, last.record.token != job.run.token
    else { return }
    let tag = "moved=" + Data(job.settings.location.utf8).base64EncodedString()
    try await former.repository(last.backup.repository).change(["tag", "--add", tag, last.snapshot])
  }

  /// Reads the export as a recovery would.
  private func drill(_ catalog: VolumeCatalog) async throws -> BackupOutcome {
    let label = job.run.request.label
    guard label != nil || !job.lacksLastExport(among: catalog.exports.map(\.record)) else {
      throw VolumeError("the newest export is missing or damaged in \(job.settings.location)", .damaged)
    }
    let (backup, json) = try await repository.fetch(label: label, from: catalog)
    guard label != nil || backup.history == job.settings.stanza else {
      throw VolumeError("a recovery would find export \(backup.label), which another cluster has stored")
    }
    guard source.isExport(json) else {
      throw VolumeError("export \(backup.label) cannot be decoded", .damaged)
    }
    var outcome = BackupOutcome(.succeeded, "export \(backup.label) read and checked")
    outcome.label = backup.label
    return outcome
  }

  // MARK: A backup

  private func backUp(into found: VolumeCatalog?) async throws -> BackupOutcome {
    let catalog = found ?? VolumeCatalog()
    let hasUnreadable = !catalog.unreadableSnapshots(after: catalog.exports.last?.backup).isEmpty
    let admission = job.admission(
      among: catalog.exports.map(\.record), hasUnreadable: hasUnreadable,
      label: VolumeCatalog.label(at: job.run.startedMilliseconds))
    switch admission {
    case .refused(let outcome): return outcome
    case .stored(let record), .store(let record):
      var destination = BackupDestination(restic.repository(catalog.current), workspace)
      if found == nil {
        try await restic.change(["init"])
      } else if hasUnreadable || job.run.request.isFull {
        try await destination.verify()
      }
      do {
        if case .store = admission { try await save(record, in: destination.restic) }
        return try await finish(record, in: destination)
      } catch let error as VolumeError where error.verdict == .damaged || error.suggestsDamage {
        try await destination.verify()
        try await save(record, in: destination.restic)
        return try await finish(record, in: destination)
      }
    }
  }

  /// The export has every secret, so it goes into a file system in memory that only restic sees. restic's own `--stdin`
  /// would save half an export if this process died.
  private func save(_ record: ExportRecord, in restic: Restic) async throws {
    workspace.progress("storing the export")
    let json = try await source.export(for: job)
    let file = ExportRepository.fileName
    let script = """
      mount -t tmpfs -o mode=700 tercet-export "$1" && cd "$1" && shift && umask 077 && cat > \(file) &&
      [ "$(wc -c < \(file))" -eq \(json.count) ] && exec "$@"
      """
    let tags = record.tags(bytes: json.count).flatMap { ["--tag", $0] }
    var backup = restic.program(["backup", "--quiet", "--force", "--host", "tercet"] + tags + [file])
    backup.command =
      ["unshare", "--mount", "--propagation", "slave", "sh", "-c", script, "sh", workspace.path]
      + backup.command
    try await restic.change(backup, input: json)
  }

  /// Nothing expires until the new export has been read back.
  private func finish(_ record: ExportRecord, in destination: BackupDestination) async throws -> BackupOutcome
  {
    workspace.progress("reading the export back")
    let catalog = try await restic.readBack()
    guard let stored = catalog.exports.last(where: { $0.record == record }),
      source.isExport(try await repository.content(of: stored))
    else {
      throw VolumeError("the new export cannot be read back from \(job.settings.location); check the storage")
    }
    var outcome = BackupOutcome(
      .succeeded, "export \(record.label) stored")
    outcome.label = record.label
    if destination.warning != nil {
      outcome.warnings = [
        "the repository is damaged, so exports now go to \(destination.restic.place); check the storage"
      ]
    }
    do {
      try await remove(job.expired(among: catalog.exports.map(\.record), after: record), from: catalog)
    } catch let error as VolumeError {
      outcome.warnings.append("old exports have not expired: \(error)")
    }
    return outcome
  }

  private func remove(_ expired: [ExportRecord], from catalog: VolumeCatalog) async throws {
    let gone = catalog.snapshots.filter { snapshot in expired.contains { $0.token == snapshot["copy"] } }
    for (number, snapshots) in Dictionary(grouping: gone, by: \.repository) {
      workspace.progress("removing old exports")
      // restic refuses to prune a damaged repository.
      let options = number == catalog.current ? ["--prune"] : []
      try await restic.repository(number).change(["forget"] + options + snapshots.map(\.id))
    }
  }
}
