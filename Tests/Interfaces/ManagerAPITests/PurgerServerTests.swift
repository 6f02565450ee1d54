import Cluster
import Eventually
import FakeManager
import Foundation
import Manager
import NIOCore
import NIOPosix
import ServerSupport
import ServiceLifecycle
import TestTraits
import Testing
import ZoneEndpoint

@Suite("The purger's socket", .timeLimit(.minutes(2)), .timed(.clients))
struct PurgerServerTests {
  private let manager = FakeManager()
  private let path = "/tmp/purger-\(UUID().uuidString.prefix(8)).sock"

  private func serve(
    listing headers: [String]? = nil, isLabelled: Bool = false, _ body: () async throws -> Void
  ) async throws {
    try manager.deployPurger(sites: ["a", "b"], headers: headers, isLabelled: isLabelled)
    let server = PurgerServer(
      path: path, socketGroup: "root", node: "a", gateway: manager, registry: MetricsRegistry(),
      logger: RunningServer.quiet)
    let group = ServiceGroup(services: [server], logger: RunningServer.quiet)
    defer { unlink(path) }
    async let running: Void = group.run()
    try await body()
    await group.triggerGracefulShutdown()
    try await running
  }

  private func status(_ line: String, _ header: String = "x-tercet-purger: site") async throws -> Int? {
    var connection: RawConnection?
    try await eventually {
      connection = try? await RawConnection.open(SocketAddress(unixDomainSocketPath: path))
      return connection != nil
    }
    await connection?.send(
      "\(line) HTTP/1.1\r\nHost: purger\r\nX-Forwarded-For: 172.16.4.2\r\n\(header)\r\nConnection: close\r\n\r\n"
    )
    return Int(try await connection?.untilClosed().dropFirst(9).prefix(3) ?? "")
  }

  @Test("a PURGE is committed for the stack's sites, and nothing else of the zone endpoint is offered")
  func requests() async throws {
    try await serve { () async throws in
      #expect(try await status("PURGE /news") == 200)
      #expect(try await status("GET /healthz") == 200)
      for line in ["GET /metrics", "GET /primary", "POST /v1/purge", "DELETE /"] {
        #expect(try await status(line) == 405, "\(line)")
      }
      #expect(try await status("PURGE /x", "x-tercet-purger: unknown") == 503)
      #expect(try await status("PURGE /x", "Accept: */*") == 400)
      #expect(
        manager.purgeCalls == [[.address(host: "a", path: "/news"), .address(host: "b", path: "/news")]])
      #expect(try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int == 0o660)
      manager.fail(with: .noQuorum)
      manager.see { $0.isCurrent = false }
      #expect(try await status("PURGE /news") == 503)
      #expect(try await status("GET /healthz") == 503)
    }
  }

  /// The status of a purge with these headers, and the names of those that the stack's caches get.
  private func purge(with headers: String...) async throws -> (status: Int?, passed: [String]) {
    let status = try await status("PURGE /", (["x-tercet-purger: site"] + headers).joined(separator: "\r\n"))
    let purges = try #require(manager.purgeCalls.last)
    #expect(purges.contains(.address(host: "a", path: "/")))
    var passed: [String] = []
    for case .request(let request) in purges {
      #expect(request.stack == "site")
      passed += request.headers.map(\.name)
    }
    return (status, passed)
  }

  @Test("the stack's caches get keys and unknown headers without a list, but no credential")
  func unlistedHeaders() async throws {
    try await serve { () async throws in
      let credentials = "Authorization: 1\r\nProxy-Authorization: 2\r\nCookie: 3\r\nX-Auth-Token: 4"
      #expect(try await purge(with: credentials, "traceparent: 1") == (200, []))
      #expect(try await purge(with: credentials, "X-Purge-Method: regex") == (200, ["x-purge-method"]))
      #expect(try await purge(with: "xkey: one two") == (200, ["xkey"]))
      #expect(manager.purgeCalls.last?.first == .key(name: "one", soft: false))
    }
  }

  @Test(
    "a header that Varnish could not take fails the purge, unless it has keys, which are committed anyway")
  func unfitHeaders() async throws {
    try await serve { () async throws in
      let long = (1...2_000).map { "key\($0)" }.joined(separator: " ")
      #expect(try await purge(with: "X-Tags: \(long)") == (422, []))
      #expect(try await purge(with: "Cache.Tags: 1") == (422, []))
      #expect(try await purge(with: (1...33).map { "X-\($0): 1" }.joined(separator: "\r\n")) == (422, []))
      #expect(try await purge(with: "xkey: \(long)", "X-Tags: 1") == (200, ["x-tags"]))
    }
  }

  @Test("only a listed header may flush a labelled cache")
  func labelledCache() async throws {
    try await serve(listing: ["x-tags"], isLabelled: true) { () async throws in
      #expect(try await purge(with: "X-Purge-Method: regex") == (422, []))
      #expect(try await purge(with: "X-Tags: 1") == (200, ["x-tags"]))
      #expect(try await purge(with: "xkey: 1", "traceparent: 1") == (200, ["xkey"]))
    }
  }

  @Test("a blocked path does not end the server, which listens once the path is free")
  func blocked() async throws {
    try "a file".write(toFile: path, atomically: false, encoding: .utf8)
    try await serve { () async throws in
      try await Task.sleep(for: .milliseconds(500))
      #expect(try String(contentsOfFile: path, encoding: .utf8) == "a file")
      unlink(path)
      #expect(try await status("GET /healthz") == 200)
    }
  }

  private static let long = "/VirtualHostBase/https/a/Plone/VirtualHostRoot/news"

  @Test(
    "a request purges its own path and the one that cluster-purger would forward",
    arguments: [
      ("/news?b=1", ["/news?b=1", "/news"]), ("http://purger/news", ["/news"]),
      ("/%40%40images/a%20b", ["/%40%40images/a%20b", "/@@images/a%20b"]),
      ("/@@purgebyid/f00", ["/@@purgebyid/f00"]), (long, [long, "/news"]),
    ])
  func spellings(target: String, paths: [String]) throws {
    let purges = try PurgeTarget.purges(target: target, forPurgerOf: ["a"])
    #expect(purges.compactMap { if case .address("a", let path) = $0 { path } else { nil } } == paths)
  }
}

extension FakeManager {
  /// Deploys the stack `site`, whose purger names its service `varnish`.
  func deployPurger(sites: [String], headers: [String]?, isLabelled: Bool) throws {
    let purger = Purger(
      service: ProvidedService(name: "purger"), cache: "varnish", port: 80, sites: sites, headers: headers)
    let labels = isLabelled ? [Setting(Cluster.Service.cacheLabel, "true")] : []
    let varnish = Cluster.Service(name: "varnish", template: TaskTemplate(image: "v"), labels: labels)
    decide(.raise(.current))
    decide(.network(.enable(NetworkSettings())))
    decide(.network(.activate(NetworkSettings())))
    try #require(
      decide(.deploy(Stack(name: "site", services: [varnish], purger: purger))).outcome == .accepted)
  }
}
