import Cluster
import DockerEngine
import Testing

extension RealContainers {
  @Test("a released image has no container left, even if another release is under way")
  func simultaneousReleases() async throws {
    try await Lab.with { lab in
      let engine = lab.engine
      func holders() async throws -> Int {
        struct Container: Decodable {}
        let query: KeyValuePairs = ["all": "true", "filters": #"{"name":["tercet-retained-"]}"#]
        return try await engine.client.send(
          EngineRequest(.get, "/containers/json", query: query, what: "list")
        )
        .decode([Container].self).count
      }
      // The second begins at each stage of the first.
      for lead in 0..<20 {
        try await engine.retainImages([ImageRequest(EngineFixture.image, pin: nil)])
        try #require(try await holders() == 1)
        async let first: Void = engine.retainImages([])
        try await _Concurrency.Task.sleep(for: .milliseconds(lead))
        try await engine.retainImages([])
        #expect(try await holders() == 0)
        try await first
      }
    }
  }
}
