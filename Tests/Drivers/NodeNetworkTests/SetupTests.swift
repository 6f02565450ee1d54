import Cluster
import NodeNetwork
import TestTraits
import Testing

@Suite("Setting up a node's network", .serialized, .needs("root and the network tools"), .timed(.servers))
struct SetupTests {
  /// All that the driver may leave on a node, a line each.
  private func installed() async throws -> String {
    try await shell(
      """
      ip -oneline link show | grep -o 'tercet[a-z-]*:' || true
      nft list tables | grep tercet || true
      iptables -S | grep tercet || true
      iptables -t raw -S | grep tercet || true
      pgrep --exact --runstates R,S,D --list-name unbound | cut -d ' ' -f 2
      """)
  }

  private func expectFailure(
    of site: Site, naming text: String, sourceLocation: SourceLocation = #_sourceLocation
  ) async throws {
    let result = await site.driver.perform(try site.plan)
    guard case .failed(let message) = result else {
      Issue.record("the result is \(result)", sourceLocation: sourceLocation)
      return
    }
    #expect(message.encoded.contains(text), sourceLocation: sourceLocation)
  }

  @Test("a plan sets up the tunnel, the filter and the resolver, and no plan removes them")
  func lifeCycle() async throws {
    try await Machine.run {
      var site = try Site(settings: NetworkSettings(range: "10.200.0.0/16", port: 7500, mtu: 1400))
      try site.deploy("shop", [service("web")])
      try await site.apply()
      let link = try await shell("ip -details link show tercet-tunnel")
      for part in ["mtu 1400", "local 10.0.0.1", "dstport 7500", "nolearning"] {
        #expect(link.contains(part))
      }
      let route = try await shell("ip route get 10.200.8.5")
      #expect(route.contains("via 10.200.8.1 dev tercet-tunnel src 10.200.4.1"))
      let all = """
        tercet-tunnel:
        table inet tercet
        table bridge tercet
        -A DOCKER-USER -i tercet-tunnel -o tercet0 -j ACCEPT
        -A PREROUTING -i tercet-tunnel -j ACCEPT
        unbound
        """
      #expect(try await installed() == all)
      #expect(try await shell("unbound-checkconf /etc/unbound/tercet.conf").contains("no errors"))

      #expect(await site.driver.perform(nil) == .done)
      #expect(try await installed() == "")
      #expect(await site.driver.perform(nil) == .done)
    }
  }

  @Test("a restarted manager keeps the device and the resolver, and drops the route to a removed node")
  func restart() async throws {
    try await Machine.run {
      var site = try Site()
      let identities = """
        ip -oneline link show tercet-tunnel | cut -d : -f 1
        pgrep --exact --runstates R,S,D unbound
        nft list table inet tercet
        iptables -S DOCKER-USER
        """
      try await site.apply()
      let before = try await shell(identities)
      site.driver = Site.newDriver()
      try await site.apply()
      #expect(try await shell(identities) == before)

      #expect(try await shell("ip route").contains("172.16.8.0/22"))
      var alone = try site.plan
      alone.topology.peers = []
      #expect(await site.driver.perform(alone) == .done)
      #expect(try await !shell("ip route").contains("172.16.8.0/22"))
    }
  }

  @Test("other settings replace the device and move the resolver")
  func otherSettings() async throws {
    try await Machine.run {
      var site = try Site()
      try await site.apply()
      try site.commit(.network(.enable(NetworkSettings(range: "10.200.0.0/16", port: 7500))))
      try await site.apply()
      let found = try await shell("ip address; ip route; ss -Hlun; nft list ruleset")
      #expect(found.contains("10.200.4.1:7453") && found.contains(":7500"))
      #expect(!found.contains("172.16.") && !found.contains(":7445"))
    }
  }

  @Test("a host that the network does not fit is named with the remedy, and left unchanged")
  func unfitHosts() async throws {
    try await Machine.run {
      let cases = [
        (
          change: "ip route add 172.16.9.0/24 dev uplink", undo: "ip route delete 172.16.9.0/24",
          message: "overlaps this host's 172.16.9.0/24 on uplink"
        ),
        (
          change: "ip link set uplink mtu 1499", undo: "ip link set uplink mtu 1500",
          message: "run `tercet network enable --mtu 1449`"
        ),
        (
          change: "ip address flush uplink", undo: "ip address add 10.0.0.1/24 dev uplink",
          message: "no interface has the node's address 10.0.0.1"
        ),
        (
          change: "echo nameserver 172.16.0.53 >/etc/resolv.conf", undo: ": >/etc/resolv.conf",
          message: "contains 172.16.0.53, which this host talks to"
        ),
        (
          change:
            "mkdir -p /run/systemd/resolve; echo nameserver 172.16.0.54 >/run/systemd/resolve/resolv.conf",
          undo: "rm -r /run/systemd", message: "contains 172.16.0.54, which this host talks to"
        ),
      ]
      let site = try Site()
      for (change, undo, message) in cases {
        try await shell(change)
        try await expectFailure(of: site, naming: message)
        #expect(try await installed() == "", "\(change)")
        try await shell(undo)
      }
      try await site.apply()
    }
  }

  @Test("a tunnel port that is in use is named, and the next attempt succeeds once it is free")
  func portInUse() async throws {
    try await Machine.run {
      let site = try Site()
      try await shell("ip link add other up type vxlan id 1 dstport 7445 gbp")
      try await expectFailure(of: site, naming: "another program has UDP port 7445")
      try await shell("ip link delete other")
      try await site.apply()
    }
  }

  @Test("a node's address that is no address of the same IP version reaches no rule and no command")
  func peerAddresses() async throws {
    try await Machine.run {
      let site = try Site()
      for address in ["b.example", "10.0.0.2 }", "10.0.0.2\nlink delete uplink", "10.0.0.0/8", "fd00::2", ""]
      {
        var plan = try site.plan
        plan.topology.peers[0].address = address
        let result = await site.driver.perform(plan)
        #expect(result == .failed(NetworkError.invalidPeerAddress(node: "b").text), "\(address)")
        #expect(try await installed() == "", "\(address)")
      }
    }
  }

  @Test("between IPv6 nodes, the gateway's database port leads to Postgres, and no other one to loopback")
  func databaseOverIPv6() async throws {
    try await Machine.run {
      try await shell("ip address add fd00::1/64 dev uplink nodad")
      var site = try Site(addresses: ["fd00::1", "fd00::2"], settings: NetworkSettings(mtu: 1430))
      let database = DatabaseSpecification(name: "shop", zones: ["a"], owner: "shop")
      try site.commit(.deploy(Stack(name: "shop", services: [], databases: [database])))
      try await Neighbour.start()
      try await site.apply()
      try await shell(
        """
        \(Neighbour.enter) ip -batch - <<END
        address add fd00::2/64 dev far nodad
        link add tunnel address 02:74:ac:10:08:01 up type vxlan id 7445 local fd00::2 remote fd00::1 dstport 7445
        address add 172.16.8.1/16 dev tunnel
        END
        """)
      for (port, answer) in [(database.port, "open"), (81, "closed")] {
        try await servePage(at: "127.0.0.1:\(port)")
        let request =
          "curl --silent --noproxy '*' --max-time 10 --output /dev/null http://172.16.4.1:\(port)/"
        #expect(try await shell("\(Neighbour.enter) \(request) && echo open || echo closed").contains(answer))
      }
    }
  }

  @Test("nodes with IPv6 addresses get a tunnel over IPv6, which needs 20 bytes more")
  func overIPv6() async throws {
    try await Machine.run {
      try await shell("ip address add fd00::1/64 dev uplink nodad")
      let addresses = ["fd00:0::1", "fd00::2"]
      try await expectFailure(of: try Site(addresses: addresses), naming: "--mtu 1430")
      try await Site(addresses: addresses, settings: NetworkSettings(mtu: 1430)).apply()
      #expect(try await shell("bridge fdb show dev tercet-tunnel").contains("dst fd00::2"))
      #expect(try await shell("nft list table inet tercet").contains("ip6 saddr { fd00::1, fd00::2 }"))
    }
  }
}
