import Cluster
import Eventually
import NodeNetwork
import Synchronization
import TestTraits
import Testing

@Suite("Watching the host and its links", .serialized, .needs("root and the network tools"), .timed(.servers))
struct HostWatchTests {
  private final class Latest<Value: Sendable>: Sendable {
    let value = Mutex<Value?>(nil)
  }

  /// Runs `body` while a watch runs. Its argument waits for an inspection with exactly these messages' beginnings.
  private func watching(
    _ site: Site, docker: Bool = false,
    _ body: (_ expect: ([String]) async throws -> Void) async throws -> Void
  ) async throws {
    let latest = Latest<[HostFault]>()
    let watch = HostWatch(
      addresses: [Machine.address], runsDocker: docker, network: site.driver, ingress: nil)
    try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask {
        await watch.run { if case .network(.host(let faults)) = $0 { latest.value.withLock { $0 = faults } } }
      }
      try await body { expected in
        try await eventually("the faults are \(expected)") {
          latest.value.withLock { $0?.elementsEqual(expected) { $0.message.encoded.hasPrefix($1) } == true }
        }
      }
      group.cancelAll()
    }
  }

  @Test("a change of any part is named, and the same plan restores it")
  func drift() async throws {
    try await Machine.run {
      let changes = [
        ("nft delete table bridge tercet", "the nftables table bridge tercet is missing"),
        ("nft flush chain inet tercet services", "the nftables table inet tercet was changed"),
        ("nft add chain inet tercet input '{ policy drop; }'", "the nftables table inet tercet was changed"),
        ("nft add table inet tercet '{ flags dormant; }'", "the nftables table inet tercet was changed"),
        ("iptables -F DOCKER-USER", "Tercet's rule in the chain DOCKER-USER"),
        (
          "iptables -t raw -I PREROUTING -d 172.16.4.2 ! -i tercet0 -j DROP",
          "Tercet's rule in the chain PREROUTING"
        ),
        ("ip link delete tercet-tunnel", "the device tercet-tunnel is missing"),
        ("ip link set tercet-tunnel down", "the device tercet-tunnel is down"),
        ("ip link set tercet-tunnel mtu 1200", "the MTU of tercet-tunnel"),
        ("ip link set tercet-tunnel address 02:00:00:00:00:01", "the device tercet-tunnel has another MAC"),
        ("ip address flush tercet-tunnel", "the address 172.16.4.1/32 is missing"),
        ("ip route delete 172.16.8.0/22", "the route to 172.16.8.0/22"),
        ("ip neighbour delete 172.16.8.1 dev tercet-tunnel", "the neighbour entry of 172.16.8.1"),
        ("bridge fdb delete 02:74:ac:10:08:01 dev tercet-tunnel", "the forwarding entry for 10.0.0.2"),
        ("echo 0 >/proc/sys/net/ipv4/ip_forward", "the sysctl net.ipv4.ip_forward is off"),
        ("echo 0 >/proc/sys/net/ipv4/conf/tercet0/forwarding", "the sysctl net.ipv4.conf.tercet0.forwarding"),
        ("ip link set tercet0 down", "the device tercet0 is down"),
        ("ip address flush tercet0", "the address 172.16.4.1/22 is missing"),
        ("kill $(ss -Hlunp | grep -oP 'unbound\",pid=\\K[0-9]+')", "Tercet's Unbound has ended"),
        ("echo nameserver 127.0.0.2 >/etc/resolv.conf", "the resolver is behind"),
        ("rm /run/tercet/resolv.conf", "the file /run/tercet/resolv.conf"),
      ]
      var site = try Site()
      try site.deploy("shop", [service("web")])
      try await site.apply()
      let container = try await site.start("shop", "web")
      for (change, fault) in changes {
        try await shell(change)
        // A new watch inspects at once.
        try await watching(site) { try await $0([fault]) }
        try await site.apply()
        try await watching(site) { try await $0([]) }
      }
      withExtendedLifetime(container) {}
    }
  }

  @Test("a running watch hears of changes of routes, rules, neighbours and sysctls")
  func notifications() async throws {
    try await Machine.run {
      var site = try Site()
      try site.deploy("shop", [service("web")])
      try await site.apply()
      let container = try await site.start("shop", "web")
      let replacement = """
        handle=$(nft --handle list chain inet tercet services | grep -oP 'echo-request.*handle \\K[0-9]+')
        nft replace rule inet tercet services handle $handle drop
        """
      try await watching(site) { expect in
        for (change, fault) in [
          ("ip route delete 172.16.8.0/22", "the route"), (replacement, "the nftables table"),
          ("ip neighbour delete 172.16.8.1 dev tercet-tunnel", "the neighbour"),
          ("echo 0 >/proc/sys/net/ipv4/ip_forward", "the sysctl"),
        ] {
          try await expect([])
          let began = ContinuousClock.now
          try await shell(change)
          try await expect([fault])
          #expect(ContinuousClock.now - began < .seconds(45), "only the sweep found: \(change)")
          try await site.apply()
        }
      }
      withExtendedLifetime(container) {}
    }
  }

  @Test("settings that belong to the operator or to Docker are named with their remedy")
  func reported() async throws {
    try await Machine.run {
      let site = try Site()
      try await site.apply()
      for (change, undo, fault) in [
        (
          "ip route add blackhole 172.16.9.0/24", "ip route delete 172.16.9.0/24",
          "the route 172.16.9.0/24 (blackhole)"
        ),
        ("ip link set uplink mtu 1400", "ip link set uplink mtu 1500", "uplink has an MTU of 1400"),
        (
          "ip address flush uplink", "ip address add 10.0.0.1/24 dev uplink",
          "no interface has the node's address"
        ),
      ] {
        try await shell(change)
        try await watching(site) { try await $0([fault]) }
        try await shell(undo)
      }
      for (options, faults) in [("--iptables=false", []), ("--debug", ["Docker's iptables rules are gone"])] {
        try await shell(
          "(exec -a /usr/sbin/dockerd bash -c 'sleep 200; exit' \(options)) </dev/null &>/dev/null &")
        try await eventually("it runs") {
          try await attempt("pgrep -f '^/usr/sbin/dockerd.*\(options)'").succeeded
        }
        try await watching(site, docker: true) { try await $0(faults) }
      }
    }
  }

  @Test("the size above which packets vanish is found, and a lower MTU ends the fault")
  func packetSizes() async throws {
    try await Machine.run {
      var site = try Site()
      try await Neighbour.start()
      try await site.apply()
      try await servePage(at: "10.0.0.2:7444", prefix: Neighbour.enter)
      try await shell(
        "\(Neighbour.enter) nft 'table ip t { chain c { type filter hook input priority 0; ip length > 1400 drop; }; }'"
      )
      let probe = PacketSizeProbe(intervalMilliseconds: 50)
      let latest = Latest<[Problem]>()
      probe.configure([
        .init(node: "b", address: "10.0.0.2", port: 7444), .init(node: "c", address: "10.0.0.2", port: 1),
      ])
      let running = Task { await probe.run { found in latest.value.withLock { $0 = found } } }
      defer { running.cancel() }
      try await eventually("a fault") { latest.value.withLock { $0 != nil } }
      let found = latest.value.withLock { $0 ?? [] }
      #expect(found.map(\.subject) == ["b"] && found[0].message.encoded.contains("more than 1400 bytes"))
      try site.commit(.network(.enable(NetworkSettings(mtu: 1350))))
      try await site.apply()
      try await eventually("no fault") { latest.value.withLock { $0 == [] } }
    }
  }
}
