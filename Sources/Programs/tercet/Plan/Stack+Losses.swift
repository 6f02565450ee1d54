import APIClient
import APIDocuments
import Cluster

extension Stack {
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
