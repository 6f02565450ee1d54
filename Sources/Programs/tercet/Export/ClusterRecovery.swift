import APIClient
import APIDocuments
import Cluster

/// Restores the data of imported stacks, and then starts them. It reads from the cluster what is left to do, so it can be
/// repeated.
struct ClusterRecovery {
  let stacks: [Stack]
  let restoration: Restoration
  let progress: (String) -> Void

  private var client: OperatorClient { restoration.client }

  /// Keeps the stacks that are not deployed yet from starting. Those that run already are left alone.
  func holdNewStacks() async throws {
    let status = try await client.status(isCurrent: true)
    _ = try status.supportedVolumes()
    for stack in stacks where !status.stacks.contains(stack.name) {
      _ = try await restoration.hold(stack.name, true)
    }
  }

  /// - Returns: the databases and volumes that write to their repositories only after an operator's first backup.
  func restoreAndStart() async throws -> [String] {
    Interrupt.announce("the stacks stay stopped; repeat the command")
    let held = try await client.status(isCurrent: true).heldStacks ?? []
    for stack in stacks {
      do {
        try await restoreData(of: stack, isHeld: held.contains(stack.name))
      } catch {
        let failure = error as? CommandFailure
        throw CommandFailure(
          failure?.code ?? .error,
          "\(failure?.message ?? "\(error)")\nNo stack was started. Remove that cause and repeat the command. It skips "
            + "what you restore yourself, or start empty with `tercet backup create NAME --start-over`")
      }
    }
    var index = try await client.status(isCurrent: true).appliedIndex
    for stack in stacks where held.contains(stack.name) {
      progress("starting \(stack.name)")
      index = try await restoration.hold(stack.name, false).index
    }
    Interrupt.announce("the data is restored, and the stacks are starting; see `tercet status`")
    let services = stacks.flatMap { stack in stack.services.map { "\(stack.name)/\($0.name)" } }
    try await restoration.wait(for: ServicesGoal(index: index, names: services))
    let status = try await client.status(isCurrent: true)
    let backups =
      status.databases.map { ($0.name, $0.backup) } + (status.volumes ?? []).map { ($0.name, $0.backup) }
    return backups.filter { $0.1?.lastBackup?.outcome == .foreignRepository }.map(\.0)
  }

  /// A database is restored with the last of its volumes, and the cluster then matches it to all of them.
  private func restoreData(of stack: Stack, isHeld: Bool) async throws {
    var volumes: [VolumeStatus] = []
    for volume in stack.volumes ?? [] where volume.backup != nil {
      if let status = try await settledStatus(of: "\(stack.name)/\(volume.name)").volume {
        volumes.append(status)
      }
    }
    var databases: [String] = []
    for database in stack.databases where database.backup != nil {
      let backup = try await settledStatus(of: database.name).backup
      if backup.restoredFrom == nil, backup.lastGoodBackup == nil { databases.append(database.name) }
    }
    let awaited = volumes.filter(\.awaitsRestore)
    let joined = databases.compactMap { name in awaited.last { $0.database == name } }
    for volume in awaited where !joined.contains(volume) {
      progress("restoring volume \(volume.name)")
      let unmatched = volume.database.flatMap { databases.contains($0) ? nil : $0 }
      try await restoration.restore(
        BackupOrder(database: volume.name, action: .restoreInPlace), database: unmatched)
    }
    for name in databases {
      guard isHeld else {
        throw CommandFailure(
          .error,
          "stack \(stack.name) was running before, so its database may have new data; "
            + "`tercet backup restore \(name) --in-place` replaces that")
      }
      let volume = joined.first { $0.database == name }
      var order = BackupOrder(database: volume?.name ?? name, action: .restoreInPlace)
      if volume != nil || volumes.contains(where: { $0.database == name && $0.backup?.restoredFrom != nil }) {
        order.joint = true
      }
      progress("restoring database \(name)" + (volume.map { " with volume \($0.name)" } ?? ""))
      let index = try await client.status(isCurrent: true).appliedIndex
      try await restoration.wait(for: PrimaryGoal(index: index, database: name))
      try await restoration.restore(order, database: volume?.database)
    }
  }

  /// An interrupted command may have left a restore running.
  private func settledStatus(of name: String) async throws -> BackupCommand.Subject {
    let subject = try await BackupCommand.status(of: name, client)
    guard subject.backup.running?.kind == .restore else { return subject }
    try await restoration.wait(for: BackupIdleGoal(index: subject.index, database: name))
    return try await BackupCommand.status(of: name, client)
  }
}

/// A database that takes writes.
private struct PrimaryGoal: Goal {
  let index: UInt64
  let database: String

  func progress(in report: ProgressReport) -> Progress {
    guard let status = report.databases.first(where: { $0.name == database }) else {
      return .failed("database \(database) was removed meanwhile")
    }
    guard status.mode != .waiting else {
      return .halted("database \(database) has no node; see `tercet db status \(database)`")
    }
    return status.writable ? .done : .moving
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    report.databases.filter { $0.name == database }.map { .init(name: database, text: $0.summary) }
  }
}
