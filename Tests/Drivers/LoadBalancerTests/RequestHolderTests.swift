import Cluster
import Eventually
import LoadBalancer
import Synchronization
import TestTraits
import Testing

@Suite(
  "Held requests on a real HAProxy", .serialized, .timeLimit(.minutes(3)), .needs("root and HAProxy"),
  .timed(.proxies))
struct RequestHolderTests {
  /// Runs a node's holder until it is released.
  final class Running: Sendable {
    private final class Latest: Sendable { let seen = Mutex<HoldObservation?>(nil) }

    private let holder: RequestHolder
    private let latest: Latest
    let task: Task<Void, Never>

    init(_ node: ProxyNode) {
      let holder = node.balancer.holder
      let latest = Latest()
      self.holder = holder
      self.latest = latest
      task = Task { await holder.run { seen in latest.seen.withLock { $0 = seen } } }
    }

    deinit { task.cancel() }

    var seen: HoldObservation? { latest.seen.withLock { $0 } }

    func hold(_ routes: [String], exempt: [String] = [], closed: [HoldPlan.DatabaseAddress] = []) async throws
    {
      var plan = HoldPlan()
      plan.stops = [PlannedStop(id: .init(database: "shop", epoch: 1), phase: .draining)]
      plan.databases = ["db"]
      plan.routes = routes
      plan.exempt = exempt.compactMap { IPAddress(ipv4: $0) }
      plan.closed = closed
      holder.hold(plan)
      try await eventually("the hold is in force") { [plan] in seen?.plan == plan }
    }

    func release() { holder.hold(nil) }
  }

  private func send(_ path: String, on client: Connection, bodyBytes: Int = 0) async throws {
    try await client.send("POST \(path) HTTP/1.1\r\nhost: a\r\ncontent-length: \(bodyBytes)\r\n\r\n")
    if bodyBytes > 0 { try await client.send(String(repeating: ".", count: bodyBytes)) }
  }

  private func status(on client: Connection) async throws -> Int? {
    Connection.Response(text: try await client.read(until: "\r\n\r\n")).status
  }

  @Test("requests wait on every path and across a reload, and only the running ones are counted")
  func paths() async throws {
    try await ProxyNode.run(2) { nodes in
      let node = nodes[0]
      let task = try await node.startTask(1, port: 4569)
      let published = try await Origin("1_80")
      try await node.serve([task], httpPorts: [4569])
      try await node.publish([published]) { $0.applicationProtocol = .http }
      try await nodes[1].serve([], httpPorts: [4569])
      let direct = try await node.connect(4569)
      let slow = try await node.connect(4569)
      let socket = try await node.connect(4569)
      let relayed = try await nodes[1].connect(4569)
      let visitor = try await node.visit()
      for client in [direct, relayed] { #expect(try await client.request().status == 200) }
      let upgrade = try await socket.request(
        "GET /upgrade", headers: ["connection: upgrade", "upgrade: echo"])
      #expect(upgrade.status == 101)
      try await send("/slow", on: slow)
      try await eventually("the slow request runs") { task.count(of: "/slow") == 1 }

      let running = Running(node)
      try await running.hold(["shop_web", "web"])
      try await send("/held", on: direct, bodyBytes: 100_000)
      for client in [relayed, visitor] { try await send("/held", on: client) }
      try await node.reload()
      let late = try await node.connect(4569)
      try await send("/held", on: late)
      try await idle()
      #expect(running.seen?.running.values == [1])
      task.release()
      #expect(try await status(on: slow) == 200)
      try await eventually("no request runs") { running.seen?.running.isEmpty == true }
      #expect(task.count(of: "/held") + published.count(of: "/held") == 0)

      running.release()
      for client in [direct, relayed, visitor, late] { #expect(try await status(on: client) == 200) }
      #expect(task.count(of: "/held") == 3 && published.count(of: "/held") == 1)
      #expect(try await socket.ping() == "1_0")
      withExtendedLifetime(running) {}
    }
  }

  @Test("other services and exempt clients pass, and the database's clients are observed in every worker")
  func selection() async throws {
    try await ProxyNode.run(1) { nodes in
      let node = nodes[0]
      let task = try await node.startTask(1)
      let published = try await Origin("1_80")
      let server = try await Origin("a")
      node.routing.databases = [
        .init(
          name: "db", address: node.serviceAddress(2), replicaAddress: node.serviceAddress(3),
          servers: [server.server], epoch: 1, primary: "a", secondary: nil)
      ]
      try await node.serve([task])
      try await node.publish([published])
      let pooled = try await node.connect(5432, address: 2)
      #expect(try await pooled.ping() == "a")
      try await node.reload()
      #expect(try await node.connect(5432, address: 3).ping() == "a")

      let running = Running(node)
      try await running.hold(["web"])
      #expect(running.seen?.clients.map(\.usesReplica) == [true, false])
      let address = try #require(running.seen?.clients.first?.address.description)
      #expect(try await node.visit().request().status == 200)
      let nested = try await node.connect()
      try await send("/nested", on: nested)
      try await running.hold(["web"], exempt: [address])
      #expect(try await status(on: nested) == 200)
      withExtendedLifetime((task, published, server, pooled, running)) {}
    }
  }

  @Test("a new database connection waits for the next primary, also across a reload, while open ones go on")
  func databaseConnections() async throws {
    try await ProxyNode.run(1) { nodes in
      let node = nodes[0]
      let servers = [try await Origin("a"), try await Origin("b")]
      node.routing.databases = [
        .init(
          name: "db", address: node.serviceAddress(1), replicaAddress: node.serviceAddress(2),
          servers: servers.map(\.server), epoch: 1, primary: "a", secondary: "b")
      ]
      try await node.apply()
      let running = Running(node)
      let address = HoldPlan.DatabaseAddress(database: "db", isReplica: false)
      try await running.hold([])
      let open = try await node.connect(5432)
      #expect(try await open.ping() == "a")
      try await running.hold([], closed: [address])
      #expect(running.seen?.withNewSessions == [address])
      let held = try await node.connect(5432)
      try await node.reload()
      try await eventually("the open session is no longer new") { running.seen?.withNewSessions == [] }
      #expect(try await open.ping() == "a")
      #expect(try await node.connect(5432, address: 2).ping() == "b")

      node.routing.databases[0].epoch = 2
      node.routing.databases[0].primary = "b"
      node.routing.databases[0].secondary = nil
      try await node.apply()
      running.release()
      #expect(try await held.ping() == "b")
      #expect(try await open.ping() == "")
      withExtendedLifetime((servers, running)) {}
    }
  }

  @Test("streams, downloads and long polls stop counting, and writes do not", arguments: [false, true])
  func streams(reloads: Bool) async throws {
    try await ProxyNode.run(1) { nodes in
      let node = nodes[0]
      let task = try await node.startTask(1)
      try await node.serve([task])
      var clients: [Connection] = []
      for line in [
        "GET /events", "POST /events", "GET /chunks", "POST /download", "GET /slow", "POST /chunks",
      ] {
        clients.append(try await node.connect())
        try await clients.last?.send("\(line) HTTP/1.1\r\nhost: a\r\n\r\n")
      }
      let write = try await node.connect()
      try await send("/slow", on: write)
      try await eventually("all run") { try await node.balancer.servers().first?.currentSessions == 7 }
      if reloads { try await node.reload() }
      let running = Running(node)
      try await running.hold(["web"])
      #expect(try #require(running.seen?.running["web"]) <= 5)
      try await eventually("only two writes count") { running.seen?.running["web"] == 2 }
      try await idle()
      #expect(running.seen?.running["web"] == 2 && running.seen?.connected == [])
      #expect(clients.allSatisfy { $0.isOpen })
      withExtendedLifetime((task, write, running)) {}
    }
  }

  @Test(
    "a read that fails after a hold has begun is repeated after it, and a write is not",
    arguments: ["GET", "POST"])
  func repetition(method: String) async throws {
    try await ProxyNode.run(2) { nodes in
      let task = try await nodes[0].startTask(1)
      try await nodes[0].serve([task])
      try await nodes[1].serve([])
      #expect(try await nodes[1].connect().request("GET /500").status == 500)
      let client = try await nodes[1].connect()
      async let response = client.request("\(method) /flaky")
      try await eventually("the request runs") { task.count(of: "/flaky") == 1 }
      let running = Running(nodes[0])
      try await running.hold(["web"])
      task.release()
      try await idle()
      #expect(task.count(of: "/flaky") == 1 && task.count(of: "/500") == 1)
      running.release()
      #expect(try await response.status == (method == "GET" ? 200 : 500))
      withExtendedLifetime(running) {}
    }
  }

  @Test("new TCP connections wait on every path, and open ones go on and are reported")
  func connections() async throws {
    try await ProxyNode.run(2) { nodes in
      let node = nodes[0]
      let task = try await node.startTask(1, port: 4569, greeting: "hello\n")
      let published = try await Origin("1_80", greeting: "hello\n")
      try await node.serve([task], tcpPorts: [4569])
      try await node.publish([published]) { $0.applicationProtocol = .tcp }
      try await nodes[1].serve([], tcpPorts: [4569])
      let open = try await node.visit()
      #expect(try await open.read(until: "\n") == "hello\n")
      let running = Running(node)
      try await running.hold(["shop_web", "web"])
      let held = [try await node.connect(4569), try await nodes[1].connect(4569), try await node.visit()]
      try await eventually("the open connection is no longer waited for") {
        running.seen?.running.isEmpty == true && running.seen?.connected == ["shop_web"]
      }
      try await idle()
      #expect(try await open.ping() == "1_80")
      #expect(try await node.balancer.servers().map(\.currentSessions) == [1, 0])
      running.release()
      for client in held { #expect(try await client.read(until: "\n") == "hello\n") }
      withExtendedLifetime((task, published, running)) {}
    }
  }

  @Test("a hold outlasts a reload that takes longer than its lease")
  func slowReload() async throws {
    try await ProxyNode.run(1) { nodes in
      let node = nodes[0]
      let task = try await node.startTask(1)
      try await node.serve([task])
      let running = Running(node)
      let client = try await node.connect()
      #expect(try await client.request().status == 200)
      try await running.hold(["web"])
      try await send("/held", on: client)
      let haproxy = node.haproxy
      async let pause: Void = haproxy.pauseMaster { for _ in 0..<4 { try await idle() } }
      try await node.reload()
      try await pause
      try await idle()
      #expect(task.count(of: "/held") == 0)
      running.release()
      #expect(try await status(on: client) == 200)
      withExtendedLifetime(running) {}
    }
  }

  @Test("a hold that nobody renews ends by itself")
  func expiry() async throws {
    try await ProxyNode.run(1) { nodes in
      let node = nodes[0]
      let task = try await node.startTask(1)
      try await node.serve([task])
      // A new worker starts with the hold, and the holder does not run.
      var plan = HoldPlan()
      plan.routes = ["web"]
      node.balancer.holder.hold(plan)
      let began = ContinuousClock.now
      try await node.reload()
      #expect(try await node.connect().request().status == 200)
      #expect(ContinuousClock.now - began > .milliseconds(2_900))
      withExtendedLifetime(task) {}
    }
  }
}
