import APIClient
import Cluster

extension Plan {
  /// Adds the diff of each changed config. Secrets get none.
  mutating func addDiffs(to desired: Stack, _ client: OperatorClient) async throws {
    let changed = changes.indices.filter { changes[$0].kind == .config && changes[$0].action == .change }
    guard !changed.isEmpty else { return }
    let deployed = try await client.stack(named: stack, withConfigs: true)
    for place in changed {
      let id = SecretID(.config, changes[place].name)
      guard let old = deployed?.secrets?.first(where: { $0.id == id })?.content,
        let new = desired.secrets?.first(where: { $0.id == id })?.content
      else {
        StandardError.warn(
          .withoutEffect,
          "--diff cannot show \(id): it is not this stack's, or the manager is not upgraded yet")
        continue
      }
      changes[place].diff = TextDiff(from: old.bytes, to: new.bytes).lines
    }
  }
}
