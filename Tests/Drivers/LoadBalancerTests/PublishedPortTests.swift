import Cluster
import Eventually
import Foundation
import LoadBalancer
import TestTraits
import Testing
import Timing

@Suite(
  "Published ports on a real HAProxy", .serialized, .timeLimit(.minutes(3)), .needs("root and HAProxy"),
  .timed(.proxies))
struct PublishedPortTests {
  private let forged = ["x-forwarded-for: 192.0.2.1", "x-tercet-from-elsewhere: 1/12345"]
  private let tlsRecord = "\u{16}\u{3}\u{1}\0\u{2}\u{1}\n"

  /// Two nodes, of which the first has the tasks.
  private func withPair(
    _ tasks: [Origin], isOnNetwork: Bool, declared: ApplicationProtocol? = nil,
    sendsProxyProtocol: Bool = false,
    _ body: ([ProxyNode]) async throws -> Void
  ) async throws {
    try await ProxyNode.run(2) { nodes in
      for node in nodes {
        node.isOnNetwork = isOnNetwork
        try await node.publish(node === nodes[0] ? tasks : []) {
          $0.applicationProtocol = declared
          $0.sendsProxyProtocol = sendsProxyProtocol
        }
      }
      try await body(nodes)
    }
    withExtendedLifetime(tasks) {}
  }

  @Test("TLS and a server that speaks first pass", arguments: [true, false], [ApplicationProtocol.tcp, nil])
  func anyProtocol(isOnNetwork: Bool, declared: ApplicationProtocol?) async throws {
    let task = try await Origin("1_25", greeting: "220 ")
    try await withPair([task], isOnNetwork: isOnNetwork, declared: declared) { nodes in
      for node in nodes {
        #expect(try await node.visit().read(until: " ") == "220 ")
        let client = try await node.visit()
        try await client.send(tlsRecord)
        #expect(try await client.read(until: "\n") == "220 1_25" + tlsRecord)
      }
      #expect(task.count(of: "/.tercet/serves") == 0)
    }
  }

  @Test("a declared protocol wins; on a usual HTTP port an idle connection is HTTP and TLS still passes")
  func detection() async throws {
    try await ProxyNode.run(1) { nodes in
      let node = nodes[0]
      let task = try await Origin("1_80")
      try await node.publish([task]) { $0.targetPort = 8080 }
      let early = try await node.visit()
      let tls = try await node.visit()
      try await tls.send(tlsRecord)
      #expect(try await tls.read(until: "\n") == "1_80" + tlsRecord)
      try await idle()
      #expect(try await early.request(headers: forged)["seen-x-forwarded-for"] == Connection.visitor)
      #expect(try await early.request("GET /.tercet/serves").status == 200)

      try await node.publish([task]) { $0.applicationProtocol = .http }
      #expect(try await node.visit().ping().hasPrefix("HTTP/1.1 400"))
      try await node.publish([task]) { $0.applicationProtocol = .tcp }
      #expect(try await node.visit().request("GET /.tercet/serves")["server"] == "1_80")
      #expect(task.count(of: "/.tercet/serves") == 1)
    }
  }

  @Test("a visitor's purge gets 405, also from a trusted proxy, unless the service allows purges")
  func purges() async throws {
    try await ProxyNode.run(1) { nodes in
      let node = nodes[0]
      let task = try await Origin("1_80")
      try await node.publish([task])
      for method in ["PURGE", "BAN", "REFRESH"] {
        for source in [Connection.visitor, HAProxy.trustedProxy] {
          let client = try await node.visit(from: source)
          #expect(try await client.request("GET /").status == 200)
          #expect(try await client.request("\(method) /page").status == 405, "\(method)")
        }
      }
      #expect(task.count(of: "/page") == 0)
      try await node.publish([task]) { $0.allowsPurges = true }
      #expect(try await node.visit().request("PURGE /page")["server"] == "1_80")
    }
  }

  @Test("on a usual HTTP port all text is HTTP, so an odd method does not keep a forged address")
  func textIsHTTP() async throws {
    try await ProxyNode.run(1) { nodes in
      let node = nodes[0]
      let task = try await Origin("1_80")
      try await node.publish([task]) { $0.targetPort = 8080 }
      for line in ["1GET /", "!GET /", "G.T /", "\r\nGET /"] {
        let response = try await node.visit().request(line, headers: forged)
        #expect(response["seen-x-forwarded-for"] == Connection.visitor, "\(line)")
      }
      #expect(try await node.visit().request("{} /", headers: forged).status == 400)
      #expect(try await node.visit().ping() == "1_80")
      withExtendedLifetime(task) {}
    }
  }

  @Test(
    "the client's address reaches the task, and only a trusted proxy can set it", arguments: [true, false])
  func clientAddress(isOnNetwork: Bool) async throws {
    try await withPair([try await Origin("1_80")], isOnNetwork: isOnNetwork) { nodes in
      try await eventually("the nodes have checked each other") {
        try await nodes[1].visit().request()["seen-x-forwarded-for"] == Connection.visitor
      }
      // A masqueraded container has a node's address, 127.0.0.1.
      for source in [Connection.visitor, "127.0.0.1", HAProxy.trustedProxy] {
        for node in nodes {
          let response = try await node.visit(from: source).request(headers: forged)
          #expect(response["seen-x-forwarded-for"] == (source == HAProxy.trustedProxy ? "192.0.2.1" : source))
          #expect(response["seen-x-tercet-from-elsewhere"] == nil)
        }
      }
    }
  }

  @Test("the PROXY header names the client, whatever the client sends")
  func proxyProtocol() async throws {
    try await withPair(
      [try await Origin("1_443")], isOnNetwork: true, sendsProxyProtocol: true
    ) { nodes in
      for node in nodes {
        let client = try await node.visit()
        try await client.send("PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n")
        #expect(try await client.read(until: " 1 2\r\n").hasPrefix("1_443PROXY TCP4 \(Connection.visitor) "))
      }
    }
  }

  @Test(
    "a GET that crashes its server reaches two tasks and a POST one, over all hops", arguments: [true, false])
  func retries(isOnNetwork: Bool) async throws {
    var tasks: [Origin] = []
    for id in 1...4 { tasks.append(try await Origin("\(id)_80")) }
    try await withPair(tasks, isOnNetwork: isOnNetwork) { nodes in
      for (method, path, deliveries) in [("GET", "/crash", 2), ("POST", "/crash", 1), ("GET", "/502", 1)] {
        func received() -> Int { tasks.reduce(0) { $0 + $1.count(of: path) } }
        for node in nodes {
          let client = try await node.visit()
          let before = received()
          // A reused connection must get a response too, or the client would repeat the request.
          #expect(try await client.request().status == 200)
          let response = try await client.request("\(method) \(path)")
          #expect(response.status == 502 && response["x-tercet-unanswered"] == nil)
          #expect(received() - before == deliveries)
        }
      }
    }
  }

  @Test("no request fails when the last task moves", arguments: [true, false])
  func moving(isOnNetwork: Bool) async throws {
    let task = try await Origin("1_80")
    try await withPair([task], isOnNetwork: isOnNetwork) { nodes in
      for step in 0..<4 {
        try await nodes[(step + 1) % 2].publish([task])
        try await nodes[step % 2].publish([])
        for node in nodes { #expect(try await node.visit().request("POST /").status == 200) }
      }
    }
  }

  @Test("a removed task is drained for its grace period, long enough for a POST of 12 s")
  func draining() async throws {
    let task = try await Origin("1_80")
    try await withPair([task], isOnNetwork: true) { nodes in
      let client = try await nodes[1].visit()
      async let response = client.request("POST /slow")
      try await eventually("the request has arrived") { task.count(of: "/slow") == 1 }
      try await nodes[0].publish([])
      await nodes[0].balancer.finishRequests(of: TaskID(1), within: .milliseconds(100))
      async let work: Void = {
        try await Task.sleep(for: .seconds(12))
        task.release()
      }()
      await nodes[0].balancer.finishRequests(of: TaskID(1), within: .seconds(60))
      #expect(task.isReleased)
      try await work
      #expect(try await response.status == 200)
    }
  }

  @Test("a drain ends when its task's requests are abandoned, but not for another task's")
  func abandonedDrain() async throws {
    let task = try await Origin("1_80")
    try await withPair([task], isOnNetwork: true) { nodes in
      let client = try await nodes[0].visit()
      async let response = client.request("POST /slow")
      try await eventually("the request has arrived") { task.count(of: "/slow") == 1 }
      try await nodes[0].publish([])
      let balancer = nodes[0].balancer
      let began = ContinuousClock.now
      async let removals: Void = {
        try await Task.sleep(for: .seconds(1))
        balancer.abandonRequests(of: TaskID(2))
        try await Task.sleep(for: .seconds(1))
        balancer.abandonRequests(of: TaskID(1))
      }()
      await balancer.finishRequests(of: TaskID(1), within: .seconds(60))
      let waited = ContinuousClock.now - began
      #expect(waited >= .seconds(2) && waited < .seconds(20))
      try await removals
      task.release()
      #expect(try await response.status == 200)
    }
  }

  @Test("an idle TCP session is waited for while another node serves, but not while none does")
  func drainingLastTask() async throws {
    let task = try await Origin("1_80")
    let other = try await Origin("2_80")
    try await withPair([task], isOnNetwork: true) { nodes in
      let session = try await nodes[0].visit()
      #expect(try await session.ping() == "1_80")
      try await nodes[1].publish([other])
      try await nodes[0].publish([])
      let began = ContinuousClock.now
      await nodes[0].balancer.finishRequests(of: TaskID(1), within: .seconds(7))
      #expect(ContinuousClock.now - began > .milliseconds(6_900))
      try await nodes[1].publish([])
      await nodes[0].balancer.finishRequests(of: TaskID(1), within: .seconds(3_600))
      #expect(try await session.ping() == "1_80")
    }
  }

  @Test("the last task's streams are closed once its writes have finished", arguments: [false, true])
  func drainingStreams(reloads: Bool) async throws {
    let task = try await Origin("1_80")
    let other = try await Origin("2_80")
    try await withPair([task], isOnNetwork: true) { nodes in
      var streams: [Connection] = []
      for (place, path) in ["/events", "/chunks", "/download", "/upgrade"].enumerated() {
        let client = try await nodes[place % 2].visit()
        let headers = path == "/upgrade" ? ["connection: upgrade", "upgrade: echo"] : []
        #expect(try await client.request("GET \(path)", headers: headers).status != nil)
        streams.append(client)
      }
      let writer = try await nodes[0].visit()
      async let response = writer.request("POST /slow")
      try await eventually("the write has arrived") { task.count(of: "/slow") == 1 }
      if reloads { try await nodes[0].reload() }
      nodes[0].frontends[0].servers = []
      try await nodes[0].apply()
      await nodes[0].balancer.finishRequests(of: TaskID(1), within: .seconds(7))
      task.release()
      #expect(try await response.status == 200)

      try await nodes[1].publish([other])
      #expect(try await nodes[0].visit().request()["server"] == "2_80")
      await nodes[0].balancer.finishRequests(of: TaskID(1), within: .seconds(2))
      #expect(streams.allSatisfy { $0.isOpen }, "they harm nobody while another task serves")
      try await nodes[1].publish([])
      let began = ContinuousClock.now
      await nodes[0].balancer.finishRequests(of: TaskID(1), within: .seconds(3_600))
      #expect(ContinuousClock.now - began >= .seconds(1), "the checks have time to find a successor")
      try await eventually("the streams are closed") { !streams.contains { $0.isOpen } }
    }
  }

  @Test("a server that accepts no connection is observed as closed")
  func closedPort() async throws {
    let task = try await Origin("1_80")
    try await withPair([task], isOnNetwork: true) { nodes in
      let port = nodes[0].port
      try await nodes[0].publish([task]) { $0.name = "shop_web_\(port)" }
      let server = TaskServer(task: TaskID(1), published: port, target: 80)
      var expected = BalancerObservation(serving: [server])
      expected.addresses[server.task] = "127.0.0.1"
      #expect(try await nodes[0].balancer.observe() == expected)
      try await task.stop()
      expected.serving = []
      expected.closed = [server]
      try await eventually("it is closed") { [expected] in try await nodes[0].balancer.observe() == expected }
    }
  }

  @Test("draining ends long before the grace period if HAProxy does not run")
  func drainingWithoutHAProxy() async throws {
    try await HAProxy.inDirectory {
      await $0.balancer().finishRequests(of: TaskID(1), within: .seconds(3_600))
    }
    #expect(!Task.isCancelled, "only the test's time limit has ended it")
  }

  @Test("timeouts end a slow request but no idle TCP session, and the access log omits the query")
  func settings() async throws {
    try await ProxyNode.run(1) { nodes in
      let node = nodes[0]
      let task = try await Origin("1_80")
      try await node.publish([task])
      let balancer = node.haproxy.balancer {
        $0.serviceBind = node.routing.gateway
        $0.accessLog = "stdout"
        $0.timeouts.serverSeconds = 1
        $0.timeouts.clientSeconds = 1
      }
      try await balancer.carryOut(node.balancing)
      let session = try await node.visit()
      #expect(try await session.ping() == "1_80")
      #expect(try await node.visit().request("GET /slow").status == 504)
      #expect(try await node.visit().request("GET /page?secret").status == 200)
      try await idle()
      #expect(try await session.ping() == "1_80")
      try await session.endOutput()
      try await eventually("the session is logged") { try node.haproxy.output().contains("shop_web tcp ") }
      #expect(try node.haproxy.output().contains(#"shop_web http GET "/page" 200 "#))
      #expect(task.count(of: "/slow") == 1)
    }
  }

  @Test(
    "requests pass to and from a node with the previous version's configuration", arguments: [true, false])
  func previousVersion(isOnNetwork: Bool) async throws {
    try await ProxyNode.run(2) { nodes in
      // The second node only lends its port.
      let node = nodes[0]
      let port = nodes[1].port
      let old = try await Origin("old")
      let new = try await Origin("new")
      node.isOnNetwork = isOnNetwork
      try await HAProxy.inDirectory { haproxy in
        let text =
          try haproxy.text() + previousConfiguration(port: port, task: old.server.port, peer: node.port)
        try text.write(toFile: haproxy.file, atomically: true, encoding: .utf8)
        try await haproxy.running { balancer in
          try await eventually("its task is observed") { try await balancer.servingNames() == ["old"] }
          try await node.publish([])
          let response = try await node.visit().request()
          #expect(response["server"] == "old" && response["seen-x-forwarded-for"] == Connection.visitor)
          try await node.publish([new])
          try await old.stop()
          try await eventually("it forwards") {
            try await nodes[1].visit().request()["server"] == new.server.name
          }
        }
      }
    }
  }

  private func previousConfiguration(port: Int, task: Int, peer: Int) -> String {
    """
    defaults
      mode http
      timeout connect 1s
      option forwardfor if-none
    frontend web
      bind 127.0.0.1:\(port)
      monitor-uri /.tercet/serves
      monitor fail if { nbsrv(web) eq 0 }
      use_backend web.elsewhere if { nbsrv(web) eq 0 } !{ req.hdr(x-tercet-from-elsewhere) -m found }
      default_backend web
    backend web
      http-request del-header x-tercet-from-elsewhere
      server old 127.0.0.1:\(task) check inter 500ms downinter 100ms rise 1 fall 2
    backend web.elsewhere
      http-request set-header x-tercet-from-elsewhere 1
      option httpchk
      http-check send meth GET uri /.tercet/serves hdr x-tercet-from-elsewhere 1
      http-check expect ! status 503
      server peer 127.0.0.1:\(peer) check inter 500ms rise 1 fall 2

    """
  }
}
