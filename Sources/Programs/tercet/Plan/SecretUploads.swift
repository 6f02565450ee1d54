import APIClient
import APIDocuments
import Cluster

/// The secrets and configs that a command has sent ahead of the change that uses them.
struct SecretUploads {
  private let client: OperatorClient
  /// The confirmed uploads, without their content. An unconfirmed upload is not listed: withdrawing it could
  /// end another command's claim.
  private var confirmed: [SecretDefinition] = []

  /// Runs `body`. If that fails, the uploads that have not come into force are withdrawn.
  static func withdrawingOnFailure<Value>(
    _ client: OperatorClient, _ body: (inout SecretUploads) async throws -> Value
  ) async throws -> Value {
    var uploads = SecretUploads(client: client)
    do {
      return try await body(&uploads)
    } catch {
      // The command reports the first error. An upload that stays blocks nobody, and expires.
      try? await uploads.withdraw()
      throw error
    }
  }

  mutating func add(_ secret: SecretDefinition, isWithheld: Bool = false) async throws {
    _ = try await client.submit(isWithheld ? .withholdSecret(secret) : .stageSecret(secret))
    confirmed.append(SecretDefinition(secret.id, version: secret.version, content: nil))
  }

  private func withdraw() async throws {
    guard !confirmed.isEmpty else { return }
    let known = try await client.secrets()
    for secret in confirmed where known[secret.id]?.version != secret.version {
      _ = try await client.submit(.withdrawSecret(secret))
    }
  }
}
