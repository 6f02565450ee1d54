public import APIDocuments

extension OperatorClient {
  /// The secrets and configs as of now. An older manager has none, and none are `available`.
  public func secrets() async throws(ClientError) -> SecretList {
    try await documentIfFound(SecretList.self, Question("/v1/secrets"))
      ?? SecretList(available: false, secrets: [])
  }

  /// The stacks, secrets and configs as of now.
  ///
  /// - Parameter sealed: asks for `ClusterExport.sealed`. An older manager answers unencrypted all the same.
  public func export(sealed: Bool = false) async throws(ClientError) -> ClusterExport {
    try await document(ClusterExport.self, Question("/v1/export" + (sealed ? "?sealed=1" : "")))
  }
}
