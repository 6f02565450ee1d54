import Cluster
import Eventually
import Foundation
import FreePorts
import Logging
import NIOPosix
import Synchronization
import TestTraits
import Testing
import VarnishCache

@Suite("Probes of the caches in containers", .serialized, .timeLimit(.minutes(3)), .timed(.servers))
struct SiteProbeTests {
  private static func cache(port: Int, sites: [String], headers: [String] = []) -> HTTPCache {
    HTTPCache(
      CacheEndpoint(cache: "v", host: "127.0.0.1", port: port, sites: sites, headers: headers), delays: [],
      group: MultiThreadedEventLoopGroup.singleton, logger: Logger(label: "test"))
  }

  private static func labelled(_ varnish: Varnish) -> VarnishCache {
    var configuration = varnish.configuration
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
      if head.contains("tercet-probe") { probes.add(1, ordering: .relaxed) }
      return .status(head.contains("x-tags:") ? 200 : 400)
    }
    let cache = Self.cache(port: stub.endpoint.port, sites: ["one"], headers: ["x-tags"])
    let request = ForwardedPurge(host: "one", path: "/", headers: [Setting("x-tags", "7")])
    for index: UInt64 in 1...3 {
      try await cache.carryOut(.purge([.address(host: "one", path: "/"), .request(request)], through: index))
    }
    let count = probes.load(ordering: .relaxed)
    #expect(count == 1)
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
