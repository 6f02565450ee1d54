public import APIDocuments

extension OperatorClient {
  /// The secrets and configs as of now.
  public func secrets() async throws(ClientError) -> SecretList {
    try await document(SecretList.self, Question("/v1/secrets"))
  }

  /// The stacks, secrets and configs as of now.
  ///
  /// - Parameter sealed: asks for `ClusterExport.sealed`.
  public func export(sealed: Bool = false) async throws(ClientError) -> ClusterExport {
    try await document(ClusterExport.self, Question("/v1/export" + (sealed ? "?sealed=1" : "")))
  }
}
