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

  private func serve(_ body: () async throws -> Void) async throws {
    let purger = Purger(
      service: ProvidedService(name: "purger"), cache: "varnish", port: 80, sites: ["a", "b"])
    let varnish = Cluster.Service(name: "varnish", template: TaskTemplate(image: "v"))
    manager.decide(.network(.enable(NetworkSettings())))
    manager.decide(.network(.activate(NetworkSettings())))
    try #require(
      manager.decide(.deploy(Stack(name: "site", services: [varnish], purger: purger))).outcome == .accepted)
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
