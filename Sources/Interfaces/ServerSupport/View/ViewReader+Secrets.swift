package import APIDocuments
import Cluster

extension ViewReader {
  /// `GET /v1/secrets`.
  package var secretList: SecretList {
    SecretList(
      secrets: state.secrets.values.filter { $0.current != nil }.map { SecretList.Entry($0, in: state) })
  }

  /// The secrets that a stack's file defines, without their content; nil if there are none.
  func secretDefinitions(ofStack name: String) -> [SecretDefinition]? {
    let own = state.secrets.values.filter { $0.stack == name && state.certificates.providing($0.id) == nil }
      .compactMap { secret in
        secret.current.map { SecretDefinition(secret.id, version: $0, content: nil) }
      }
    return own.isEmpty ? nil : own
  }
}
