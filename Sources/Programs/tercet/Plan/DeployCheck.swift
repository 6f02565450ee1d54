import APIClient
import APIDocuments
import Cluster
import StackFile

/// The checks that `deploy` makes before it builds, uploads or submits anything.
struct DeployCheck {
  let stack: Stack
  /// The profiles of the file's services that are not deployed.
  let inactiveServices: [String: [String]]
  /// The directory in which the stack file's relative paths start.
  let directory: String?
  /// Whether the operator has passed `--prune`.
  let prunes: Bool
  let network: NetworkLookup
  let client: OperatorClient

  /// Prints the warnings.
  ///
  /// - Throws: `CommandFailure` with the first refusal.
  func run() async throws {
    let deployed = try await client.stack(named: stack.name)
    if !prunes { try checkNothingIsRemoved(from: deployed) }
    try await ChangeCheck.run(from: deployed, to: stack, directory: directory, client)
    try await checkNetwork()
  }

  /// Refuses to remove services or volumes' backups without `--prune`: the file may be the wrong one, or incomplete.
  private func checkNothingIsRemoved(from deployed: Stack?) throws {
    var deployed = deployed
    deployed?.services.removeAll(where: \.isSwarmCronjob)
    let removed = Plan(from: deployed, to: stack).changes
      .filter { $0.kind == .service && $0.action == .remove }.map(\.name)
      .filter { name in !stack.providedServices.contains { $0.name == name } }
    for name in removed {
      guard let profile = inactiveServices[name]?.first else { continue }
      throw CommandFailure(
        .error,
        "nothing was changed: \(name) of stack \(stack.name) would be removed, because its profile is not active; "
          + "to keep it, pass --profile \(profile); to remove it, pass --prune")
    }
    guard removed.isEmpty else {
      throw CommandFailure(
        .error,
        "nothing was changed: \(removed.joined(separator: ", ")) of stack \(stack.name) would be removed, because the file does "
          + "not have it; to remove it, pass --prune")
    }
    let kept = (stack.volumes ?? []).filter { $0.backup != nil }.map(\.name)
    if let dropped = deployed?.volumes?.first(where: { $0.backup != nil && !kept.contains($0.name) }) {
      throw CommandFailure(
        .error,
        "nothing was changed: the backups of volume \(stack.name)/\(dropped.name) would end, because the file has no "
          + "`x-backup` for it; to end them, pass --prune")
    }
  }

  /// Refuses a stack that needs the cluster network while that network is not active. The managers would refuse it
  /// too, but only after its images are built.
  private func checkNetwork() async throws {
    let refusal = stack.refusalWithoutNetwork
    guard refusal != nil || stack.services.count > 1 else { return }
    if try await network.isActive() { return }
    if let refusal { throw CommandFailure(.error, "nothing was changed: \(refusal)") }
    StandardError.line(
      "tercet: warning: services find each other by name on the same node only; run `tercet network enable`")
  }
}
