import Cluster
import Eventually
import Foundation
import LoadBalancer
import NIOCore
import TestTraits
import Testing

@Suite(
  "Service addresses on a real HAProxy", .serialized, .timeLimit(.minutes(3)), .needs("root and HAProxy"),
  .timed(.proxies))
struct ServiceAddressTests {
  @Test("the probe's address leads to the probe, which is no task and has no traffic")
  func probe() async throws {
    try await ProxyNode.run(1) { nodes in
      let node = nodes[0]
      let server = try await node.startTask(1, port: 4568)
      let address = try #require(IPAddress(ipv4: node.serviceAddress(9)))
      node.routing.probe = .init(address: address, server: try #require(IPAddress(ipv4: server.task.address)))
      try await node.apply()
      #expect(try await node.connect(4568, address: 9).request("POST /")["server"] == "1_0")
      #expect(try await node.balancer.servers().isEmpty)
      #expect(try await node.balancer.traffic().backends.isEmpty)
      withExtendedLifetime(server) {}
    }
  }

  @Test("HTTP is balanced by request, with its headers unchanged and past tasks that refuse connections")
  func http() async throws {
    try await ProxyNode.run(1) { nodes in
      let node = nodes[0]
      var tasks: [Origin] = []
      for id in 1...4 { tasks.append(try await node.startTask(id, port: 4567)) }
      try await node.serve([tasks[0]])
      try await node.serve(tasks)
      #expect(
        try await node.balancer.observe().serving
          == (1...4).map { TaskServer(behindServiceAddress: TaskID($0)) })
      for task in tasks[1...2] { try await task.stop() }
      let client = try await node.connect(4567)
      var servers: Set<String?> = []
      for _ in 0..<8 { servers.insert(try await client.request("POST /")["server"]) }
      #expect(servers == ["1_0", "4_0"])
      #expect(try await client.request()["seen-x-forwarded-for"] == nil)
      #expect(
        try await client.request(headers: ["x-forwarded-for: 192.0.2.1"])["seen-x-forwarded-for"]
          == "192.0.2.1")
      withExtendedLifetime(tasks) {}
    }
  }

  @Test("a port's traffic goes to the tasks that listen on it, and to any task if none of those is in reach")
  func partialPorts() async throws {
    try await ProxyNode.run(3) { nodes in
      // All tasks answer, so that no retry hides a wrong choice.
      let own = [try await nodes[0].startTask(1), try await nodes[0].startTask(2)]
      let others = [try await nodes[1].startTask(3), try await nodes[2].startTask(4)]
      try await nodes[1].serve([others[0]])
      try await nodes[2].serve([others[1]])
      let node = nodes[0]
      try await node.serve(own)
      func servers(given ports: [ServiceRouting.PartialPort]) async throws -> Set<String?> {
        node.routing.services[0].partialPorts = ports
        try await node.apply()
        var seen: Set<String?> = []
        for _ in 0..<6 {
          seen.insert(try await node.connect().request("POST /")["server"])
          seen.insert(try await node.connect().ping())
        }
        return seen
      }
      #expect(try await servers(given: [.init(port: 8080, servers: ["2_0"])]) == ["2_0"])
      #expect(try await servers(given: [.init(port: 9090, servers: ["2_0"])]) == ["1_0", "2_0"])
      #expect(try await servers(given: [.init(port: 0, servers: ["1_0"])]) == ["1_0"])
      let remote = [ServiceRouting.PartialPort(port: 8080, servers: [], closedPeers: ["n2"])]
      try await eventually("the peer is known") { try await servers(given: remote) == ["4_0"] }
      node.addUnrelatedService()
      try await eventually("the new worker has the map") { try await servers(given: remote) == ["4_0"] }
      try await nodes[2].serve([])
      try await eventually("the own tasks take over") { try await servers(given: remote) == ["1_0", "2_0"] }
      try await node.serve([])
      try await eventually("the closed peer takes over") { try await servers(given: remote) == ["3_0"] }
      withExtendedLifetime((own, others)) {}
    }
  }

  @Test("a greeting, a half-close, an upgrade and large headers pass, also through a peer")
  func protocols() async throws {
    try await ProxyNode.run(2) { nodes in
      let mail = try await nodes[0].startTask(1, port: 3000, greeting: "220\n")
      let web = try await nodes[0].startTask(1)
      try await nodes[0].serve([web], tcpPorts: [3000])
      try await nodes[1].serve([], tcpPorts: [3000])
      for node in nodes {
        #expect(try await node.connect(3000).read(until: "\n") == "220\n")
        let raw = try await node.connect()
        try await raw.send("\0")
        try await raw.endOutput()
        #expect(try await raw.read(until: "bye") == "1_0\0bye")
        let client = try await node.connect()
        #expect(try await client.request("GET /large")["xkey"]?.utf8.count == 65_536)
        let upgrade = try await client.request(
          "GET /upgrade", headers: ["connection: upgrade", "upgrade: echo"])
        #expect(upgrade.status == 101 && upgrade["seen-connection"] == "upgrade")
        #expect(try await client.ping() == "1_0")
      }
      withExtendedLifetime((mail, web)) {}
    }
  }

  @Test("the own zone is preferred; a draining peer keeps its sessions and a silent one loses them")
  func peers() async throws {
    try await ProxyNode.run(3) { nodes in
      let here = nodes[0]
      let near = nodes[1]
      let far = nodes[2]
      let tasks = [try await near.startTask(1), try await far.startTask(2)]
      here.routing.peers[0].isInSameZone = true
      try await near.serve([tasks[0]])
      try await far.serve([tasks[1]])
      try await here.serve([])
      let old = try await here.connect()
      #expect(try await old.ping() == "1_0")
      try await here.reload()
      let current = try await here.connect()
      #expect(try await current.ping() == "1_0")

      try await near.serve([])
      #expect(try await here.connect().ping() == "2_0")
      try await idle()
      try await here.balancer.closeStaleSessions()
      for session in [old, current] { #expect(try await session.ping() == "1_0") }

      try near.fallSilent()
      try await eventually("the session is closed") { !current.isOpen }
      try await here.balancer.closeStaleSessions()
      try await eventually("the old worker's session is closed") { !old.isOpen }
      withExtendedLifetime(tasks) {}
    }
  }

  @Test("a GET that was sent to a silent peer is answered by another")
  func silentPeer() async throws {
    try await ProxyNode.run(3) { nodes in
      let tasks = [try await nodes[1].startTask(1), try await nodes[2].startTask(2)]
      nodes[0].routing.peers[0].isInSameZone = true
      for (node, task) in zip(nodes[1...], tasks) { try await node.serve([task]) }
      try await nodes[0].serve([])
      let client = try await nodes[0].connect()
      #expect(try await client.request()["server"] == "1_0")
      try nodes[1].fallSilent()
      #expect(try await client.request()["server"] == "2_0")
      withExtendedLifetime(tasks) {}
    }
  }

  @Test("no request fails when the last task moves, and none circulates when it is gone")
  func moving() async throws {
    try await ProxyNode.run(3) { nodes in
      let task = try await nodes[0].startTask(1)
      for node in nodes { try await node.serve(node === nodes[0] ? [task] : []) }
      for step in 0..<6 {
        try await nodes[(step + 1) % 3].serve([task])
        try await nodes[step % 3].serve([])
        for node in nodes { #expect(try await node.connect().request("POST /").status == 200) }
      }
      try await nodes[0].serve([])
      for node in nodes { #expect(try await node.connect().request().status == 503) }
      #expect(task.count(of: "/") == 18)
    }
  }

  @Test("a large upload is served just after the last task has moved")
  func uploadAfterMove() async throws {
    try await ProxyNode.run(2) { nodes in
      let task = try await nodes[0].startTask(1)
      try await nodes[1].serve([])
      try await nodes[0].serve([task])
      try await idle()
      try await nodes[1].serve([task])
      try await nodes[0].serve([])
      let client = try await nodes[0].connect()
      let head = "POST /slow HTTP/1.1\r\nhost: example.org\r\ncontent-length: 300000\r\n\r\n"
      try await client.send(head + String(repeating: ".", count: 300_000))
      task.release()
      #expect(try await client.read(until: "\n").hasPrefix("HTTP/1.1 200"))
      #expect(task.count(of: "/slow") == 1)
    }
  }

  @Test("a restart of tercetd does not reload; after a reload an idle connection reaches only current tasks")
  func reload() async throws {
    try await ProxyNode.run(1) { nodes in
      let node = nodes[0]
      let tasks = [try await node.startTask(1), try await node.startTask(2)]
      try await node.serve([tasks[0]])
      let client = try await node.connect()
      let unused = try await node.connect()
      #expect(try await client.request()["server"] == "1_0")
      try await node.haproxy.balancer { $0.serviceBind = node.routing.gateway }.carryOut(node.balancing)
      #expect(try await node.balancer.servers().map(\.totalSessions) == [1])
      try await idle()
      try await node.reload()
      try await node.serve([tasks[1]])
      for connection in [client, unused] {
        #expect(try await connection.request("POST /")["server"] == "2_0")
      }
      withExtendedLifetime(tasks) {}
    }
  }

  @Test("the gateway address need not exist, and a taken gateway port leaves published ports working")
  func gateway() async throws {
    try await ProxyNode.run(1) { nodes in
      let node = nodes[0]
      let other = try await Origin("other", host: node.routing.gateway, port: 7451)
      await #expect(throws: LoadBalancerError.gatewayPortsTaken([7451])) { try await node.publish([other]) }
      #expect(try await node.visit().request().status == 200)
      node.routing.gateway = "192.0.2.1"
      try await node.serve([other])
      #expect(try await node.balancer.servers().map(\.frontend) == ["shop_web", "web"])
    }
  }

  @Test(
    "the listener moves from the gateway to all addresses in a reload, and takes only redirected connections")
  func allAddresses() async throws {
    try await ProxyNode.run(1) { nodes in
      let node = nodes[0]
      let task = try await node.startTask(1)
      try await node.serve([task])
      let before = try await node.connect()
      #expect(try await before.request()["server"] == "1_0")

      try await node.haproxy.balancer().carryOut(node.balancing)

      #expect(try await before.request()["server"] == "1_0")
      #expect(try await node.connect().request()["server"] == "1_0")
      #expect(try node.haproxy.text().contains("bind 0.0.0.0:7450\n"))
      let direct = try? await Connection("127.0.0.1", 7450).request()
      #expect(direct?.status == nil)
    }
  }

  @Test("HAProxy starts with its file while the gateway address does not exist, as at boot")
  func boot() async throws {
    try await HAProxy.inDirectory { haproxy in
      let routing = ServiceRouting(gateway: "192.0.2.1")
      await #expect(throws: LoadBalancerError.self) {
        try await haproxy.balancer().carryOut(Balancing(frontends: [], routing: routing))
      }
      #expect(try haproxy.text().contains("frontend tercet:services"))
      try await haproxy.running { balancer in
        let servers = try await balancer.servers()
        #expect(servers.isEmpty)
      }
    }
  }

  @Test("a purger's address leads to tercetd with the stack's name, and to a peer's when that is down")
  func purger() async throws {
    try await ProxyNode.run(2) { nodes in
      var daemons: [Origin] = []
      for (node, name) in zip(nodes, ["here", "there"]) {
        let path = node.haproxy.configuration.purgerSocket
        daemons.append(try await Origin(name, at: SocketAddress(unixDomainSocketPath: path)))
        chmod(path, 0o666)
        node.routing.purgers = [.init(name: "shop_purger", address: node.serviceAddress(), stack: "shop")]
        try await node.apply()
      }
      for daemon in daemons {
        let response = try await nodes[0].connect(80).request("PURGE /", headers: ["x-tercet-purger: other"])
        #expect(response["server"] == daemon.server.name)
        #expect(response["seen-x-tercet-purger"] == "shop")
        try await daemon.stop()
      }
      #expect(try await nodes[0].balancer.servers() == [])
    }
  }
}
