import Cluster
import Eventually
import Foundation
import LoadBalancer
import TestTraits
import Testing

@Suite(
  "Database addresses on a real HAProxy", .serialized, .timeLimit(.minutes(3)), .needs("root and HAProxy"),
  .timed(.proxies))
struct DatabaseAddressTests {
  private let servers: [Origin]

  init() async throws { servers = [try await Origin("a"), try await Origin("b")] }

  private func commit(on node: ProxyNode, epoch: UInt64, primary: String?, secondary: String? = nil)
    async throws
  {
    setRoles(on: node, epoch: epoch, primary: primary, secondary: secondary)
    try await node.apply()
  }

  private func setRoles(on node: ProxyNode, epoch: UInt64, primary: String?, secondary: String? = nil) {
    node.routing.databases = [
      .init(
        name: "plone", address: node.serviceAddress(1), replicaAddress: node.serviceAddress(2),
        servers: servers.map(\.server), epoch: epoch, primary: primary, secondary: secondary)
    ]
  }

  /// A task may have moved to a reachable peer, so the router waits 600 ms for the next checks.
  private func waitsBeforeRefusing(_ node: ProxyNode) async throws -> Bool {
    let began = ContinuousClock.now
    #expect(try await node.visit().request().status == 503)
    return ContinuousClock.now - began > .milliseconds(500)
  }

  @Test("a failover closes the sessions of all workers and holds new ones until there is a primary")
  func failover() async throws {
    try await ProxyNode.run(1) { nodes in
      let node = nodes[0]
      try await commit(on: node, epoch: 1, primary: "b", secondary: "a")
      let old = try await node.connect(5432)
      #expect(try await old.ping() == "b")
      try await node.reload()
      let current = try await node.connect(5432)
      try await idle()
      for session in [old, current] { #expect(try await session.ping() == "b") }

      try await commit(on: node, epoch: 2, primary: nil)
      for session in [old, current] { #expect(try await session.ping() == "") }
      let held = try await node.connect(5432)
      try await idle()
      try await commit(on: node, epoch: 3, primary: "a")
      #expect(try await held.ping() == "a")
      #expect(try await node.connect(5433).ping() == "")
    }
  }

  @Test("the replica address leads to the secondary, or else to the primary")
  func replica() async throws {
    try await ProxyNode.run(1) { nodes in
      let node = nodes[0]
      try await commit(on: node, epoch: 1, primary: "a", secondary: "b")
      let writer = try await node.connect(5432)
      let reader = try await node.connect(5432, address: 2)
      #expect(try await reader.ping() == "b")
      try await commit(on: node, epoch: 2, primary: "a")
      #expect(try await reader.ping() == "")
      #expect(try await writer.ping() == "a")
      #expect(try await node.connect(5432, address: 2).ping() == "a")
    }
  }

  @Test("a node without tercetd follows a failover, and never returns to an older epoch")
  func following() async throws {
    try await ProxyNode.run(3) { nodes in
      for node in nodes { try await commit(on: node, epoch: 5_000, primary: "a", secondary: "b") }
      let stale = try await nodes[0].connect(5432)
      #expect(try await stale.ping() == "a")
      try await commit(on: nodes[1], epoch: 5_002, primary: "b")
      try await eventually("the session to the former primary is closed") { !stale.isOpen }
      let session = try await nodes[0].connect(5432)
      #expect(try await session.ping() == "b")

      try nodes[1].fallSilent()
      try await commit(on: nodes[0], epoch: 5_001, primary: nil)
      try await nodes[0].reload()
      try await idle()
      #expect(try await session.ping() == "b")
      #expect(try await nodes[0].connect(5432).ping() == "b")
    }
  }

  @Test("a peer that lacks the database keeps its last roles, and counts as reachable until it falls silent")
  func peerWithoutDatabase() async throws {
    try await ProxyNode.run(2) { nodes in
      try await commit(on: nodes[1], epoch: 2, primary: "b")
      setRoles(on: nodes[0], epoch: 1, primary: "a")
      try await nodes[0].publish([]) { $0.applicationProtocol = .http }
      try await eventually("the node follows its peer") { try await nodes[0].connect(5432).ping() == "b" }
      nodes[1].routing.databases = []
      try await nodes[1].apply()
      try await idle()
      #expect(try await nodes[0].connect(5432).ping() == "b")

      try await eventually("a request waits") { try await waitsBeforeRefusing(nodes[0]) }
      try nodes[1].fallSilent()
      try await eventually("a request is refused at once") { try await !waitsBeforeRefusing(nodes[0]) }
    }
  }

  @Test("a peer that falls silent in the middle of a check is unreachable before the check has failed")
  func silenceDuringCheck() async throws {
    try await ProxyNode.run(2) { nodes in
      for node in nodes { try await commit(on: node, epoch: 1, primary: "a") }
      try await nodes[0].publish([]) { $0.applicationProtocol = .http }
      try await idle()
      try await eventually("a request waits") { try await waitsBeforeRefusing(nodes[0]) }
      try nodes[1].stopAnswering()
      try await idle()
      // The third check times out after 3.1 s at the earliest. A busy machine may delay a single request.
      var waits = 0
      for _ in 1...3 where try await waitsBeforeRefusing(nodes[0]) { waits += 1 }
      #expect(waits < 3)
    }
  }

  @Test("a slow change keeps sessions to a primary that a peer has just named", arguments: [false, true])
  func overtakenChange(reloads: Bool) async throws {
    try await ProxyNode.run(2) { nodes in
      for node in nodes { try await commit(on: node, epoch: 1, primary: nil) }
      let check = nodes[0].haproxy.directory.appending(path: "check").path
      let script = "#!/bin/sh\ntouch $0.runs\nwhile [ -e $0.runs ]; do sleep 0.05; done\n"
      try #require(
        FileManager.default.createFile(
          atPath: check, contents: Data(script.utf8), attributes: [.posixPermissions: 0o755]))
      setRoles(on: nodes[0], epoch: 2, primary: nil)
      if reloads { nodes[0].addUnrelatedService() }
      let slow = nodes[0].secondBalancer { $0.program = check }
      let balancing = nodes[0].balancing
      async let change: Void = slow.carryOut(balancing)
      try await eventually("the file is being checked") {
        FileManager.default.fileExists(atPath: check + ".runs")
      }

      try await commit(on: nodes[1], epoch: 3, primary: "a")
      let session = try await nodes[0].connect(5432)
      #expect(try await session.ping() == "a")
      try await idle()
      try FileManager.default.removeItem(atPath: check + ".runs")
      try await change
      #expect(try await session.ping() == "a")
    }
  }
}
