import Cluster
import Logging
import NIOHTTP1
import NIOPosix
import TestTraits
import Testing
import VarnishCache

@Suite(
  "Keys for a cache behind a purger", .serialized, .timeLimit(.minutes(3)), .needs("Varnish"),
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
  /// The rule of collective.purgebyid, for the tags of these tests.
  private static let idRule = """
    sub vcl_recv {
      if (req.method == "PURGE" && req.url ~ "^/@@purgebyid/") {
        ban("obj.http.xkey ~ " + regsub(req.url, "^/@@purgebyid/", ""));
        return (synth(200, "Ban added"));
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

  @Test(
    "a key from a command or a zone endpoint reaches the VCL's rule, and needs no flush",
    arguments: [keyRule, idRule], [false, true])
  func bareKey(rule: String, isSoft: Bool) async throws {
    try await Self.withCache(rule + Self.urlRule) { cache, varnish in
      let keys = ["front", "news"].map { Purge.key(name: $0, soft: isSoft) }
      try await cache.carryOut(.purge(keys, through: 1))
      #expect(try await Self.editions(in: varnish) == ["2", "1"])
    }
  }

  @Test(
    "such a key flushes the cache if no rule is known to take it",
    arguments: [
      ("", "news"), (idRule, "n.*"),
      (#"sub vcl_recv { if (req.method == "PURGE") { return (synth(200, "Purged " + req.url)); } }"#, "news"),
    ])
  func bareKeyWithoutRule(rule: String, key: String) async throws {
    try await Self.withCache(Self.flushRule + rule + Self.urlRule) { cache, varnish in
      try await cache.carryOut(.purge([.key(name: key, soft: false)], through: 1))
      #expect(try await Self.editions(in: varnish) == ["2", "2"])
    }
  }

  @Test("a key that no rule takes does not hold back the others")
  func mixedKeys() async throws {
    try await Self.withCache(Self.idRule + Self.urlRule) { cache, varnish in
      let keys = ["post:7", "news"].map { Purge.key(name: $0, soft: false) }
      await #expect(throws: VarnishError.self) { try await cache.carryOut(.purge(keys, through: 1)) }
      let editions = try await Self.editions(in: varnish)
      #expect(editions == ["2", "1"])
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
