import Cluster
import Eventually
import Foundation
import LoadBalancer
import Testing

extension HostRouteTests {
  /// Trusts 198.51.100.0/24 too, among many networks, and expects the PROXY protocol from 127.0.0.7.
  @discardableResult
  private func listProxies(on node: ProxyNode, and more: [String] = []) async throws -> LoadBalancer {
    let fallback = try await Balancing.Certificate.make("fallback", for: ["tercet.invalid"]).chain
    let balancer = node.secondBalancer {
      $0.bind = node.routing.gateway
      $0.accessLog = "stdout"
      $0.makeFallbackCertificate = { fallback }
    }
    var balancing = node.balancing
    balancing.trustedProxies =
      (1...900).map { "2001:db8:\($0)::/48" } + [HAProxy.trustedProxy, "198.51.100.0/24"]
    balancing.trustedProxies? += more
    balancing.proxyProtocolFrom = ["127.0.0.7", node.routing.gateway]
    try await balancer.carryOut(balancing)
    try await eventually("only the new worker accepts") {
      try await node.subject(for: "a.test") == "fallback"
    }
    return balancer
  }

  @Test("behind proxies, each request of a connection has the last address that no trusted proxy owns")
  func visitorBehindProxies() async throws {
    try await withSite { node, _ in
      try await listProxies(on: node)
      let cases = [
        (["10.6.6.6, 203.0.113.1"], "203.0.113.1"), (["10.6.6.6", "203.0.113.2:4711"], "203.0.113.2"),
        (["10.6.6.6,203.0.113.3, 198.51.100.1", "2001:db8:900::1"], "203.0.113.3"),
        (["10.6.6.6, \", 203.0.113.4"], "203.0.113.4"), (["10.6.6.6, 2001:db8::1"], "2001:db8::1"),
        (["[2001:db8::2]:4711"], "2001:db8::2"), (["10.6.6.6, unknown"], HAProxy.trustedProxy),
        (["10.6.6.6, unknown, 198.51.100.1"], "198.51.100.1"), ([], HAProxy.trustedProxy),
      ]
      let others =
        ["X_Forwarded_For", "X-Forwarded_For", "X-Real-IP", "Forwarded", "True-Client-IP", "Client-IP"]
        .map { "\($0): 10.6.6.6" } + ["x-forwarded-proto: https", "x-forwarded-user: ana"]
      let plain = try await Connection(node.routing.gateway, 80, from: HAProxy.trustedProxy)
      for proxy in [plain, try await node.visit(site: "example.org", from: HAProxy.trustedProxy)] {
        for (lines, visitor) in cases {
          let seen = try await proxy.request(headers: others + lines.map { "x-forwarded-for: \($0)" })
          #expect([seen["seen-x-forwarded-for"], seen["seen-x-real-ip"]] == [visitor, visitor], "\(lines)")
          #expect(!seen.text.contains("10.6.6.6") && seen["seen-x-forwarded-user"] == "ana")
        }
      }
      try await eventually("each request is logged once") {
        try node.haproxy.output().split(separator: "\n").count { $0.hasPrefix("203.0.113.3:") } == 2
      }
    }
  }

  @Test("a visitor inside a wide trusted network is not taken for a proxy")
  func wideNetworks() async throws {
    try await withSite { node, _ in
      try await listProxies(on: node, and: ["0.0.0.0/0", "::/0", "10.0.0.0/16"])
      let proxy = try await node.visit(site: "example.org")
      for visitor in ["203.0.113.1", "10.0.3.4", "2001:db8::1"] {
        let seen = try await proxy.request(headers: ["x-forwarded-for: 192.0.2.7, \(visitor)"])
        #expect(seen["seen-x-real-ip"] == visitor)
      }
    }
  }

  @Test("a proxy that has ended TLS is not redirected, however it says so")
  func schemes() async throws {
    try await withSite { node, _ in
      let proxy = try await Connection(node.routing.gateway, 80, from: HAProxy.trustedProxy)
      let unlisted = try await Connection(node.routing.gateway, 80)
      for header in [
        "x-forwarded-proto: https, http", "cloudfront-forwarded-proto: https",
        #"cf-visitor: {"scheme":"https"}"#,
        "forwarded: for=203.0.113.1;proto=https",
      ] {
        #expect(try await proxy.request(headers: [header]).status == 200, "\(header)")
        let moved = try await proxy.request(headers: [header.replacingOccurrences(of: "https", with: "http")])
        #expect(moved.status == 308 && moved["cache-control"] == "private")
        #expect(try await unlisted.request(headers: [header]).status == 308)
        let served = try await unlisted.request(headers: [
          header, "via: 1.1 cdn", "x-forwarded-for: 10.6.6.6",
        ])
        #expect(served["seen-x-forwarded-for"] == Connection.visitor)
      }
    }
  }

  @Test("only the listed balancers may send a PROXY header, and the node itself needs none")
  func proxyProtocol() async throws {
    try await withSite { node, _ in
      try await listProxies(on: node)
      func request(from source: String, for client: String, port: Int = 443) async throws
        -> Connection.Response
      {
        try await Connection(node.routing.gateway, 80, from: source).request(
          "PROXY TCP4 \(client) 203.0.113.9 4711 \(port)\r\nGET /", headers: ["x-forwarded-for: 203.0.113.2"])
      }
      #expect(try await request(from: "127.0.0.7", for: "203.0.113.1")["seen-x-real-ip"] == "203.0.113.1")
      #expect(try await request(from: "127.0.0.7", for: "198.51.100.1")["seen-x-real-ip"] == "203.0.113.2")
      #expect(try await request(from: "127.0.0.7", for: "203.0.113.1", port: 80).status == 308)
      #expect(try await request(from: Connection.visitor, for: "203.0.113.1").status == 400)
      #expect(try await node.visit(site: "example.org", from: node.routing.gateway).request().status == 200)
    }
  }

  @Test(
    "behind a proxy any name gets a handshake, challenges and checks, and a renewal still needs no reload")
  func unknownNames() async throws {
    try await withSite { node, _ in
      node.frontends[0].challenges = [HTTPChallenge(domains: ["example.org"], thumbprint: "print")]
      let worker = try await listProxies(on: node).traffic().process
      let client = try await node.visit(site: "origin.test")
      #expect(try await client.request()["server"] == "1_80")
      #expect(try await client.request("GET /.tercet/ping", host: "127.0.0.1").status == 200)
      try await client.send("GET /.well-known/acme-challenge/t HTTP/1.1\r\nhost: example.org\r\n\r\n")
      #expect(try await client.read(until: "t.print").hasPrefix("HTTP/1.1 200"))
      node.certificates = [try await .make("renewed", for: ["example.org"])]
      #expect(try await listProxies(on: node).traffic().process == worker)
      #expect(try await node.subject(for: "example.org") == "renewed")
    }
  }
}
