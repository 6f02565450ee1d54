import Cluster
import Foundation
import LoadBalancer
import Testing

extension HostRouteTests {
  private func set(on node: ProxyNode, _ locations: String..., change: (inout RouteRules) -> Void)
    async throws
  {
    var rules = RouteRules()
    change(&rules)
    for (place, frontend) in node.frontends.enumerated() where frontend.isRouted {
      node.frontends[place].ruledRoutes.append(
        RuledRoutes(frontend.routes.filter { locations.contains($0.location) }, rules))
    }
    try await node.apply()
  }

  @Test("each path takes only its own password, and one without logins admits nobody")
  func passwords() async throws {
    try await withSite { node, web in
      let guests = "example.org/guests"
      try await node.route(["example.org", guests, "lost.test", "open.test"], to: [web])
      try await set(on: node, "example.org") { $0.logins = [SecretContent(Array("staff:1".utf8))] }
      try await set(on: node, guests) { $0.logins = [SecretContent(Array("guest:2".utf8))] }
      try await set(on: node, "lost.test") { $0.logins = [] }
      let cases = [
        ("example.org", "/", "staff:1", 200), ("EXAMPLE.org.:1", "/", "guest:2", 401),
        ("example.org", "/guests", "guest:2", 200), ("example.org", "/%67uests", "staff:1", 401),
        ("example.org", "/GUESTS", "guest:2", 401), ("example.org", "/guests;a", "staff:1", 401),
        ("example.org", "/guests/../a", "guest:2", 400), ("lost.test", "/", "", 401),
        ("lost.test", "/", "staff:1", 401), ("open.test", "/", "staff:1", 200),
      ]
      for (host, path, login, status) in cases {
        let response = try await node.visit(site: "example.org").request(
          "GET \(path)", host: host,
          headers: ["authorization: Basic \(Data(login.utf8).base64EncodedString())"])
        #expect(response.status == status, "\(login) at \(host)\(path)")
        #expect((response["seen-authorization"] != nil) == (host == "open.test"))
      }
    }
  }

  @Test("a route answers a visitor's purge with 405, unless its service allows purges")
  func purges() async throws {
    try await withSite { node, web in
      let open = try await Origin("2_80")
      try await node.route(["example.org/open"], to: [open], as: "open")
      for isAllowed in [false, true] {
        for place in node.frontends.indices where node.frontends[place].name == "open" {
          node.frontends[place].allowsPurges = isAllowed
        }
        try await node.apply()
        for method in ["PURGE", "BAN", "purge", "PURGEKEYS"] {
          let refused = try await node.visit(site: "example.org").request("\(method) /page")
          #expect(refused.status == 405 && refused["allow"] != nil, "\(method)")
          let other = try await node.visit(site: "example.org").request("\(method) /open")
          #expect(other.status == (isAllowed ? 200 : 405), "\(method)")
        }
      }
      #expect(web.count(of: "/page") == 0)
      #expect(try await node.visit(site: "example.org").request("PROPFIND /").status == 200)
      withExtendedLifetime(open) {}
    }
  }

  @Test("allowed networks apply to the visitor's address, which only a trusted proxy can supply")
  func allowedNetworks() async throws {
    try await withSite { node, _ in
      try await set(on: node, "example.org") {
        $0.networks = ["192.0.2.0/24", "fd00::/8"].compactMap { IPPrefix($0) }
      }
      let proxy = HAProxy.trustedProxy
      let cases = [
        (Connection.visitor, "192.0.2.1", 403), (proxy, "192.0.2.1", 200), (proxy, "fd00::1", 200),
        (proxy, "192.0.2.1, 198.51.100.1", 403), (proxy, "unknown", 403),
      ]
      for (source, claim, status) in cases {
        let client = try await node.visit(site: "example.org", from: source)
        #expect(try await client.request(headers: ["x-forwarded-for: \(claim)"]).status == status, "\(claim)")
      }
    }
  }
}
