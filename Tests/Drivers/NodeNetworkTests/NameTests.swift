import Cluster
import Eventually
import TestTraits
import Testing

@Suite("Names", .serialized, .needs("root and the network tools"), .timed(.servers))
struct NameTests {
  /// The host's own name server, which knows `www.example.app` and `db` and nothing else.
  private func startUpstream(at address: String = "127.0.0.1") async throws {
    try await shell(
      """
      cat >/etc/unbound/upstream.conf <<END
      server:
        interface: \(address)
        chroot: ""
        pidfile: ""
        module-config: iterator
        local-zone: . static
        local-data: "www.example.app. A 192.0.2.1"
        local-data: "db. A 192.0.2.2"
      END
      unbound -c /etc/unbound/upstream.conf </dev/null &>/dev/null
      """)
  }

  @Test("a container resolves the services of its networks, and the host's servers answer all other names")
  func views() async throws {
    try await Machine.run {
      try await startUpstream()
      var site = try Site()
      try site.deploy("shop", [service("app"), service("db")])
      try site.deploy("blog", [service("app"), service("own") { $0.nameServers = ["192.0.2.53"] }])
      try await site.apply()
      let shop = try await site.start("shop", "app")
      let blog = try await site.start("blog", "app")
      let own = try await site.start("blog", "own")
      let shopApp = try site.address(of: "shop", "app")
      let blogApp = try site.address(of: "blog", "app")
      let expected = [
        (shop, "app", "\(shopApp)"), (shop, "SHOP_app", "\(shopApp)"), (shop, "tasks.app", "\(shop.address)"),
        (shop, "db", "\(try site.address(of: "shop", "db"))"), (shop, "www.example.app", "192.0.2.1"),
        (blog, "app", "\(blogApp)"), (blog, "shop_app", "NXDOMAIN"), (blog, "db", "192.0.2.2"),
        (own, "app", "\(blogApp)"), (own, "www.example.app", "REFUSED"),
        (shop, "app.shop_default", "\(shopApp)"), (shop, "tasks.shop_app.shop_default", "\(shop.address)"),
        (blog, "app.shop_default", "NXDOMAIN"), (own, "blog_app.blog_default", "\(blogApp)"),
      ]
      for (container, name, answer) in expected {
        #expect(try await container.lookUp(name) == answer, "\(name) from \(container.address)")
      }
      let reverse = "busybox nslookup \(shop.address) 172.16.4.1"
      let name = try #require(site.state.tasks.values.first).containerName
      #expect(try await shell("\(shop.enter) \(reverse)").contains("\(name).shop_default"))
      #expect(try await !attempt("\(blog.enter) \(reverse)").output.contains(name))
    }
  }

  @Test("the resolver's queries take no port outside the ephemeral range, where services publish theirs")
  func sourcePorts() async throws {
    try await Machine.run {
      try await startUpstream()
      var site = try Site()
      try site.deploy("shop", [service("app")])
      try await site.apply()
      let app = try await site.start("shop", "app")
      for number in 1...20 { #expect(try await app.lookUp("host\(number).example.app") == "NXDOMAIN") }
      let ports = try await shell(
        "conntrack -L -p udp --orig-dst 127.0.0.1 2>/dev/null | grep -Po 'sport=\\K\\d+(?= dport=53 )'"
      ).split(separator: "\n").compactMap { Int($0) }
      #expect(ports.count >= 19 && ports.allSatisfy { (32_768...60_999).contains($0) }, "\(ports)")
    }
  }

  @Test("outside names resolve through a stub at the address of systemd-resolved")
  func localStub() async throws {
    try await Machine.run {
      try await startUpstream(at: "127.0.0.53")
      try await shell(
        """
        printf 'nameserver 127.0.0.53\\noptions edns0 trust-ad\\nsearch .\\n' >/run/stub-resolv.conf
        ln -sf ../run/stub-resolv.conf /etc/resolv.conf
        """)
      var site = try Site()
      try site.deploy("shop", [service("app")])
      try await site.apply()
      let app = try await site.start("shop", "app")
      #expect(try await app.lookUp("www.example.app") == "192.0.2.1")
      #expect(try await app.lookUp("tasks.app") == "\(app.address)")
    }
  }

  @Test("a new plan changes the answers, and a name without addresses is not looked up outside")
  func changes() async throws {
    try await Machine.run {
      try await startUpstream()
      var site = try Site()
      try site.deploy("shop", [service("app")])
      try await site.apply()
      let app = try await site.start("shop", "app")
      #expect(try await app.lookUp("db") == "192.0.2.2")

      var idle = Service(name: "db", template: TaskTemplate(image: "db:1"), mode: .replicated(0))
      idle.endpoint = ServiceEndpoint()
      idle.endpoint?.resolvesToTasks = true
      try site.commit(.deploy(Stack(name: "shop", services: [service("app"), idle])))
      try await site.apply()
      try await eventually("db has no address", every: .milliseconds(100)) {
        try await app.lookUp("db") == "none"
      }
    }
  }

  @Test("a host name that is not valid stays out of the resolver's configuration")
  func hostNames() async throws {
    try await Machine.run {
      let invalid = ["x.\" static\n  local-data: \"marker", "marker # x", "marker..x", "märker", "marker\\"]
      var site = try Site()
      let services = (invalid + ["Valid-1.example"]).enumerated().map { number, hostname in
        service("web\(number)") { $0.hostname = hostname }
      }
      try site.deploy("shop", services)
      try await site.apply()
      #expect(try await shell("unbound-checkconf /etc/unbound/tercet.conf").contains("no errors"))
      #expect(try await !shell("cat /etc/unbound/tercet.conf").contains("rker"))
      let last = try await site.start("shop", "web\(invalid.count)")
      #expect(try await last.lookUp("valid-1.example") == "\(last.address)")
    }
  }

  @Test("only the addresses and the last search list of the host's resolv.conf are passed on")
  func hostConfiguration() async throws {
    try await Machine.run {
      try await shell(
        """
        cat >/etc/resolv.conf <<END
        # nameserver 127.0.0.9
        nameserver 127.0.0.2 # the first
        nameserver ns.example
        nameserver "127.0.0.3
        nameserver
        nameserver\t0:0::1
        domain old.example
        search one.example two.example
        options ndots:5
        END
        """)
      try await Site().apply()
      #expect(try await shell("unbound-checkconf /etc/unbound/tercet.conf").contains("no errors"))
      let servers = try await shell("grep forward-addr /etc/unbound/tercet.conf")
      #expect(servers == "  forward-addr: 127.0.0.2\n  forward-addr: ::1")
      let client = try await shell("cat \(ClusterNetwork.resolverFile)")
      #expect(client == "nameserver 172.16.4.1\noptions ndots:0\nsearch one.example two.example")
    }
  }
}
