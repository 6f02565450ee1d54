import Cluster
import Logging
import NIOHTTP1
import NIOPosix
import TestTraits
import Testing
import VarnishCache

@Suite(
  "Keys that a stack's purger passes on", .serialized, .timeLimit(.minutes(3)), .needs("Varnish"),
  .timed(.servers))
struct KeyHeaderTests {
  /// The example of vmod xkey.
  private static let keyRule = """
    import xkey;
    sub vcl_recv {
      if (req.method == "PURGE" && req.http.xkey) {
        return (synth(200, "Invalidated " + xkey.purge(req.http.xkey) + " objects"));
      }
    }
    """
  private static let urlRule = #"sub vcl_recv { if (req.method == "PURGE") { return (purge); } }"#
  private static let flushRule = #"acl purge { "127.0.0.1"; } include "./purger-flush.vcl";"#

  /// What the purger commits for `PURGE /` with `xkey: news`.
  private static let purges: [Purge] = [
    .key(name: "news", soft: false), .address(host: "one", path: "/"),
    .request(ForwardedPurge(stack: "site", host: nil, path: "/", headers: [Setting("xkey", "news")])),
  ]

  /// The editions of a page with the key and of a page without it.
  private static func editions(in varnish: Varnish) async throws -> [String] {
    try await Visitor.visit(port: varnish.publicPort) { visit in
      let tagged = try await visit.request("/tagged", host: "one", headers: ["X-Tag-xkey": "news"])
      return try await tagged.headers["X-Edition"] + visit.request("/other", host: "one").headers["X-Edition"]
    }
  }

  private static func withCache(_ site: String, _ body: (HTTPCache, Varnish) async throws -> Void)
    async throws
  {
    try await Varnish.run(site: site, isPlain: true) { varnish, origin in
      let cache = HTTPCache(
        CacheEndpoint(cache: "v", host: "127.0.0.1", port: varnish.publicPort, sites: ["one"]), delays: [],
        group: MultiThreadedEventLoopGroup.singleton, logger: Logger(label: "test"))
      _ = try await editions(in: varnish)
      origin.edit()
      try await body(cache, varnish)
      await cache.close()
    }
  }

  @Test("a VCL that reads xkey loses only the tagged pages")
  func readsKeys() async throws {
    try await Self.withCache(Self.flushRule + Self.keyRule + Self.urlRule) { cache, varnish in
      try await cache.carryOut(.purge(Self.purges, through: 1))
      #expect(try await Self.editions(in: varnish) == ["2", "1"])
      #expect(await cache.observe().findings == [])
    }
  }

  @Test("a VCL that ignores xkey is flushed")
  func ignoresKeys() async throws {
    try await Self.withCache(Self.flushRule + Self.urlRule) { cache, varnish in
      try await cache.carryOut(.purge(Self.purges, through: 1))
      #expect(try await Self.editions(in: varnish) == ["2", "2"])
    }
  }

  @Test("the step fails if such a VCL cannot be flushed either")
  func withoutFlushRule() async throws {
    try await Self.withCache(Self.urlRule) { cache, _ in
      let error = await #expect(throws: VarnishError.self) {
        try await cache.carryOut(.purge(Self.purges, through: 1))
      }
      #expect(String(describing: error).contains("no sign that it reads xkey"))
    }
  }

  @Test("a labelled cache bans the key, and is not flushed for its header")
  func labelled() async throws {
    try await Varnish.run { varnish, origin in
      var configuration = varnish.configuration
      configuration.purges = nil
      let cache = makeClient(configuration)
      _ = try await Self.editions(in: varnish)
      origin.edit()
      #expect(try await cache.carryOut(.purge(Self.purges, through: 1)) == nil)
      #expect(try await Self.editions(in: varnish) == ["2", "1"])
      await cache.close()
    }
  }
}
