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

  private func purge(_ headers: String..., path: String = "/.*") async throws -> String {
    try await Endpoint.withEndpoint(manager) { port, _ async throws in
      try await Endpoint.ask(port, "PURGE \(path)", (["Host: blog"] + headers).joined(separator: "\r\n"))
    }
  }

  @Test("a listed header accompanies the purge of the address, and the history does not show its value")
  func listed() async throws {
    let answer = try await purge(
      "X-Purge-Method: regex", "User-Agent: WordPress", "traceparent: 00-1", "Content-Length: 0")
    #expect(answer.hasPrefix("HTTP/1.1 200 "))
    let request = ForwardedPurge(host: "blog", path: "/.*", headers: [Setting("x-purge-method", "regex")])
    #expect(manager.purgeCalls == [[Self.address, .request(request)]])
    #expect(
      await manager.view().state.history.purges.last?.summary == "purge 1 address and 1 request with headers")
  }

  @Test(
    "a purge with an unlisted header purges its address, and its answer names the header",
    arguments: ["X-Magento-Tags-Pattern", "Surrogate-Key", "X-Purge-Key", "Cache.Tags"])
  func unlisted(name: String) async throws {
    let answer = try await purge("\(name): item_7")
    #expect(answer.hasPrefix("HTTP/1.1 422 "))
    #expect(answer.contains(name) && answer.contains("purge.headers") && !answer.contains("item_7"))
    #expect(manager.purgeCalls == [[Self.address]])
  }

  @Test("the headers of clients, of tracing and with credentials are harmless")
  func harmless() async throws {
    let names = [
      "User-Agent", "Accept-Encoding", "traceparent", "tracestate", "baggage", "sentry-trace", "X-B3-SpanId",
      "x-datadog-trace-id", "X-Amzn-Trace-Id", "X-Cloud-Trace-Context", "uber-trace-id", "X-Request-ID",
      "Request-Id", "X-Correlation-ID", "ot-baggage-user", "x-ot-span-context", "sw8-x", "X-dynaTrace",
      "Authorization", "Cookie", "X-Api-Key",
    ]
    let answer = try await purge(names.map { "\($0): 1" }.joined(separator: "\r\n"), path: "/a")
    #expect(answer.hasPrefix("HTTP/1.1 200 "))
    #expect(manager.purgeCalls == [[.address(host: "blog", path: "/a")]])
  }

  @Test("a pattern without a header for the VCL is purged as one URL, and its answer names the ban")
  func pattern() async throws {
    let answer = try await purge("User-Agent: curl", path: "/news/*")
    #expect(answer.hasPrefix("HTTP/1.1 422 ") && answer.contains("'obj.http.x-url ~ ^/news/'"), "\(answer)")
    #expect(manager.purgeCalls == [[.address(host: "blog", path: "/news/*")]])
  }

  @Test("a purge whose listed headers are too large purges its address, and fails")
  func tooLarge() async throws {
    let answer = try await purge(
      "X-Purge-Method: " + String(repeating: "x", count: PurgeHeaders.maximumBytes))
    #expect(answer.hasPrefix("HTTP/1.1 422 ") && answer.contains("X-Purge-Method"))
    #expect(manager.purgeCalls == [[Self.address]])
  }

  @Test("a listed header fails if the site's labelled cache would miss it", arguments: [true, false])
  func labelledCache(stackListsIt: Bool) async throws {
    try manager.deployPurger(
      sites: ["blog"], headers: stackListsIt ? ["x-purge-method"] : nil, isLabelled: true)
    let answer = try await purge("X-Purge-Method: regex")
    #expect(answer.hasPrefix(stackListsIt ? "HTTP/1.1 200 " : "HTTP/1.1 422 "))
    #expect(answer.contains("site/varnish has the label tercet.cache") != stackListsIt)
  }

  @Test(
    "a listed header fails if there are caches, and none of them gets it",
    arguments: [("blog", false, 200), ("shop", false, 422), (nil, false, 422), (nil, true, 200)]
      as [(String?, Bool, Int)])
  func noCacheGetsIt(purgerSite: String?, nodeHasCache: Bool, status: Int) async throws {
    manager.registerNodes()
    for var node in await manager.view().state.nodes.values.map(\.description) where !nodeHasCache {
      node.cache = nil
      manager.decide(.register(node))
    }
    if let purgerSite {
      try manager.deployPurger(sites: [purgerSite], headers: nil, isLabelled: false)
    } else {
      let labels = [Setting(Service.cacheLabel, "true")]
      let varnish = Service(name: "varnish", template: TaskTemplate(image: "v"), labels: labels)
      manager.decide(.deploy(Stack(name: "site", services: [varnish])))
    }
    await manager.place(ServiceName(stack: "site", service: "varnish"))
    let answer = try await purge("X-Purge-Method: regex")
    #expect(answer.hasPrefix("HTTP/1.1 \(status) "), "\(answer)")
    #expect(answer.contains("no x-purger has blog in its `sites`") == (status == 422))
    #expect(manager.purgeCalls.first?.first == Self.address)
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
