import LoadBalancer

extension LoadBalancer {
  /// The names of the servers that take traffic, which in these tests need not be those of tasks.
  func servingNames() async throws -> [String] {
    try await servers().filter(\.isServing).map(\.name).sorted()
  }
}
