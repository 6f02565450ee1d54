import Cluster
import Eventually
import Logging
import NIOHTTP1
import NIOPosix
import TestTraits
import Testing
import VarnishCache

@Suite(
  "Varnish with a site's own VCL and HTTP PURGE only", .serialized, .timeLimit(.minutes(3)),
  .needs("Varnish"), .timed(.servers))
struct HTTPCacheTests {
  /// Plone's project template bans the address; older sites purge it.
  private static let byBan = #"ban("req.url == " + req.url); return (synth(200));"#
  private static let byPurge = "return (purge);"

  private static func rules(_ purge: String = byBan, allowing client: String = "127.0.0.1") -> String {
    """
    acl purge { "\(client)"; }
    sub vcl_recv {
      if (req.url ~ "^/moved") { return (synth(301)); }
      if (req.http.host == "foreign") { return (synth(403)); }
      if (req.method == "PURGE") {
        if (client.ip !~ purge || req.url == "/refused") { return (synth(405)); }
        if (req.url ~ "^/@@purgebyid/") {
          ban("obj.http.x-ids-involved ~ #" + regsub(req.url, "^.*/", "") + "#");
          return (synth(200));
        }
        \(purge)
      }
    }
    """
  }

  private struct Site {
    let cache: HTTPCache
    let origin: Origin
    let port: Int

    @discardableResult
    func edition(_ path: String, host: String = "one", _ headers: HTTPHeaders = [:]) async throws -> String? {
      try await Visitor.visit(port: port) {
        try await $0.request(path, host: host, headers: headers).headers.first(name: "X-Edition")
      }
    }

    func purge(_ purges: Purge...) async throws { try await cache.carryOut(.purge(purges, through: 7)) }
  }

  private static func withSite(
    _ rules: String, delays: [Duration] = [], _ body: (Site) async throws -> Void
  ) async throws {
    try await Varnish.run(site: rules, isPlain: true, parameters: ["http_req_size=4k"]) { varnish, origin in
      let cache = HTTPCache(
        CacheEndpoint(cache: "v", host: "127.0.0.1", port: varnish.publicPort, sites: ["one", "two"]),
        delays: delays, group: MultiThreadedEventLoopGroup.singleton, logger: Logger(label: "test"))
      try await body(Site(cache: cache, origin: origin, port: varnish.publicPort))
      await cache.close()
    }
  }

  private static func page(_ path: String) -> Purge { .address(host: "one", path: path) }

  @Test("addresses and purgebyid are purged, and other pages stay", arguments: [byBan, byPurge])
  func addresses(purge: String) async throws {
    try await Self.withSite(Self.rules(purge)) { site in
      for path in ["/a?b=1", "/all", "/stays", "/2500"] { try await site.edition(path) }
      try await site.edition("/all", host: "two")
      try await site.edition("/tagged", ["X-Tag-X-Ids-Involved": "#f00#"])
      site.origin.edit()
      try await site.purge(
        Self.page("/moved"), .address(host: "foreign", path: "/"), Self.page("/a?b=1"),
        .address(host: nil, path: "/all"), .key(name: "f00", soft: false), Self.page("/@@purgebyid/f00"),
        Self.page("/stays HTTP/1.1\r\nHost: one\r\n\r\n"))
      try await site.cache.carryOut(.purge((1...2_500).map { Self.page("/\($0)") }, through: 8))
      for path in ["/a?b=1", "/all", "/tagged", "/2500"] {
        #expect(try await site.edition(path) == "2", "\(path)")
      }
      #expect(try await site.edition("/all", host: "two") == "2")
      #expect(try await site.edition("/stays") == "1")
    }
  }

  @Test("a page fetched during its purge is purged again, and the step is unsettled while a repeat waits")
  func fetchInFlight() async throws {
    try await Self.withSite(Self.rules(), delays: [1, 5, 30, 600].map { .seconds($0) }) { site in
      async let slow = site.edition("/slow", ["X-Hold": "1"])
      try await eventually("the fetch began") { site.origin.heldCount == 1 }
      site.origin.edit()
      try await site.purge(Self.page("/slow"))
      site.origin.release()
      #expect(try await slow == "1")
      try await eventually("the page is fresh") { try await site.edition("/slow") == "2" }
      #expect(await site.cache.observe().settledThrough == 0)
    }
  }

  @Test("a purge that cannot be carried out is reported, and the rest of its step is done")
  func gaps() async throws {
    try await Self.withSite(Self.rules()) { site in
      let long = "/" + String(repeating: "x", count: 6_000)
      let noKeyRule =
        "the VCL gives no sign that it reads xkey or /@@purgebyid/: answer such a PURGE with a reason of its own"
      let cases: [(Purge, VarnishError)] = [
        (.everything, .mayBeStale("HTTP PURGE cannot express a flush")),
        (.ban(expression: "req.url ~ ^/a"), .mayBeStale("HTTP PURGE cannot express a ban")),
        (.key(name: "k", soft: false), .mayBeStale(noKeyRule)),
        (Self.page("/refused"), .urlRefused("Varnish refused PURGE /refused")),
        (Self.page(long), .urlRefused("Varnish refused PURGE \(long.prefix(80))")),
      ]
      for (purge, error) in cases {
        let before = try await site.edition("/page")
        site.origin.edit()
        await #expect(throws: error) {
          try await site.purge(purge, Self.page("/page"))
        }
        #expect(try await site.edition("/page") != before)
      }
    }
  }

  @Test("the flush rule empties the cache for the manager, but not through a proxy")
  func flushRule() async throws {
    try await Self.withSite("include \"./purger-flush.vcl\";\n" + Self.rules(), delays: [.zero]) { site in
      try await site.edition("/page")
      site.origin.edit()
      _ = try await Visitor.visit(port: site.port) {
        try await $0.request(
          "/.tercet/flush", host: "one", method: .PURGE, headers: ["X-Forwarded-For": "192.0.2.1"])
      }
      #expect(try await site.edition("/page") == "1")
      try await site.cache.carryOut(.flush(through: 3))
      #expect(try await site.edition("/page") == "2")
      try await eventually("the flush is settled") { await site.cache.observe().settledThrough == 3 }
      site.origin.edit()
      try await site.purge(.ban(expression: "req.url ~ ^/page"))
      #expect(try await site.edition("/page") == "3")
    }
  }

  @Test(
    "a site that redirects its purges is named, the others go on, and it gets its purges once the VCL is corrected"
  )
  func redirectedSite() async throws {
    let redirect =
      #"sub vcl_recv { if (req.http.host == "two" && req.method == "PURGE") { return (synth(301)); } }"#
    try await Varnish.run(site: redirect + Self.rules(), isPlain: true) { varnish, origin in
      let cache = HTTPCache(
        CacheEndpoint(cache: "v", host: "127.0.0.1", port: varnish.publicPort, sites: ["one", "two"]),
        delays: [],
        group: MultiThreadedEventLoopGroup.singleton, logger: Logger(label: "test"))
      let site = Site(cache: cache, origin: origin, port: varnish.publicPort)
      for host in ["one", "two"] { try await site.edition("/page", host: host) }
      try await site.purge()
      #expect(
        await cache.observe().findings.map { $0.contains("redirects PURGE for two with 301") } == [true])
      origin.edit()
      try await site.purge(.address(host: "two", path: "/page"))
      try await site.purge(Self.page("/other"))
      #expect(try await site.edition("/page", host: "two") == "1")
      try await varnish.load(site: Self.rules(), isPlain: true, origin: origin)
      try await eventually("the site accepts purges") {
        await cache.verify()
        return await cache.observe().findings.isEmpty
      }
      #expect(try await site.edition("/page", host: "two") == "2")
      await cache.close()
    }
  }

  @Test("a page that is cached for each scheme is purged for each")
  func schemes() async throws {
    let hash = "sub vcl_hash { hash_data(req.http.X-Forwarded-Proto); }"
    try await Self.withSite(Self.rules(Self.byPurge) + hash) { site in
      let visitors: [HTTPHeaders] = [[:], ["X-Forwarded-Proto": "https"], ["X-Forwarded-Proto": "http"]]
      for headers in visitors { try await site.edition("/page", headers) }
      site.origin.edit()
      try await site.purge(Self.page("/page"))
      for headers in visitors { #expect(try await site.edition("/page", headers) == "2", "\(headers)") }
    }
  }

  @Test(
    "a VCL that refuses PURGE, or hands it to a backend that answers 200, fails the first step",
    arguments: [(rules(allowing: "192.0.2.1"), 405), ("", 0), (rules("return (pass);"), 0)])
  func refusal(rules: String, status: Int) async throws {
    try await Self.withSite(rules) { site in
      let endpoint = Endpoint(host: "127.0.0.1", port: site.port)
      await #expect(throws: VarnishError.rulesRefusePurges(endpoint, site: "one", status: status)) {
        try await site.purge()
      }
    }
  }
}
