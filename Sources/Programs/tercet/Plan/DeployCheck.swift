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

  /// Runs the checks, and prints the warnings.
  ///
  /// - Throws: `CommandFailure` with the first refusal.
  func run() async throws {
    let deployed = try await client.stack(named: stack.name)
    if !prunes { try await checkNothingIsRemoved(from: deployed) }
    try await ChangeCheck.run(from: deployed, to: stack, directory: directory, client)
    try await checkNetwork()
  }

  /// Refuses to remove services, or to end backups or protections, without `--prune`: the file may be the wrong one, or
  /// incomplete.
  private func checkNothingIsRemoved(from deployed: Stack?) async throws {
    // `--prune` permits all of them at once, so the operator has to see all.
    let refusals =
      try await stack.removalRefusals(replacing: deployed, inactiveServices: inactiveServices)
      + stack.losses(replacing: deployed, client)
    guard !refusals.isEmpty else { return }
    throw CommandFailure(.error, "nothing was changed: " + refusals.joined(separator: "\n"))
  }

  /// Refuses a stack that needs the cluster network while that network is not active. The managers would refuse it
  /// too, but only after its images are built.
  private func checkNetwork() async throws {
    let refusal = stack.refusalWithoutNetwork
    guard refusal != nil || stack.services.count > 1 else { return }
    if try await network.isActive() { return }
    if let refusal { throw CommandFailure(.error, "nothing was changed: \(refusal)") }
    StandardError.warn(
      .narrowerReach, "services find each other by name on the same node only; run `tercet network enable`")
  }
}
