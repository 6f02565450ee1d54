package import APIDocuments
import Cluster

extension ViewReader {
  /// The answer to `GET /v1/secrets`.
  package var secretList: SecretList {
    let users = SecretUsers(in: state)
    let provided = certificateFiles
    return SecretList(
      secrets: state.secrets.values.filter { $0.current != nil }.map {
        SecretList.Entry($0, users: users[$0.id], isOfCertificate: provided.contains($0.id))
      })
  }

  /// The secrets that a stack's file defines, without their content; nil if there are none.
  func secretDefinitions(ofStack name: String) -> [SecretDefinition]? {
    let provided = certificateFiles
    let own = state.secrets.values.filter { $0.stack == name && !provided.contains($0.id) }
      .compactMap { secret in
        secret.current.map { SecretDefinition(secret.id, version: $0, content: nil) }
      }
    return own.isEmpty ? nil : own
  }

  private var certificateFiles: Set<SecretID> { Set(state.certificates.values.flatMap(\.files)) }
}
