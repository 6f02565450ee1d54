import Cluster
import Eventually
import LoadBalancer
import TestTraits
import Testing

@Suite(
  "Silent peers under the default tolerance, on a real HAProxy", .serialized, .timeLimit(.minutes(3)),
  .needs("root and HAProxy"), .timed(.proxies))
struct SilentPeerTests {
  @Test("a silent peer is avoided at once, and loses its sessions only after the tolerance")
  func sessions() async throws {
    try await ProxyNode.run(3) { nodes in
      for node in nodes { node.routing.tolerance = .standard }
      let here = nodes[0]
      let near = nodes[1]
      let tasks = [try await near.startTask(1), try await nodes[2].startTask(2)]
      here.routing.peers[0].isInSameZone = true
      for (node, task) in zip(nodes[1...], tasks) { try await node.serve([task]) }
      try await here.serve([])
      let old = try await here.connect()
      #expect(try await old.ping() == "1_0")
      try await here.reload()
      let current = try await here.connect()
      #expect(try await current.ping() == "1_0")

      try near.fallSilent()
      try await eventually("the peer is suspected") { try await here.balancer.closeStaleSessions() }
      #expect(try await here.connect().request("POST /")["server"] == "2_0")
      try near.endSilence()
      for session in [old, current] { #expect(try await session.ping() == "1_0") }

      try near.fallSilent()
      // Unacknowledged data turns TCP's keepalives off.
      for session in [old, current] { try await session.send("ping\n") }
      try await eventually("the sessions are closed") {
        try await here.balancer.closeStaleSessions()
        return !old.isOpen && !current.isOpen
      }
      withExtendedLifetime(tasks) {}
    }
  }

  @Test("requests and connections that only a silent peer can serve wait for it", arguments: [false, true])
  func waiting(isHTTP: Bool) async throws {
    try await ProxyNode.run(2) { nodes in
      for node in nodes { node.routing.tolerance = .standard }
      let task = try await nodes[1].startTask(1)
      try await nodes[1].serve([task])
      try await nodes[0].serve([], httpPorts: isHTTP ? [8080] : [], tcpPorts: isHTTP ? [] : [8080])
      try await idle()
      try nodes[1].fallSilent()
      var clients: [Connection] = []
      // Before and after the checks have failed.
      for _ in 1...2 {
        let client = try await nodes[0].connect()
        try await client.send("POST / HTTP/1.1\r\nhost: example.org\r\ncontent-length: 0\r\n\r\n")
        clients.append(client)
        try await idle()
      }
      try nodes[1].endSilence()
      for client in clients { #expect(try await client.read(until: "\n").hasPrefix("HTTP/1.1 200")) }
      #expect(task.count(of: "/") == 2)
    }
  }

  @Test("new database connections wait for a silent primary or for its successor", arguments: [false, true])
  func database(failsOver: Bool) async throws {
    try await ProxyNode.run(2) { nodes in
      let servers = [
        try await Origin("n1"), try await Origin("n2", host: nodes[1].routing.gateway, port: 15_432),
      ]
      func commit(on node: ProxyNode, epoch: UInt64, primary: String) async throws {
        node.routing.tolerance = .standard
        node.routing.databases = [
          .init(
            name: "plone", address: node.serviceAddress(1), replicaAddress: node.serviceAddress(2),
            servers: servers.map(\.server), epoch: epoch, primary: primary, secondary: nil)
        ]
        try await node.apply()
      }
      for node in nodes { try await commit(on: node, epoch: 1, primary: "n2") }
      let open = try await nodes[0].connect(5432)
      #expect(try await open.ping() == "n2")
      try await idle()
      try nodes[1].fallSilent()
      var waiting: [Connection] = []
      for _ in 1...2 {
        waiting.append(try await nodes[0].connect(5432))
        try await idle()
      }
      if failsOver {
        try await commit(on: nodes[0], epoch: 2, primary: "n1")
      } else {
        try nodes[1].endSilence()
      }
      for session in waiting { #expect(try await session.ping() == (failsOver ? "n1" : "n2")) }
      #expect(try await open.ping() == (failsOver ? "" : "n2"))
    }
  }
}
