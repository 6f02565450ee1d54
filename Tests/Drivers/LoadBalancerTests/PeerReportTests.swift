import Cluster
import Eventually
import Foundation
import TestTraits
import Testing

@testable import LoadBalancer

/// Between its changes, no test calls a driver: HAProxy works as it does while tercetd is stopped.
@Suite(
  "The one exchange between two nodes, on a real HAProxy", .serialized, .timeLimit(.minutes(3)),
  .needs("root and HAProxy"), .timed(.proxies))
struct PeerReportTests {
  private let servers: [Origin]

  init() async throws { servers = [try await Origin("a"), try await Origin("b")] }

  /// Site N has its database at the service address 3N + 1.
  private func setSites(_ count: Int, on node: ProxyNode, epoch: UInt64 = 1, primary: String = "a") {
    node.routing.databases = (0..<count).map { site in
      .init(
        name: "db\(site)", address: node.serviceAddress(3 * site + 1),
        replicaAddress: node.serviceAddress(3 * site + 2), servers: servers.map(\.server), epoch: epoch,
        primary: primary, secondary: nil)
    }
    node.routing.services = (0..<count).map {
      .init(name: "web\($0)", address: node.serviceAddress(3 * $0 + 3), servers: [])
    }
  }

  /// The connections that each frontend has accepted.
  private func connections(of node: ProxyNode) async throws -> [String: Int] {
    let rows = try StatisticsRow.read(try await node.balancer.worker.ask("show stat -1 1 -1"), from: "")
    return Dictionary(uniqueKeysWithValues: rows.map { ($0.proxy, $0.totalSessions) })
  }

  /// Makes a node answer its peers as version 0.5.0 does.
  private func stopReporting(_ node: ProxyNode) async throws {
    let text = try node.haproxy.text()
    try #require(text.contains("acl report path /report"))
    try text.replacing("acl report path /report", with: "acl report always_false")
      .write(toFile: node.haproxy.file, atomically: true, encoding: .utf8)
    try await node.balancer.master.reload()
  }

  @Test("twenty idle sites share one check between two nodes, and one sweep")
  func idleSites() async throws {
    try await ProxyNode.run(2) { nodes in
      for node in nodes {
        setSites(20, on: node)
        try await node.apply()
      }
      try await idle()
      let began = ContinuousClock.now
      let before = try await connections(of: nodes[0])
      try await idle()
      let checks = try await connections(of: nodes[0]).merging(before, uniquingKeysWith: -)
      let rounds = Int((ContinuousClock.now - began) / .milliseconds(250)) + 1
      #expect((1...rounds).contains(checks["tercet:status"] ?? 0))
      // At each of the two addresses, the server without a role is checked once a second.
      #expect((1...rounds + 40 * (rounds / 4 + 1)).contains(checks["tercet:roles"] ?? 0))
    }
  }

  @Test("a node follows the failovers of twenty databases, and keeps the sessions of another")
  func failovers() async throws {
    try await ProxyNode.run(2) { nodes in
      for node in nodes {
        setSites(21, on: node)
        try await node.apply()
      }
      var sessions: [Connection] = []
      for site in 0...20 { sessions.append(try await nodes[0].connect(5432, address: 3 * site + 1)) }
      for session in sessions { #expect(try await session.ping() == "a") }
      try await idle()
      let unchanged = nodes[1].routing.databases[20]
      setSites(21, on: nodes[1], epoch: 2, primary: "b")
      nodes[1].routing.databases[20] = unchanged
      try await nodes[1].apply()
      try await eventually("the sessions to the former primaries are closed") {
        !sessions[..<20].contains(where: \.isOpen)
      }
      for site in 0..<20 {
        #expect(try await nodes[0].connect(5432, address: 3 * site + 1).ping() == "b")
      }
      #expect(try await sessions[20].ping() == "a")
    }
  }

  @Test("requests avoid a node whose last task has died, and return when a task listens again")
  func deadTask() async throws {
    try await ProxyNode.run(3) { nodes in
      let near = try await Origin("1_80")
      let far = try await Origin("2_80")
      nodes[0].routing.peers[0].isInSameZone = true
      for (node, tasks) in zip(nodes, [[], [near], [far]]) {
        try await node.publish(tasks) { $0.elsewhere = [] }
      }
      try await eventually("the own zone serves") { try await nodes[0].visit().request()["server"] == "1_80" }
      try await near.stop()
      try await eventually("the node gets no request") {
        let before = try await connections(of: nodes[1])["tercet:peers"]
        let server = try await nodes[0].visit().request()["server"]
        return try await connections(of: nodes[1])["tercet:peers"] == before && server == "2_80"
      }
      let again = try await Origin("1_80", port: near.server.port)
      try await eventually("it serves again") { try await nodes[0].visit().request()["server"] == "1_80" }
      withExtendedLifetime((far, again)) {}
    }
  }

  @Test("peers of one tier share the requests of a node without a task")
  func sharing() async throws {
    try await ProxyNode.run(3) { nodes in
      let tasks = [try await nodes[1].startTask(1), try await nodes[2].startTask(2)]
      for (node, task) in zip(nodes[1...], tasks) { try await node.serve([task]) }
      try await nodes[0].serve([])
      try await idle()
      var clients: [Connection] = []
      for count in 1...10 {
        clients.append(try await nodes[0].connect())
        try await clients[count - 1].send("GET /slow HTTP/1.1\r\nhost: example.org\r\n\r\n")
        try await eventually("the request arrives") {
          tasks.map { $0.count(of: "/slow") }.reduce(0, +) == count
        }
      }
      #expect(tasks.map { $0.count(of: "/slow") } == [5, 5])
    }
  }

  @Test("a connection that meets a peer's silence goes to another peer")
  func silentPeer() async throws {
    try await ProxyNode.run(3) { nodes in
      for node in nodes { node.routing.tolerance = .standard }
      nodes[0].routing.peers[0].isInSameZone = true
      let tasks = [try await nodes[1].startTask(1), try await nodes[2].startTask(2)]
      for (node, own) in zip(nodes, [[], [tasks[0]], [tasks[1]]]) {
        try await node.serve(own, tcpPorts: [8080])
      }
      try await idle()
      try nodes[1].fallSilent()
      #expect(try await nodes[0].connect().ping() == "2_0")
      withExtendedLifetime(tasks) {}
    }
  }

  @Test(
    "in a stopped upgrade, a peer whose HAProxy sends no reports yet gets requests, and finds the tasks here")
  func earlierPeer() async throws {
    try await ProxyNode.run(2) { nodes in
      for node in nodes {
        setSites(1, on: node)
        try await node.apply()
      }
      try await idle()
      let task = try await nodes[1].startTask(1)
      nodes[1].routing.services[0].servers = [task.task]
      try await nodes[1].apply()
      try await stopReporting(nodes[1])
      let worker = await nodes[0].balancer.worker
      try await eventually("the peer answers without a report") {
        try await worker.peerReports(among: worker.servers()).map(\.text) == [nil]
      }
      #expect(try await nodes[0].connect(5432).ping() == "a")
      #expect(try await nodes[0].connect(address: 3).request()["server"] == "1_0")
      let routes = try await Connection(nodes[1].routing.gateway, GatewayPort.status)
      #expect(try await routes.request("GET /routes/service:web0").status == 200)
      #expect(try await routes.request("GET /routes/service:other").status == 404)
    }
  }

  @Test("a route that does not fit into the report is still reached")
  func longReport() async throws {
    try await ProxyNode.run(2) { nodes in
      let task = try await nodes[1].startTask(1)
      for node in nodes {
        node.routing.services = (1...400).map {
          .init(
            name: String(repeating: "x", count: 200) + "\($0)", address: node.serviceAddress(2), servers: [])
        }
        node.routing.services.append(
          .init(name: "web", address: node.serviceAddress(), servers: node === nodes[1] ? [task.task] : []))
        try await node.apply()
      }
      let worker = await nodes[0].balancer.worker
      try await eventually("the report arrives") {
        try await worker.peerReports(among: worker.servers()).first?.text != nil
      }
      let report = try #require(try await worker.peerReports(among: worker.servers()).first)
      #expect(report.mayServe("service:web"))
      #expect(!report.mayServe("service:\(nodes[0].routing.services[0].name)"))
      #expect(try await nodes[0].connect().request()["server"] == "1_0")
    }
  }
}
