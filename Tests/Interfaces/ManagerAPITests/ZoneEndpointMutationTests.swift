import Cluster
import FakeManager
import Mutation
import NIOCore
import TestTraits
import Testing
import ZoneEndpoint

@Suite("Damaged requests to the zone endpoint", .slow, .timed(.clients))
struct ZoneEndpointMutationTests {
  private static let own = "Host: a:7480"
  private static let site = "Host: www.example.org"
  private static let words =
    "/ // %2F %00 %ff .. ?a= VirtualHostBase/ VirtualHostRoot/ _vh_ https/ [::1] \\u0000 [ {"
  private static let targets = [
    "/news?page=2&q=%20", "http://www.example.org:8080/news/.*",
    "/VirtualHostBase/https/www.example.org:443/Plone/VirtualHostRoot/_vh_site/news",
  ]
  private static let batch = """
    {"requestID":"000102030405060708090a0b0c0d0e0f","urls":["https://www.example.org/a?b=1"],\
    "bans":["obj.status == 200"],"keys":["k1"],"softKeys":["k2"]}
    """
  private static let requests: [(String, String, String)] =
    targets.flatMap { [("PURGE \($0)", site, ""), ("PURGE \($0)", own, "")] } + [
      ("PURGE /", "\(site)\r\nxkey-purge: a b,c\r\nxkey-softpurge: d", ""), ("BAN /news", site, ""),
      ("POST /v1/purge", "\(own)\r\nContent-Type: application/json", batch),
      ("POST /v1/purge", "\(own)\r\nTransfer-Encoding: chunked", "e\r\n{\"keys\":[\"k\"]}\r\n0\r\n\r\n"),
      ("GET /healthz", own, ""), ("GET /cache", own, ""), ("HEAD /primary?database=shop", own, ""),
      ("OPTIONS /replica?lag=16MB", "\(own)\r\nConnection: close", ""), ("GET /v1/targets", own, ""),
    ]

  @Test("each gets a response or a closed connection, no invalid purge is submitted, and the server goes on")
  func requests() async throws {
    try await Mutation.isolated {
      let manager = FakeManager()
      try await ZoneEndpointServerTests.withEndpoint(manager) { port, _ async throws in
        let address = try SocketAddress(ipAddress: "127.0.0.1", port: port)
        var checked = 0
        try await Mutation.forEachInput(seeds: 500) {
          $0.mutate(oneOf: Self.requests, words: Self.words)
        } check: { request in
          let status = try await Mutation.status(of: request, at: address)
          let calls = manager.purgeCalls
          try #require(calls.dropFirst(checked).joined().allSatisfy { $0.diagnostic == nil })
          checked = calls.count
          return status == 200
        }
        #expect(try await ZoneEndpointServerTests.ask(port, "GET /healthz").hasPrefix("HTTP/1.1 200"))
      }
    }
  }

  @Test("the purger takes a target or refuses it")
  func purgerTargets() async throws {
    try await Mutation.run(seeds: 2_000) {
      $0.mutate(oneOf: Self.targets, words: Self.words)
    } check: {
      (try? PurgeTarget.purges(target: $0.text, forPurgerOf: ["www.example.org"])) != nil
    }
  }
}
