import Cluster
import NIOCore
import Synchronization
import Testing
import Timing

@testable import DockerEngine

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
        try await Task.sleep(for: .milliseconds(lead))
        try await engine.retainImages([])
        #expect(try await holders() == 0)
        try await first
      }
    }
  }

  @Test("an image that is pushed while pruning waits is kept")
  func pushDuringPrune() async throws {
    try await Lab.with { lab in
      let engine = lab.engine
      let earlier = try await lab.addPushedImage(tag: "earlier")
      engine.isRetaining.store(true, ordering: .releasing)
      async let pruned = engine.pruneImages(retained: [], unusedFor: .zero)
      let later = try await lab.addPushedImage(tag: "later")
      engine.isRetaining.store(false, ordering: .releasing)
      #expect(try await pruned.map(\.names) == [[earlier]])
      #expect(try await engine.pruneImages(retained: [], unusedFor: .zero).map(\.names) == [[later]])
    }
  }
}

extension Lab {
  /// Imports an empty image that counts as pushed by an operator, and returns its name.
  fileprivate func addPushedImage(tag: String) async throws -> String {
    let name = "example/\(stack):\(tag)"
    var request = EngineRequest(
      .post, "/images/create", query: ["fromSrc": "-", "repo": name, "message": name], what: "import")
    let emptyArchive = AsyncStream<ByteBuffer> {
      $0.yield(ByteBuffer(repeating: 0, count: 1_024))
      $0.finish()
    }
    request.upload(emptyArchive, as: "application/x-tar")
    try await engine.client.send(request).accept()
    let image = try #require(try await engine.image(name))
    await engine.ledger.record(image.id, name: name, isNew: true, isPushed: true)
    return name
  }
}
