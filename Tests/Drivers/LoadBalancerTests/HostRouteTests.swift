import Cluster
import Eventually
import Foundation
import LoadBalancer
import Synchronization
import TestTraits
import Testing

@Suite(
  "Routes by host name on a real HAProxy", .serialized, .timeLimit(.minutes(3)), .needs("root and HAProxy"),
  .timed(.proxies))
struct HostRouteTests {
  /// With example.org routed to the task `1_80`.
  func withSite(_ body: (ProxyNode, Origin) async throws -> Void) async throws {
    try await ProxyNode.run(1, bindsGateway: true) { nodes in
      let task = try await Origin("1_80")
      try await nodes[0].route(["example.org"], to: [task])
      try await body(nodes[0], task)
      withExtendedLifetime(task) {}
    }
  }

  @Test("the host and the longest prefix of whole segments choose the service")
  func choice() async throws {
    try await withSite { node, web in
      let api = try await Origin("2_80")
      let odd = "/%22%27%20%23%24%7BHOME%7D%5C%0A%25%5Bsrc%5D"
      let many = (1...120).map { "h\($0).test" }
      try await node.route(["example.org", "example.org/api/docs"] + many, to: [web])
      try await node.route(
        ["example.org/api", "xn--bcher-kva.test/%C3%BCber", "example.org\(odd)"], to: [api], as: "api")
      let cases = [
        ("example.org", "/", "1_80"), ("EXAMPLE.org.:8443", "/api", "2_80"), ("h120.test", "/api", "1_80"),
        ("example.org", "/api?a", "2_80"), ("example.org", "/%61pi/100%", "400"),
        ("h1.test", "/../100%", "1_80"), ("example.org", "//api//a", "2_80"),
        ("example.org", "/./api", "400"),
        ("example.org", "/api/%00/../../a", "400"),
        ("example.org", "/%61pi/", "2_80"), ("example.org", "/apis", "1_80"), ("example.org", "/API", "1_80"),
        ("example.org", "/api/docs/a", "1_80"), ("example.org", "/api/docsa", "2_80"),
        ("example.org", odd, "2_80"), ("example.org", "/api/../a", "400"),
        ("example.org", "/api/%2E.%2fa", "400"), ("example.org", "/api/a..b", "2_80"),
        ("xn--bcher-kva.test", "/%c3%bcber/a", "2_80"), ("xn--bcher-kva.test", "/über", "2_80"),
        ("xn--bcher-kva.test", "/", "404"), ("www.example.org", "/", "421"), ("127.0.0.1", "/", "421"),
      ]
      for (host, path, expected) in cases {
        let response = try await node.visit(site: "example.org").request("GET \(path)", host: host)
        #expect(response["server"] ?? "\(response.status ?? 0)" == expected, "\(host)\(path)")
      }
      for host in ["example.org/api", "a.test, example.org", "example.org:1@a.test", ""] {
        #expect(try await node.visit(site: "example.org").request(host: host)["server"] == nil, "\(host)")
      }
      _ = try await node.visit(site: "example.org").request("GET https://a.test/")
      #expect(web.count(of: "https://a.test/") == 0)
      let counted = try await node.balancer.traffic().backends.values.filter { $0.route == "api" }
      #expect(counted.map { Int($0.responses[1]) }.reduce(0, +) == cases.count { $0.2 == api.server.name })
    }
  }

  @Test("the service gets the visitor's address and scheme, whatever the visitor claims")
  func headers() async throws {
    try await withSite { node, _ in
      let claims = [
        "X-Forwarded-For", "X-Forwarded-Proto", "X-Forwarded-Host", "X-Forwarded-Prefix", "X_Forwarded_For",
        "X-Real-IP", "X_Real_IP", "Forwarded", "True-Client-IP", "Client_IP", "X-Client_IP",
      ].map { "\($0): 192.0.2.1" }
      let client = try await node.visit(site: "example.org")
      let seen = try await client.request(headers: claims + ["X-Real-IP : 192.0.2.1"])
      #expect(!seen.text.contains("192.0.2.1"))
      #expect(
        ["for", "proto", "host", "port"].map { seen["seen-x-forwarded-\($0)"] }
          == [Connection.visitor, "https", "example.org", "443"])
      #expect(seen["seen-x-real-ip"] == Connection.visitor)
      // HAProxy 3.2 drops such a header before a rule can refuse it.
      let ambiguous = try await client.request(headers: ["Transfer-Encoding : chunked"])
      #expect([400, 200].contains(ambiguous.status))
      #expect(!ambiguous.text.lowercased().contains("seen-transfer-encoding"))
      let proxied = try await node.visit(site: "example.org", from: HAProxy.trustedProxy).request(
        headers: claims)
      #expect(proxied["seen-x-forwarded-for"] == "192.0.2.1")
      #expect(proxied["seen-x-forwarded-proto"] == "https")
    }
  }

  @Test("port 80 answers challenges, and redirects routed hosts unless a trusted proxy has ended TLS")
  func redirect() async throws {
    try await withSite { node, _ in
      node.frontends[0].challenges = [HTTPChallenge(domains: ["example.org"], thumbprint: "print")]
      try await node.apply()
      let client = try await Connection(node.routing.gateway, 80)
      let claims = ["x-forwarded-proto: https", "x-forwarded-for: 192.0.2.1"]
      let proxy = try await Connection(node.routing.gateway, 80, from: HAProxy.trustedProxy)
      #expect(try await proxy.request(headers: claims)["seen-x-forwarded-for"] == "192.0.2.1")
      #expect(try await proxy.request().status == 308)
      let moved = try await client.request("GET /a?b=c", host: "Example.org:80", headers: claims)
      #expect(moved.status == 308)
      #expect(moved["location"] == "https://example.org/a?b=c")
      #expect(try await client.request(host: "a.test").status == 404)
      try await client.send("GET /.well-known/acme-challenge/t HTTP/1.1\r\nhost: example.org\r\n\r\n")
      #expect(try await client.read(until: "t.print").hasPrefix("HTTP/1.1 200"))
    }
  }

  @Test("one HTTP/2 connection carries several hosts, and upgraded connections outlive a reload")
  func streams() async throws {
    try await withSite { node, web in
      let other = try await Origin("2_80")
      try await node.route(["a.test"], to: [other], as: "other")
      let client = try await HTTP2Connection(node.routing.gateway, name: "example.org")
      let slow = try await client.begin("GET", "example.org", "/slow")
      #expect(try await client.get("a.test").contains(other.server.name))
      #expect(try await client.get("b.test").contains("421"))
      let tunnel = try await client.begin("CONNECT", "a.test", "/upgrade")
      #expect(try await client.response(to: tunnel).contains("2_80"))
      let socket = try await node.visit(site: "example.org")
      #expect(
        try await socket.request("GET /upgrade", headers: ["connection: upgrade", "upgrade: echo"]).status
          == 101)
      let idle = try await node.visit(site: "example.org")
      #expect(try await idle.request()["server"] == "1_80")

      node.frontends.removeAll { $0.name == "web" }
      try await node.route(["example.org"], to: [other], as: "moved")
      try await eventually("the old worker stops") { client.isEnding }
      web.release()
      #expect(try await client.response(to: slow).contains("1_80"))
      #expect(try await client.exchange("ping", on: tunnel) == "2_80ping")
      #expect(try await socket.ping() == "1_80")
      let next = try await idle.request(headers: ["x-forwarded-for: 192.0.2.1"])
      #expect([next["server"], next["seen-x-forwarded-for"]] == ["2_80", Connection.visitor])
    }
  }

  @Test("requests on open connections are held, also across a reload, and other hosts' pass")
  func holds() async throws {
    try await withSite { node, web in
      try await node.route(["a.test"], to: [web], as: "other")
      let client = try await HTTP2Connection(node.routing.gateway, name: "example.org")
      let plain = try await node.visit(site: "example.org")
      #expect(try await plain.request().status == 200)
      let slow = try await client.begin("POST", "example.org", "/slow")
      try await eventually("the slow request runs") { web.count(of: "/slow") == 1 }
      let running = RequestHolderTests.Running(node)
      try await running.hold(["web"])
      #expect(running.seen?.running["web"] == 1)
      let held = try await client.begin("POST", "example.org", "/held")
      #expect(try await client.get("a.test").contains("1_80"))
      try await node.reload()
      async let late = plain.request("POST /held")
      web.release()
      try await eventually("nothing runs") { running.seen?.running["web"] == nil }
      #expect(running.seen?.connected == [])
      #expect(web.count(of: "/held") == 0)
      running.release()
      for stream in [slow, held] { #expect(try await client.response(to: stream).contains("1_80")) }
      #expect(try await late.status == 200)
    }
  }

  @Test("a peer's task serves, and without any the visitor is asked to come back")
  func unavailable() async throws {
    try await ProxyNode.run(2, bindsGateway: true) { nodes in
      let task = try await Origin("1_80")
      try await nodes[1].route(["example.org"], to: [task])
      try await nodes[0].route(["example.org"], to: [])
      let served = try await nodes[0].visit(site: "example.org").request()
      #expect(served["seen-x-forwarded-for"] == Connection.visitor)
      try await nodes[1].route(["example.org"], to: [])
      for node in nodes {
        let page = try await node.visit(site: "example.org").request()
        #expect(page.status == 503)
        #expect(page["retry-after"] == "5")
      }
      #expect(task.count(of: "/") == 1)
    }
  }

  @Test("both IP versions are served and logged, once another program has left port 443")
  func listeners() async throws {
    try await HAProxy.run { haproxy, _ in
      let balancer = haproxy.balancer {
        $0.bind = nil
        $0.accessLog = "stdout"
      }
      let task = try await Origin("1_80")
      let squatter = try await Origin("other", port: 443)
      var balancing = Balancing(frontends: [.init("web", routes: ["example.org"], to: [task])])
      balancing.certificates = [try await .make("web", for: ["example.org"])]
      await #expect(throws: LoadBalancerError.portsTaken([443])) { try await balancer.carryOut(balancing) }
      #expect(try await balancer.observe().refusedCertificates.map(\.name) == ["example.org"])
      try await squatter.stop()
      try await balancer.carryOut(balancing)
      #expect(try await balancer.observe().refusedCertificates.isEmpty)
      for address in ["127.0.0.1", "::1"] {
        let client = try await Connection(address, 443, from: address, tls: ("example.org", "http/1.1"))
        #expect(try await client.request("GET /a?secret")["seen-x-forwarded-for"] == address)
      }
      try await eventually("it is logged") {
        try haproxy.output().contains("example.org https GET \"/a\" 200")
      }
      #expect(task.count(of: "/a?secret") == 2)
    }
  }

  @Test("connections to an ingress that is leaving end after their response")
  func handover() async throws {
    try await withSite { node, _ in
      node.frontends[1].ingressAddresses = ["127.0.0.77", "192.0.2.1"]
      try await node.apply()
      let early = try await HTTP2Connection("127.0.0.77", name: "example.org")
      #expect(try await early.get("example.org").contains("1_80"))
      node.frontends[1].isLeavingIngress = true
      try await node.apply()
      try await eventually("HTTP/2 ends", within: .seconds(20)) { early.isEnding }
      let late = try await output(of: Self.curl(at: "127.0.0.77") + ["--include", "https://example.org/"])
      #expect(late.hasPrefix("HTTP/1.1 200") && late.contains("connection: close"))
    }
  }

  @Test("curl loses no write to rollouts, renewals and reloads", .long, arguments: ["--http1.1", "--http2"])
  func load(version: String) async throws {
    try await withSite { node, first in
      let tasks = [first, try await Origin("2_80")]
      let command =
        Self.curl(at: node.routing.gateway) + [version, "--parallel", "--parallel-max", "8", "--data", "."]
        + ["--write-out", "%{http_code}%{errormsg}\n", "https://example.org/#[1-200]"]
      let isDone = Atomic(false)
      async let statuses = {
        var statuses: [Substring] = []
        while !isDone.load(ordering: .relaxed), !Task.isCancelled {
          statuses += try await output(of: command).split(separator: "\n")
        }
        return statuses
      }()
      for round in 1...4 {
        node.certificates = [try await .make("round\(round)", for: ["example.org"])]
        try await node.route(["example.org"], to: tasks)
        try await node.route(["example.org"], to: [tasks[round % 2]])
        try await node.reload()
      }
      isDone.store(true, ordering: .relaxed)
      let seen = try await statuses
      #expect(Set(seen) == ["200"])
      #expect(tasks[0].count(of: "/") + tasks[1].count(of: "/") == seen.count)
    }
  }

  private static func curl(at address: String) -> [String] {
    [
      "curl", "--silent", "--insecure", "--noproxy", "*", "--max-time", "20", "--resolve",
      "example.org:443:\(address)",
    ]
  }
}
