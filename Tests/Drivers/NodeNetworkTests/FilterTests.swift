import Cluster
import TestTraits
import Testing

@Suite("The packet filter", .serialized, .needs("root and the network tools"), .timed(.servers))
struct FilterTests {
  @Test("containers reach each other only on a network that they share")
  func isolation() async throws {
    try await Machine.run {
      var site = try Site()
      try site.deploy("shop", [service("web"), service("api") { $0.networks = ["shared", "shop_default"] }])
      try site.deploy("blog", [service("web") { $0.networks = ["shared"] }])
      try await site.apply()
      let web = try await site.start("shop", "web")
      let api = try await site.start("shop", "api")
      let blog = try await site.start("blog", "web")
      for each in [web, api] { try await servePage(at: "80", prefix: each.enter) }
      #expect(try await api.fetches(from: web.address, port: 80))
      #expect(try await blog.fetches(from: api.address, port: 80))
      #expect(try await !blog.fetches(from: web.address, port: 80, seconds: 1))
    }
  }

  @Test("a service address leads its clients to the proxy, which nobody reaches otherwise")
  func serviceAddresses() async throws {
    try await Machine.run {
      var site = try Site()
      try site.deploy("shop", [service("web"), service("api")])
      try site.deploy("blog", [service("web")])
      try await site.apply()
      let web = try await site.start("shop", "web")
      let blog = try await site.start("blog", "web")
      let gateway = try site.plan.topology.local.subnet.gateway
      let api = try site.address(of: "shop", "api")
      let listeners = [("8080", try await site.start("shop", "api")), ("80", blog)]
      for (port, task) in listeners {
        try await shell("\(task.enter) busybox httpd -p \(port) -h /run/work </dev/null &>/dev/null")
      }
      try await servePage(at: "0.0.0.0:\(ClusterNetwork.proxyPort)")
      #expect(try await web.fetches(from: api, port: 8080))
      #expect(try await blog.fetches(from: try site.address(of: "blog", "web"), port: 80))
      #expect(try await !blog.fetches(from: api, port: 8080, seconds: 1))
      #expect(try await !web.fetches(from: gateway, port: ClusterNetwork.proxyPort, seconds: 1))
      let node = try #require(IPAddress(ipv4: Machine.address))
      #expect(try await !web.fetches(from: node, port: ClusterNetwork.proxyPort, seconds: 1))

      try site.commit(.deploy(Stack(name: "shop", services: [service("web")])))
      try await site.apply()
      #expect(try await !web.fetches(from: api, port: 8080, seconds: 1))
    }
  }

  @Test("a container on internal networks alone reaches their services, and neither its node nor the outside")
  func internalNetwork() async throws {
    try await Machine.run {
      var site = try Site()
      var store = service("store") { $0.networks = ["back"] }
      store.endpoint = ServiceEndpoint()
      store.endpoint?.internalNetworks = ["back"]
      try site.deploy("shop", [store, service("web") { $0.networks = ["back", "front"] }])
      try await site.apply()
      try await Neighbour.start()
      try await servePage(at: "80", prefix: Neighbour.enter)
      let inner = try await site.start("shop", "store")
      let web = try await site.start("shop", "web")
      for each in [inner, web] { try await servePage(at: "80", prefix: each.enter) }
      for port in [81, ClusterNetwork.proxyPort] { try await servePage(at: "0.0.0.0:\(port)") }
      let gateway = try site.plan.topology.local.subnet.gateway
      let node = try #require(IPAddress(ipv4: Machine.address))
      for (host, port) in [(Neighbour.address, 80), (node, 81), (gateway, 81)] {
        #expect(try await web.fetches(from: host, port: port), "\(host)")
        #expect(try await !inner.fetches(from: host, port: port, seconds: 1), "\(host)")
      }
      let address = try site.address(of: "shop", "web")
      #expect(try await inner.fetches(from: address, port: 80))
      #expect(try await inner.fetches(from: web.address, port: 80))
      #expect(try await web.fetches(from: inner.address, port: 80))
      #expect(try await inner.lookUp("web") == "\(address)")
      #expect(try await inner.lookUp("www.example.test") == "REFUSED")
    }
  }

  @Test("a container reaches another machine under the node's address")
  func masquerading() async throws {
    try await Machine.run {
      var site = try Site()
      try site.deploy("shop", [service("web")])
      try await site.apply()
      // It has no route to the cluster's range.
      try await Neighbour.start()
      try await servePage(at: "80", prefix: Neighbour.enter)
      #expect(try await site.start("shop", "web").fetches(from: Neighbour.address, port: 80))
    }
  }
}
