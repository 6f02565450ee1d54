import APIClient
import APIDocuments
import Cluster

/// Imports stacks without starting them, and hands their restores and their start to the cluster.
struct ClusterRecovery {
  var importer: ClusterImport
  let reader: RepositoryReader
  let watch: BatchWatch
  let cluster: ClusterOptions

  private var client: OperatorClient { watch.client }

  private func progress(_ line: String) { if !watch.isSilent { StandardError.line(line) } }

  /// Replaces the credentials that no longer work, and checks the export against the cluster. It changes nothing there.
  mutating func settleCredentials(environment: [String: String]) async throws {
    if !importer.replaces {
      let own = try await client.export()
      let kept = await importer.export.renewingCredentials(hasBackups: reader.hasBackups) {
        $0.withCredentials(of: $1, from: own)
      }
      importer.export = kept.export
      warn(
        kept.subjects, "this cluster's credentials do, so it keeps them and the stack that it has deployed")
    }
    try await importer.check()
    guard let access = environment["TERCET_REPOSITORY_ACCESS_KEY"],
      let secret = environment["TERCET_REPOSITORY_SECRET_KEY"]
    else { return }
    let former = importer.export
    let renewed = await former.renewingCredentials(hasBackups: reader.hasBackups) {
      $0.withKey((access, secret), for: $1)
    }
    importer.export = renewed.export
    importer.renewedSecrets = renewed.export.secrets.filter { !former.secrets.contains($0) }.map(\.id)
    warn(renewed.subjects, "the stack gets your S3 key, which its deployers can then use")
  }

  private func warn(_ subjects: [String], _ consequence: String) {
    guard !subjects.isEmpty else { return }
    StandardError.line(
      "tercet: warning: the export's credentials do not open the backups of \(subjects.joined(separator: ", ")); \(consequence)"
    )
  }

  func preview(of source: OpenedExport, now: Int64) async throws -> RecoveryPreview {
    var export = source
    export.content = importer.export
    var present = [String]()
    var restored = [String: Int64]()
    for (name, status) in try await backups() {
      if status?.lastGoodBackup != nil {
        present.append(name)
      } else if status?.restoredFrom != nil {
        // After a failed restore, the time of the one before it is unknown.
        restored[name] = status?.lastRestore.flatMap { $0.hasSucceeded ? $0.startedMilliseconds : nil } ?? 0
      }
    }
    var listings: [String: Result<BackupList, NodeFailure>] = [:]
    for subject in export.content.stacks.flatMap(\.backedUpNames) where !present.contains(subject) {
      if let query = export.content.repository(of: subject) { listings[subject] = await reader.list(query) }
    }
    var preview = RecoveryPreview(export, listings: listings, now: now)
    preview.note(restored: restored)
    return preview
  }

  /// Nothing is restored twice, so the data of a finished rehearsal would pass for the newest. An unfinished one may go
  /// on beside a cluster that still writes.
  func checkRestoredData(_ preview: RecoveryPreview) async throws {
    guard !preview.outdated.isEmpty else { return }
    let text =
      "the repositories have newer data of \(preview.outdated.joined(separator: ", ")) than this cluster has restored "
      + "earlier; recover on a new cluster, or run `tercet backup restore NAME --in-place` for each"
    let status = try await client.status(isCurrent: true)
    guard status.rehearsal == true, status.heldStacks == nil else {
      return StandardError.line("tercet: warning: \(text)")
    }
    throw CommandFailure(.error, "nothing was changed: \(text)")
  }

  /// Call this after `settleCredentials`.
  ///
  /// - Parameter backup: it is submitted once the cluster has the whole export.
  /// - Returns: the warnings, and the work that remains.
  func run(continuing backup: ClusterBackupOrder?, after preview: RecoveryPreview) async throws -> (
    warnings: [String], remaining: [String]?
  ) {
    let stacks = importer.export.stacks
    Interrupt.announce("the cluster does not have the whole export yet; repeat the command")
    try await importer.prepare(progress: progress)
    // Stacks that run already are left alone.
    let deployed = try await client.status(isCurrent: true).stacks
    for stack in stacks where !deployed.contains(stack.name) {
      _ = try await client.submit(.hold(HoldOrder(stack: stack.name, held: true, forRecovery: true)))
    }
    try await importer.deploy(progress: progress)
    if let backup { _ = try await client.submit(.clusterBackup(backup)) }
    let end = try await watch.run(
      .recover(stacks: stacks.map(\.name)), interrupted: "the cluster restores the data and starts the stacks"
    )
    if let failure = end.failure {
      // The others have started if only a stack that was resumed or removed is missing.
      if let status = try? await client.status(isCurrent: true), status.heldStacks == nil { throw failure }
      throw CommandFailure(
        failure.code,
        "\(failure.message ?? "")\nNo stack was started. Remove that cause and repeat the command. It skips "
          + "what you restore yourself, or start empty with `tercet backup create NAME --start-over`"
          + (preview.unavailable.isEmpty ? "" : Self.credentialsRemedy))
    }
    Interrupt.announce("the data is restored, and the stacks are starting; see `tercet status`")
    if try await client.status(isCurrent: true).rehearsal == true {
      progress(
        "a service that needs a host outside the cluster becomes ready only after `tercet cluster confirm`")
    }
    let services = stacks.flatMap { stack in stack.services.map { "\(stack.name)/\($0.name)" } }
    let change = Change(
      client: client, cluster: cluster, waiting: .until(watch.timeout), followUp: "tercet status")
    let result = try await change.awaitResult(of: ServicesGoal(index: end.index, names: services))
    return (end.batch.warnings + (result.warnings ?? []), result.remaining)
  }

  /// The databases and volumes that write to their repositories only after an operator's first backup.
  func suspendedBackups() async throws -> [String] {
    try await backups().filter { $0.status?.lastBackup?.outcome == .foreignRepository }.map(\.name)
  }

  private func backups() async throws -> [(name: String, status: BackupStatus?)] {
    let status = try await client.status(isCurrent: true)
    return status.databases.map { ($0.name, $0.backup) } + (status.volumes ?? []).map { ($0.name, $0.backup) }
  }

  private static let credentialsRemedy =
    ". If an S3 key has changed, set TERCET_REPOSITORY_ACCESS_KEY and TERCET_REPOSITORY_SECRET_KEY, or run "
    + "`tercet deploy --detach` with the new key first"
}
