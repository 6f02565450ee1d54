import Cluster
import Eventually
import Logging
import NIOHTTP1
import NIOPosix
import TestTraits
import Testing
import VarnishCache

@Suite(
  "The site's rules decide what a purge means", .serialized, .timeLimit(.minutes(3)), .needs("Varnish"),
  .timed(.servers))
struct SiteMeaningTests {
  /// How a purge reaches Varnish.
  enum Way: CaseIterable {
    /// The client sends it to a Varnish without Tercet, which shows the expected result.
    case plain
    case node
    case purger
    /// In a container with the label `tercet.cache`.
    case labelled

    static let withHeaders = [plain, node, purger]
  }

  private struct Page {
    var path: String
    var host = "one"
    var headers: HTTPHeaders = [:]
  }

  private static let https: HTTPHeaders = ["X-Forwarded-Proto": "https"]
  private static let purgeRule = #"sub vcl_recv { if (req.method == "PURGE") { return (purge); } }"#

  private static func editions(of pages: [Page], in varnish: Varnish) async throws -> [String] {
    try await Visitor.visit(port: varnish.publicPort) { visit in
      var editions: [String] = []
      for page in pages {
        editions += try await visit.request(page.path, host: page.host, headers: page.headers).headers[
          "X-Edition"]
      }
      return editions
    }
  }

  /// Caches the pages and edits them. Returns their editions after the purges.
  private static func editions(
    of pages: [Page], site: String, after requests: [Page], listing listed: [String] = [], by way: Way
  ) async throws -> [String] {
    var after: [String] = []
    try await Varnish.run(site: site, isPlain: way == .plain || way == .purger) { varnish, origin in
      _ = try await editions(of: pages, in: varnish)
      origin.edit()
      let fetched = origin.requests
      let purges = requests.flatMap { request -> [Purge] in
        let headers = listed.flatMap { name in request.headers[name].map { Setting(name, $0) } }
        let forwarded = Purge.request(
          ForwardedPurge(host: request.host, path: request.path, headers: headers))
        return [.address(host: request.host, path: request.path)] + (headers.isEmpty ? [] : [forwarded])
      }
      switch way {
      case .plain:
        try await Visitor.visit(port: varnish.publicPort) { visit in
          for request in requests {
            _ = try await visit.request(
              request.path, host: request.host, method: .PURGE, headers: request.headers)
          }
        }
      case .node, .labelled:
        var configuration = varnish.configuration
        if way == .labelled { configuration.purges = nil }
        let cache = makeClient(configuration)
        #expect(try await cache.carryOut(.purge(purges, through: 1)) == nil)
        #expect(await cache.observe().findings == [])
        await cache.close()
      case .purger:
        let sites = Set(requests.map(\.host)).sorted()
        let cache = HTTPCache(
          CacheEndpoint(
            cache: "v", host: "127.0.0.1", port: varnish.publicPort, sites: sites),
          delays: [], group: MultiThreadedEventLoopGroup.singleton, logger: Logger(label: "test"))
        #expect(try await cache.carryOut(.purge(purges, through: 1)) == nil)
        #expect(await cache.observe().findings == [])
        await cache.close()
      }
      #expect(origin.requests == fetched, "no purge and no probe reaches the backend")
      after = try await editions(of: pages, in: varnish)
    }
    return after
  }

  @Test("WordPress purges by a regular expression", arguments: Way.withHeaders)
  func wordPress(way: Way) async throws {
    let site = """
      sub vcl_recv {
        if (req.method == "PURGE" && req.http.X-Purge-Method == "regex") {
          ban("req.url ~ " + req.url + " && req.http.host == " + req.http.host);
          return (synth(200));
        }
      }
      """
    let editions = try await Self.editions(
      of: [Page(path: "/a"), Page(path: "/b"), Page(path: "/a", host: "two")], site: site + Self.purgeRule,
      after: [Page(path: "/.*", headers: ["X-Purge-Method": "regex"])], listing: ["x-purge-method"], by: way)
    #expect(editions == ["2", "2", "1"])
  }

  @Test("Magento purges by tags in a header, and refuses a purge without it", arguments: Way.withHeaders)
  func magento(way: Way) async throws {
    let site = """
      sub vcl_recv {
        if (req.method == "PURGE") {
          if (!req.http.X-Magento-Tags-Pattern) { return (synth(400)); }
          ban("obj.http.X-Magento-Tags ~ " + req.http.X-Magento-Tags-Pattern);
          return (synth(200));
        }
      }
      """
    let editions = try await Self.editions(
      of: [7, 70].map { Page(path: "/\($0)", headers: ["X-Tag-X-Magento-Tags": "shop,item_\($0)"]) },
      site: site,
      after: [Page(path: "/", headers: ["X-Magento-Tags-Pattern": "((^|,)item_7(,|$))"])],
      listing: ["x-magento-tags-pattern"], by: way)
    #expect(editions == ["2", "1"])
  }

  @Test(
    "the site's rewriting and hashing apply",
    arguments: [
      #"sub vcl_recv { set req.http.host = regsub(req.http.host, ":[0-9]+$", ""); }"#,
      "import std; sub vcl_recv { set req.url = std.querysort(req.url); }",
      "import std; sub vcl_recv { if (req.restarts == 0) { set req.url = std.querysort(req.url); } }",
      "sub vcl_hash { hash_data(req.http.X-Forwarded-Proto); }",
    ], Way.allCases)
  func rewriting(site: String, way: Way) async throws {
    let purged = ["/1", "/list?b=2&a=1", "/3"].map { Page(path: $0, host: "one:8443", headers: Self.https) }
    let editions = try await Self.editions(
      of: purged + [Page(path: "/stays", host: "one:8443")], site: site + Self.purgeRule, after: purged,
      by: way)
    #expect(editions == ["2", "2", "2", "1"])
  }

  @Test(
    "every copy goes if the VCL hashes a visitor's header, also under a rewritten address",
    arguments: [
      "hash_data(req.http.Cookie);", "hash_data(req.http.Accept-Language);",
      #"if (req.http.Cookie ~ "currency=") { hash_data(regsub(req.http.Cookie, ".*currency=([^;]*).*", "\1")); }"#,
    ], [Way.node, .labelled])
  func hashedVisitors(hash: String, way: Way) async throws {
    let site = """
      import std;
      sub vcl_recv { set req.url = std.querysort(req.url); return (hash); }
      sub vcl_hash { \(hash) }
      """
    let purged = ["/1", "/list?b=2&a=1"].map { Page(path: $0) }
    let visitors: [HTTPHeaders] = [[:], ["Cookie": "currency=EUR", "Accept-Language": "fr"]]
    let copies = purged.flatMap { page in visitors.map { Page(path: page.path, headers: $0) } }
    let others = [
      Page(path: "/stays", headers: visitors[1]), Page(path: "/1", host: "two", headers: visitors[1]),
    ]
    let editions = try await Self.editions(of: copies + others, site: site, after: purged, by: way)
    #expect(editions == ["2", "2", "2", "2", "1", "1"])
  }

  @Test(
    "with tercet.vcl a site needs no PURGE rule, and no purge reaches its backend",
    arguments: [
      #"sub vcl_recv { if (req.restarts == 0) { set req.url = "/inner" + req.url; } }"#,
      #"sub vcl_recv { if (!req.http.X-Again) { set req.http.X-Again = "1"; return (restart); } }"#,
      """
      sub vcl_recv {
        if (req.http.X-Forwarded-Proto != "https") { return (synth(301)); }
        if (req.url == "/pass") { return (pass); }
        if (req.url == "/pipe") { return (pipe); }
      }
      sub vcl_hash { hash_data(req.http.X-Forwarded-Proto); }
      """,
    ])
  func withoutRule(site: String) async throws {
    let pages = ["/1", "/2", "/stays"].map { Page(path: $0, headers: Self.https) }
    let others = [Page(path: "/pass"), Page(path: "/pipe"), Page(path: "/x", headers: ["X-Key": "1"])]
    let editions = try await Self.editions(
      of: pages, site: site, after: others + pages.dropLast(), listing: ["x-key"], by: .node)
    #expect(editions == ["2", "2", "1"])
  }

  @Test("a request that came through a proxy cannot ask where a page is cached")
  func locating() async throws {
    try await Varnish.run { varnish, _ in
      try await Visitor.visit(port: varnish.publicPort) { visit in
        let forwarded: HTTPHeaders = ["X-Tercet-As": "locate", "X-Forwarded-For": "192.0.2.1"]
        let refused = try await visit.request("/", host: "one", method: .PURGE, headers: forwarded)
        #expect(refused.status == .methodNotAllowed)
        let page = try await visit.request("/", host: "one", headers: ["X-Tercet-Locating": "yes"])
        #expect(page.status == .ok)
      }
    }
  }

  @Test("a page that was being fetched under its rewritten address does not stay")
  func fetchUnderWay() async throws {
    try await Varnish.run(site: #"sub vcl_recv { set req.url = "/inner" + req.url; }"#) { varnish, origin in
      let cache = varnish.client()
      async let slow = Self.editions(of: [Page(path: "/slow", headers: ["X-Hold": "1"])], in: varnish)
      try await eventually("the fetch is under way") { origin.heldCount == 1 }
      origin.edit()
      try await cache.purge([(host: "one", path: "/slow")])
      origin.release()
      #expect(try await slow == ["1"])
      try await eventually("the old edition is gone") {
        try await Self.editions(of: [Page(path: "/slow")], in: varnish) == ["2"]
      }
      await cache.close()
    }
  }

  @Test("the proof names a site whose pages survive a purge, and is repeated when the VCL changes")
  func proof() async throws {
    let site = """
      sub vcl_recv {
        if (req.http.host == "two" && req.http.Cookie) { set req.url = "/members" + req.url; }
        return (hash);
      }
      """
    try await Varnish.run(site: site) { varnish, origin in
      var configuration = varnish.configuration
      configuration.sites = ["one", "two"]
      let cache = makeClient(configuration)
      func findings() async -> [String] {
        _ = await cache.observe()
        await cache.verify()
        return await cache.observe().findings
      }
      #expect(await findings().map { $0.hasPrefix("a test page at two/ was still cached") } == [true])
      try await varnish.load(isPlain: false, origin: origin)
      #expect(await findings() == [])
      #expect(origin.requests == 0)
      try await varnish.load(isPlain: true, origin: origin)
      #expect(await findings().map { $0.hasPrefix("purging cannot be tested") } == [true])
      await cache.close()
    }
  }

  @Test("the proof accepts a site that is written with capitals")
  func proofWithCapitals() async throws {
    // This skips the built-in rules, which would write the host in lower case.
    let site = "sub vcl_recv { return (hash); }"
    let pages = [Page(path: "/1"), Page(path: "/stays")]
    let editions = try await Self.editions(
      of: pages, site: site, after: [Page(path: "/1", host: "One")], by: .node)
    #expect(editions == ["2", "1"])
  }

  @Test("pages that were cached under a VCL without tercet.vcl do not escape later purges")
  func correctedRules() async throws {
    try await Varnish.run { varnish, origin in
      let cache = varnish.client()
      let pages = [Page(path: "/by-path"), Page(path: "/by-id", headers: ["X-Tag-X-Ids-Involved": "#u1#"])]
      _ = try await Self.editions(of: [Page(path: "/stays")], in: varnish)
      try await cache.purge([(host: nil, path: "/first")])
      try await varnish.load(isPlain: true, origin: origin)
      _ = try await Self.editions(of: pages, in: varnish)
      try await varnish.load(isPlain: false, origin: origin)
      origin.edit()
      try await cache.carryOut(
        .purge([.address(host: nil, path: "/by-path"), .key(name: "u1", soft: false)], through: 1))
      #expect(try await Self.editions(of: pages + [Page(path: "/stays")], in: varnish) == ["2", "2", "1"])
      await cache.close()
    }
  }

  @Test(
    "an ID that a 304 adds to a page purges it, and so does the page's own xkey", arguments: ["u2", "own"])
  func revalidated(key: String) async throws {
    let site = """
      sub vcl_backend_response {
        if (!beresp.was_304) { set beresp.ttl = 1ms; set beresp.grace = 0s; set beresp.keep = 1h; }
        set beresp.http.X-Revalidated = beresp.was_304;
      }
      """
    try await Varnish.run(site: site) { varnish, _ in
      let cache = varnish.client()
      try await Visitor.visit(port: varnish.publicPort) { visit in
        _ = try await visit.request(
          "/", host: "one",
          headers: ["X-Tag-ETag": "\"1\"", "X-Tag-X-Ids-Involved": "#u1#", "X-Tag-xkey": "own"])
        try await eventually("the page is revalidated") {
          try await visit.request("/", host: "one", headers: ["X-Tag-X-Ids-Involved": "#u1##u2#"])
            .headers["X-Revalidated"] == ["true"]
        }
        #expect(try await visit.hits("/", host: "one"))
        try await cache.carryOut(.purge([.key(name: key, soft: false)], through: 1))
        #expect(try await !visit.hits("/", host: "one"))
      }
      await cache.close()
    }
  }

  @Test("a 304 without IDs leaves a page its own, also if the site's rules remove their header")
  func revalidatedWithoutIDs() async throws {
    let site = """
      sub vcl_backend_response {
        unset beresp.http.X-Ids-Involved;
        if (!beresp.was_304) { set beresp.ttl = 1ms; set beresp.grace = 0s; set beresp.keep = 1h; }
        set beresp.http.X-Revalidated = beresp.was_304;
      }
      """
    try await Varnish.run(site: site) { varnish, _ in
      let cache = varnish.client()
      try await Visitor.visit(port: varnish.publicPort) { visit in
        _ = try await visit.request(
          "/", host: "one", headers: ["X-Tag-ETag": "\"1\"", "X-Tag-X-Ids-Involved": "#u1#"])
        try await eventually("the page is revalidated") {
          try await visit.request("/", host: "one").headers["X-Revalidated"] == ["true"]
        }
        #expect(try await visit.hits("/", host: "one"))
        try await cache.carryOut(.purge([.key(name: "u1", soft: false)], through: 1))
        #expect(try await !visit.hits("/", host: "one"))
      }
      await cache.close()
    }
  }

  @Test("an import that purges 25,000 tags leaves the other pages")
  func manyTags() async throws {
    try await Varnish.run { varnish, origin in
      var configuration = varnish.configuration
      configuration.repetitionMilliseconds = 3_000
      configuration.fetchTimeoutMilliseconds = 6_000
      let cache = makeClient(configuration)
      func tag(_ number: Int) -> String { String(repeating: "f", count: 27) + String(number) }
      let pages = [Page(path: "/stays"), Page(path: "/tagged", headers: ["X-Tag-xkey": tag(7)])]
      _ = try await Self.editions(of: pages, in: varnish)
      origin.edit()
      for step in 1...25 {
        let keys = (0..<1_000).map { Purge.key(name: tag((step - 1) * 1_000 + $0), soft: false) }
        #expect(try await cache.carryOut(.purge(keys, through: UInt64(step))) == nil)
      }
      try await eventually("the repeats are done") { await cache.observe().settledThrough == 25 }
      #expect(try await Self.editions(of: pages, in: varnish) == ["1", "2"])
      await cache.close()
    }
  }

  @Test("a node with the released tercet.vcl is purged as before, and says that it drops headers")
  func released() async throws {
    try await Varnish.run(shipped: "Tests/Support/Fixtures/95c5fab4/varnish") { varnish, origin in
      let cache = varnish.client()
      let pages =
        ["/1", "/2", "/any", "/stays"].map { Page(path: $0) } + [
          Page(path: "/k", headers: ["X-Tag-xkey": "k"])
        ]
      _ = try await Self.editions(of: pages, in: varnish)
      origin.edit()
      let purges: [Purge] = [
        .address(host: "one", path: "/1"), .address(host: "one", path: "/2"),
        .address(host: nil, path: "/any"),
        .key(name: "k", soft: false),
      ]
      #expect(try await cache.carryOut(.purge(purges, through: 1)) == nil)
      await cache.verify()
      #expect(await cache.observe().findings == [])
      #expect(origin.requests == pages.count)
      #expect(try await Self.editions(of: pages, in: varnish) == ["2", "2", "2", "1", "2"])
      let request = ForwardedPurge(host: "one", path: "/", headers: [Setting("x-key", "secret")])
      try await cache.carryOut(.purge([.request(request)], through: 2))
      #expect(await cache.observe().findings.map { $0.contains("too old to pass on x-key;") } == [true])
      await cache.close()
    }
  }
}
