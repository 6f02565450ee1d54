import APIClient
import APIDocuments
import Cluster

/// Imports stacks without starting them, and hands their restores and their start to the cluster.
struct ClusterRecovery {
  let importer: ClusterImport
  let watch: BatchWatch

  private var client: OperatorClient { watch.client }

  /// - Returns: the restores' warnings.
  func run(progress: (String) -> Void) async throws -> [String] {
    let stacks = importer.export.stacks
    guard try await client.supports(.carriesBatches) else {
      throw CommandFailure(
        .error, "nothing was changed: upgrade all managers first, or use the `tercet` of their version")
    }
    try await importer.check()
    Interrupt.announce("the cluster does not have the whole export yet; repeat the command")
    try await importer.prepare(progress: progress)
    // Stacks that run already are left alone.
    let deployed = try await client.status(isCurrent: true).stacks
    for stack in stacks where !deployed.contains(stack.name) {
      _ = try await client.submit(.hold(HoldOrder(stack: stack.name, held: true, forRecovery: true)))
    }
    try await importer.deploy(progress: progress)
    let end = try await watch.run(
      .recover(stacks: stacks.map(\.name)), interrupted: "the cluster restores the data and starts the stacks"
    )
    if let failure = end.failure {
      // The others have started if only a stack that was resumed or removed is missing.
      if let status = try? await client.status(isCurrent: true), status.heldStacks == nil { throw failure }
      throw CommandFailure(
        failure.code,
        "\(failure.message ?? "")\nNo stack was started. Remove that cause and repeat the command. It skips "
          + "what you restore yourself, or start empty with `tercet backup create NAME --start-over`")
    }
    Interrupt.announce("the data is restored, and the stacks are starting; see `tercet status`")
    let services = stacks.flatMap { stack in stack.services.map { "\(stack.name)/\($0.name)" } }
    _ = try await Waiting(
      client: client, options: .until(watch.timeout), isSilent: watch.isSilent, followUp: "tercet status"
    )
    .wait(for: ServicesGoal(index: end.index, names: services))
    return end.batch.warnings
  }

  /// The databases and volumes that write to their repositories only after an operator's first backup.
  func suspendedBackups() async throws -> [String] {
    let status = try await client.status(isCurrent: true)
    let backups =
      status.databases.map { ($0.name, $0.backup) } + (status.volumes ?? []).map { ($0.name, $0.backup) }
    return backups.filter { $0.1?.lastBackup?.outcome == .foreignRepository }.map(\.0)
  }
}
