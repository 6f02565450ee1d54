import Cluster
import Eventually
import Foundation
import FreePorts
import Logging
import NIOHTTP1
import NIOPosix
import Synchronization
import TestTraits
import Testing
import VarnishCache

@Suite("Probes of the caches in containers", .serialized, .timeLimit(.minutes(3)), .timed(.servers))
struct SiteProbeTests {
  private static func cache(port: Int, sites: [String]) -> HTTPCache {
    HTTPCache(
      CacheEndpoint(cache: "v", host: "127.0.0.1", port: port, sites: sites), delays: [],
      group: MultiThreadedEventLoopGroup.singleton, logger: Logger(label: "test"))
  }

  private static func labelled(_ varnish: Varnish, sites: [String] = []) -> VarnishCache {
    var configuration = varnish.configuration
    configuration.sites = sites
    configuration.purges = nil
    configuration.repetitionMilliseconds = 600_000
    return makeClient(configuration)
  }

  private static func findings(of cache: VarnishCache) async -> [String] {
    _ = await cache.observe()
    await cache.verify()
    return await cache.observe().findings
  }

  @Test("a cache is not settled beyond a purge that waits for its site, so a restart replays it")
  func owedPurges() async throws {
    let refuses = Atomic(true)
    let stub = try await StubPurges.start { head in
      .status(head.contains("Host: two") && refuses.load(ordering: .relaxed) ? 301 : 200)
    }
    let cache = Self.cache(port: stub.endpoint.port, sites: ["one", "two"])
    for (host, index) in [("one", 1), ("two", 2), ("one", 3)] as [(String, UInt64)] {
      try await cache.carryOut(.purge([.address(host: host, path: "/page")], through: index))
    }
    #expect(await cache.observe().settledThrough == 1)
    refuses.store(false, ordering: .relaxed)
    try await eventually("the purge is made up for") {
      await cache.verify()
      return await cache.observe().settledThrough == 3
    }
    await cache.close()
    await stub.stop()
  }

  @Test("the sites that an interrupted probe has not reached are probed at the next step")
  func interruptedProbe() async throws {
    let port = FreePorts.take()
    let isAtLastScheme = Atomic(false)
    let first = try await StubPurges.start(port: port) { head in
      guard head.hasSuffix("x-forwarded-proto: http") else { return .status(200) }
      isAtLastScheme.store(true, ordering: .relaxed)
      return .silence
    }
    let cache = Self.cache(port: port, sites: ["one", "two"])
    let step = Task { try await cache.carryOut(.purge([], through: 1)) }
    try await eventually("the first site has passed") { isAtLastScheme.load(ordering: .relaxed) }
    await first.stop()
    await #expect(throws: VarnishError.self) { try await step.value }
    let second = try await StubPurges.start(port: port) { .status($0.contains("Host: two") ? 301 : 200) }
    try await cache.carryOut(.purge([], through: 1))
    #expect(await cache.observe().findings.map { $0.contains("redirects PURGE for two") } == [true])
    await cache.close()
    await second.stop()
  }

  @Test("a site that refuses purges without their header is probed only once")
  func bareRefusals() async throws {
    let probes = Atomic(0)
    let stub = try await StubPurges.start { head in
      if head.contains("/.tercet/probe") { probes.add(1, ordering: .relaxed) }
      return .status(head.contains("x-tags:") ? 200 : 400)
    }
    let cache = Self.cache(port: stub.endpoint.port, sites: ["one"])
    let request = ForwardedPurge(host: "one", path: "/", headers: [Setting("x-tags", "7")])
    for index: UInt64 in 1...3 {
      try await cache.carryOut(.purge([.address(host: "one", path: "/"), .request(request)], through: index))
    }
    let count = probes.load(ordering: .relaxed)
    #expect(count == 1)
    #expect(await cache.observe().findings == [])
    let unknown = ForwardedPurge(host: "one", path: "/", headers: [Setting("x-other", "7")])
    try await cache.carryOut(.purge([.request(unknown)], through: 4))
    #expect(
      await cache.observe().findings.map { $0.contains("400 to a PURGE for one with x-other") } == [true])
    await cache.close()
    await stub.stop()
  }

  @Test("a URL of its own site that such a VCL answers with 400 is refused")
  func bareAddress() async throws {
    let stub = try await StubPurges.start { .status($0.contains("x-tags:") ? 200 : 400) }
    let cache = Self.cache(port: stub.endpoint.port, sites: ["one"])
    let page = Purge.address(host: "one", path: "/page")
    let tags = Purge.request(ForwardedPurge(host: "one", path: "/", headers: [Setting("x-tags", "7")]))
    try await cache.carryOut(.purge([.address(host: "foreign", path: "/page")], through: 1))
    #expect(await cache.observe().findings == [])
    try await cache.carryOut(.purge([.address(host: nil, path: "/page")], through: 2))
    #expect(await cache.observe().findings.map { $0.contains("400 to a PURGE of a URL on one") } == [true])
    for purges in [[page], [.address(host: "one", path: "/"), tags, page]] {
      await #expect(throws: VarnishError.urlRefused("Varnish refused PURGE /page")) {
        try await cache.carryOut(.purge(purges, through: 3))
      }
    }
    await cache.close()
    await stub.stop()
  }

  @Test("a URL that only Varnish's parser answers with 400 has no page, and is not refused")
  func unparsedAddress() async throws {
    let stub = try await StubPurges.start { .status($0.contains("/odd") ? 400 : 200) }
    let cache = Self.cache(port: stub.endpoint.port, sites: ["one"])
    try await cache.carryOut(.purge([.address(host: "one", path: "/odd")], through: 1))
    #expect(await cache.observe().findings == [])
    await cache.close()
    await stub.stop()
  }

  @Test("a labelled cache is tested without a purge, and again when its VCL changes", .needs("Varnish"))
  func labelledCache() async throws {
    try await Varnish.run { varnish, origin in
      let cache = Self.labelled(varnish)
      #expect(await Self.findings(of: cache) == [])
      try await varnish.load(site: "sub vcl_recv { return (synth(405)); }", isPlain: true, origin: origin)
      #expect(await Self.findings(of: cache).map { $0.hasPrefix("no HTTP port tells") } == [true])
      try await varnish.load(isPlain: false, origin: origin)
      #expect(await Self.findings(of: cache) == [])
      await cache.close()
    }
  }

  /// No purge can know what this makes of a visitor's address.
  private static let byDevice = """
    sub vcl_recv {
      if (req.http.host == "two" && req.http.User-Agent ~ "Mobile") { set req.url = "/mobile" + req.url; }
    }
    """

  private static func stayingPages(of cache: VarnishCache) async -> [String] {
    await findings(of: cache).map { String($0.prefix { $0 != ";" }) }
  }

  private static let pageStays = "a test page at two/ was still cached after its purge"

  @Test("a labelled cache's proof names a site whose pages survive, and spares real pages", .needs("Varnish"))
  func labelledProof() async throws {
    try await Varnish.run(site: Self.byDevice) { varnish, origin in
      let cache = Self.labelled(varnish, sites: ["one", "two"])
      try await Visitor.visit(port: varnish.publicPort) { visit in
        _ = try await visit.request("/", host: "one")
        // With a label, a command for the backends of all VCLs would crash Varnish 7.7.
        try await varnish.administer(["vcl.label", "spare", "boot"])
        #expect(await Self.stayingPages(of: cache) == [Self.pageStays])
        // A ban finds a page however it is hashed.
        let hash = "sub vcl_hash { hash_data(req.http.Accept-Language); }"
        try await varnish.load(site: hash, isPlain: false, origin: origin)
        #expect(await Self.findings(of: cache) == [])
        try await varnish.load(site: Self.byDevice, isPlain: false, origin: origin)
        #expect(await Self.stayingPages(of: cache) == [Self.pageStays])
        #expect(try await visit.hits("/", host: "one"))
      }
      #expect(origin.requests == 1)
      await cache.close()
    }
  }

  @Test(
    "a host that only a purge has named is proved, and again when the VCL changes", .needs("Varnish"),
    arguments: [true, false])
  func purgedHost(isLabelled: Bool) async throws {
    try await Varnish.run { varnish, origin in
      let cache = isLabelled ? Self.labelled(varnish) : varnish.client()
      try await cache.purge([(host: "two", path: "/page")])
      #expect(await Self.findings(of: cache) == [])
      try await varnish.load(site: Self.byDevice, isPlain: false, origin: origin)
      #expect(await Self.stayingPages(of: cache) == [Self.pageStays])
      #expect(origin.requests == 0)
      await cache.close()
    }
  }

  /// The findings of the last observation; guarded against the task that watches the cache.
  private final class LastFindings: Sendable {
    private let last = Mutex<[String]?>(nil)
    func take(_ seen: CacheObservation) { last.withLock { $0 = seen.findings } }
    var texts: [String]? { last.withLock { $0 } }
  }

  @Test("a labelled cache is proved for the sites that its purger gets later", .needs("Varnish"))
  func purgerSites() async throws {
    try await Varnish.run(site: Self.byDevice) { varnish, _ in
      let caches = VarnishCaches(
        own: nil, secretFile: varnish.secretFile, group: MultiThreadedEventLoopGroup.singleton,
        logger: Logger(label: "test"))
      let findings = LastFindings()
      var endpoint = CacheEndpoint(cache: "v", host: "127.0.0.1", port: varnish.commandLinePort)
      caches.set([endpoint])
      let watching = Task { await caches.run { findings.take($0) } }
      defer { watching.cancel() }
      try await eventually("it is seen") { findings.texts == [] }
      endpoint.purgerSites = ["two"]
      caches.set([endpoint])
      try await eventually("the site is named") {
        (findings.texts ?? []).contains { $0.hasPrefix(Self.pageStays) }
      }
      watching.cancel()
      await watching.value
      await caches.close()
    }
  }

  @Test("a labelled cache bans an address that its VCL rewrites for each scheme", .needs("Varnish"))
  func rewrittenByScheme() async throws {
    let site = #"sub vcl_recv { set req.url = "/by-" + req.http.X-Forwarded-Proto + req.url; }"#
    try await Varnish.run(site: site) { varnish, origin in
      let cache = Self.labelled(varnish, sites: ["one"])
      #expect(await Self.findings(of: cache) == [])
      try await Visitor.visit(port: varnish.publicPort) { visit in
        let visitors: [HTTPHeaders] = [[:], ["X-Forwarded-Proto": "https"], ["X-Forwarded-Proto": "http"]]
        for headers in visitors { _ = try await visit.request("/page", host: "one", headers: headers) }
        origin.edit()
        try await cache.purge([(host: "one", path: "/page")])
        for headers in visitors {
          #expect(
            try await visit.request("/page", host: "one", headers: headers).headers["X-Edition"] == ["2"])
        }
      }
      await cache.close()
    }
  }

  @Test("a visitor makes no test page, and no test page takes a real one's place", .needs("Varnish"))
  func visitorsMakeNoTestPages() async throws {
    let site = "sub vcl_hash { if (req.http.X-Forwarded-Proto) { hash_data(req.http.X-Forwarded-Proto); } }"
    try await Varnish.run(site: site) { varnish, _ in
      let cache = Self.labelled(varnish)
      #expect(await Self.findings(of: cache) == [])
      await cache.close()
      let probe: HTTPHeaders = ["X-Tercet-Probe": "https", "X-Tercet-Visit": "fetch"]
      var forwarded = probe
      forwarded.add(name: "X-Forwarded-For", value: "192.0.2.1")
      var marked = probe
      marked.add(name: "X-Tercet-Visiting", value: "fetch")
      try await Visitor.visit(port: varnish.publicPort) { visit in
        var statuses = [try await visit.request("/", host: "one", method: .PURGE, headers: probe).status]
        try await varnish.administer(["backend.set_health", "tercet_probes", "healthy"])
        statuses.append(try await visit.request("/", host: "one", method: .PURGE, headers: forwarded).status)
        statuses.append(try await visit.request("/", host: "one", headers: marked).status)
        statuses.append(try await visit.request("/", host: "one", method: .PURGE, headers: probe).status)
        statuses.append(
          try await visit.request("/", host: "one", headers: ["X-Forwarded-Proto": "https"]).status)
        #expect(statuses.map(\.code) == [405, 405, 200, 230, 200])
      }
    }
  }

  @Test("a labelled cache with the released tercet.vcl is purged as before", .needs("Varnish"))
  func labelledReleased() async throws {
    try await Varnish.run(shipped: "Tests/Support/Fixtures/95c5fab4/varnish") { varnish, origin in
      let cache = Self.labelled(varnish, sites: ["one"])
      try await Visitor.visit(port: varnish.publicPort) { visit in
        for path in ["/", "/page"] { _ = try await visit.request(path, host: "one") }
        #expect(await Self.findings(of: cache).map { $0.hasPrefix("no HTTP port tells") } == [true])
        try await cache.purge([(host: "one", path: "/page")])
        #expect(origin.requests == 2)
        #expect(try await visit.hits("/", host: "one"))
        #expect(try await !visit.hits("/page", host: "one"))
      }
      await cache.close()
    }
  }

  private static let purgeRule = #"sub vcl_recv { if (req.method == "PURGE") { return (purge); } }"#

  @Test(
    "behind a purger, a purge for one site shows what a new VCL does to the others", .needs("Varnish"),
    arguments: [#"req.http.host == "two""#, "req.http.host"])
  func changedRules(redirected: String) async throws {
    try await Varnish.run(site: Self.purgeRule, isPlain: true) { varnish, origin in
      let cache = Self.cache(port: varnish.publicPort, sites: ["one", "two"])
      try await cache.carryOut(.purge([.address(host: "one", path: "/page")], through: 1))
      let redirect = "sub vcl_recv { if (\(redirected)) { return (synth(301)); } }"
      try await varnish.load(site: redirect + Self.purgeRule, isPlain: true, origin: origin)
      await cache.verify()
      #expect(await cache.observe().findings.contains { $0.contains("redirects PURGE for two") })
      try await varnish.load(site: Self.purgeRule, isPlain: true, origin: origin)
      try await eventually("the problem ends") {
        await cache.verify()
        return await cache.observe().findings.isEmpty
      }
      #expect(origin.requests == 0)
      await cache.close()
    }
  }

  @Test("behind a purger, a scheme that only the new VCL accepts is purged too", .needs("Varnish"))
  func changedSchemes() async throws {
    let refusal = "sub vcl_recv { if (req.http.X-Forwarded-Proto) { return (synth(403)); } }"
    try await Varnish.run(site: refusal + Self.purgeRule, isPlain: true) { varnish, origin in
      let cache = Self.cache(port: varnish.publicPort, sites: ["one"])
      try await cache.carryOut(.purge([], through: 1))
      let hash = "sub vcl_hash { hash_data(req.http.X-Forwarded-Proto); }"
      try await varnish.load(site: hash + Self.purgeRule, isPlain: true, origin: origin)
      let step = CacheAction.Step.purge([.address(host: "one", path: "/page")], through: 2)
      try await Visitor.visit(port: varnish.publicPort) { visit in
        let https: HTTPHeaders = ["X-Forwarded-Proto": "https"]
        _ = try await visit.request("/page", host: "one", headers: https)
        origin.edit()
        try await cache.carryOut(step)
        await cache.verify()
        // This stands for the repeat.
        try await cache.carryOut(step)
        #expect(try await visit.request("/page", host: "one", headers: https).headers["X-Edition"] == ["2"])
      }
      await cache.close()
    }
  }

  @Test("behind a purger, a cache without purges gets no request")
  func idle() async throws {
    let requests = Atomic(0)
    let stub = try await StubPurges.start { _ in
      requests.add(1, ordering: .relaxed)
      return .status(200)
    }
    let cache = Self.cache(port: stub.endpoint.port, sites: ["one"])
    try await cache.carryOut(.purge([], through: 1))
    for _ in 0..<3 {
      _ = await cache.observe()
      await cache.verify()
    }
    let count = requests.load(ordering: .relaxed)
    #expect(count == 3, "the first probe, for each scheme")
    await cache.close()
    await stub.stop()
  }

  @Test("a timeout is reported, and does not end the bans of rewritten addresses", .needs("Varnish"))
  func locatorTimeout() async throws {
    let flag = FileManager.default.temporaryDirectory.appending(path: "slow-\(UUID().uuidString)")
    try Data().write(to: flag)
    defer { try? FileManager.default.removeItem(at: flag) }
    let site = """
      import std;
      import vtc;
      sub vcl_recv {
        if (req.url == "/.tercet/probe" && std.file_exists("\(flag.path)")) { vtc.sleep(7s); }
        set req.url = "/inner" + req.url;
      }
      """
    try await Varnish.run(site: site) { varnish, _ in
      let cache = Self.labelled(varnish)
      try await cache.purge([(host: "one", path: "/first")])
      #expect(await cache.observe().findings.contains { $0.contains("did not answer during a purge") })
      try FileManager.default.removeItem(at: flag)
      try await eventually("the port answers") {
        await Self.findings(of: cache).allSatisfy { !$0.hasPrefix("purging cannot be tested") }
      }
      try await Visitor.visit(port: varnish.publicPort) { visit in
        _ = try await visit.request("/page", host: "one")
        try await cache.purge([(host: "one", path: "/page")])
        #expect(try await !visit.hits("/page", host: "one"))
      }
      await cache.close()
    }
  }
}
