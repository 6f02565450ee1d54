import Cluster
import FakeManager
import Manager
import TestTraits
import Testing

@Suite("The headers and methods of purges", .timed(.clients))
struct PurgeHeaderTests {
  private typealias Endpoint = ZoneEndpointServerTests
  private static let address = Purge.address(host: "blog", path: "/.*")
  private let manager = FakeManager()

  private func purge(_ headers: String..., times: Int = 1) async throws {
    try await Endpoint.withEndpoint(manager) { port, _ async throws in
      for _ in 0..<times {
        let answer = try await Endpoint.ask(
          port, "PURGE /.*", (["Host: blog"] + headers).joined(separator: "\r\n"))
        #expect(answer.hasPrefix("HTTP/1.1 200 "))
      }
    }
  }

  @Test("a listed header accompanies the purge of the address, and the history does not show its value")
  func listed() async throws {
    try await purge(
      "X-Purge-Method: regex", "User-Agent: WordPress", "traceparent: 00-1", "Content-Length: 0")
    let request = ForwardedPurge(host: "blog", path: "/.*", headers: [Setting("x-purge-method", "regex")])
    #expect(manager.purgeCalls == [[Self.address, .request(request)]])
    #expect(manager.droppedHeaders == [])
    #expect(
      await manager.view().state.history.purges.last?.summary == "purge 1 address and 1 request with headers")
  }

  @Test("an unlisted header is dropped, and reported once")
  func unlisted() async throws {
    try await purge("X-Magento-Tags-Pattern: item_7", times: 2)
    #expect(manager.purgeCalls == [[Self.address], [Self.address]])
    #expect(
      manager.droppedHeaders == [DroppedHeader(name: "X-Magento-Tags-Pattern", stack: nil, reason: .unlisted)]
    )
  }

  @Test("a purge whose listed headers are too large still purges its address, and is reported")
  func tooLarge() async throws {
    try await purge("X-Purge-Method: " + String(repeating: "x", count: PurgeHeaders.maximumBytes))
    #expect(manager.purgeCalls == [[Self.address]])
    #expect(manager.droppedHeaders.map(\.reason) == [.unfit])
  }

  @Test(
    "the answer to another method of purging names what to send instead", arguments: ["BAN", "PURGEKEYS"])
  func methods(method: String) async throws {
    try await Endpoint.withEndpoint(manager) { port, _ async throws in
      let answer = try await Endpoint.ask(port, "\(method) /news")
      #expect(
        answer.hasPrefix("HTTP/1.1 405 ") && answer.contains("send PURGE") && answer.contains("/v1/purge"))
    }
    #expect(manager.purgeCalls == [])
  }
}
