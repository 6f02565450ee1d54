public import APIDocuments

extension OperatorClient {
  /// The secrets and configs as of now. An older manager has none, and none are `available`.
  public func secrets() async throws(ClientError) -> SecretList {
    do throws(ClientError) {
      return try await document(SecretList.self, Question("/v1/secrets"))
    } catch {
      if case .rejected(.notFound, _) = error { return SecretList(available: false, secrets: []) }
      throw error
    }
  }

  /// The stacks, secrets and configs as of now, unencrypted.
  public func export() async throws(ClientError) -> ClusterExport {
    try await document(ClusterExport.self, Question("/v1/export"))
  }
}
