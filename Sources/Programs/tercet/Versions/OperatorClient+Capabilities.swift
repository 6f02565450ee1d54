import APIClient

// Each call sends a request. A command with several questions uses one `Preflight` for all of them.

extension OperatorClient {
  func supports(_ capability: ClusterCapability) async throws -> Bool {
    try await Preflight(self).supports(capability)
  }

  /// - Throws: `CommandFailure` with `refusal` if the cluster lacks the capability.
  func require(_ capability: ClusterCapability, refusal: String) async throws {
    try await Preflight(self).require(capability, refusal: refusal)
  }
}
