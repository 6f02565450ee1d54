import APIClient
import APIDocuments
import Cluster
import StackFile

extension Stack {
  /// The refusals for the services of the deployed stack that this one would remove without `--prune`.
  ///
  /// - Parameter inactiveServices: the profiles of the file's services that are not deployed.
  func removalRefusals(replacing deployed: Stack?, inactiveServices: [String: [String]]) -> [String] {
    let kept = Set(services.map(\.name) + providedServices.map(\.name))
    let removed = (deployed?.services ?? []).filter { !$0.isSwarmCronjob && !kept.contains($0.name) }.map(
      \.name
    ).sorted()
    let inactive = removed.compactMap { service in
      inactiveServices[service]?.first.map { profile in
        "\(service) of stack \(name) would be removed, because its profile is not active; "
          + "to keep it, pass --profile \(profile); to remove it, pass --prune"
      }
    }
    let missing = removed.filter { inactiveServices[$0]?.first == nil }
    guard !missing.isEmpty else { return inactive }
    return inactive + [
      "\(missing.joined(separator: ", ")) of stack \(name) would be removed, because the file does "
        + "not have it; to remove it, pass --prune"
    ]
  }

  /// The refusals for the backups and the protections of the deployed stack that this one would end without `--prune`.
  func losses(replacing deployed: Stack?, _ client: OperatorClient) async throws -> [String] {
    var opened = openings(replacing: deployed)
    // The routes' protections depend on other stacks too, so the managers judge them.
    if (deployed?.services ?? []).contains(where: { $0.routeOptions?.isProtected ?? false }) {
      let planned = try await StackSecrets(of: self, client).planned
      opened += try await [client.forecast(for: planned).opening].compactMap(\.self)
    }
    return endingBackups(replacing: deployed).map { "\($0.forecast); to end them, pass --prune" }
      + opened.map { "\($0); if that is intended, pass --prune" }
  }
}
