import Cluster
import Eventually
import NodeNetwork
import Synchronization
import TestTraits
import Testing

@Suite("The data path probe", .serialized, .needs("root and the network tools"), .timed(.servers))
struct DataPathTests {
  /// Node a with one container and a running probe. Node b has a task at 172.16.8.2.
  private final class Node: Sendable {
    let probe = DataPathProbe(intervalMilliseconds: 40)
    private let latest = Mutex<DataPathReport?>(nil)

    var report: DataPathReport? { latest.withLock { $0 } }

    static func run(_ body: (Node, Container) async throws -> Void) async throws {
      var site = try Site()
      try site.deploy("shop", [service("web")])
      try await site.apply()
      let container = try await site.start("shop", "web")
      try await Neighbour.start()
      try await shell(
        """
        \(Neighbour.enter) ip -batch - <<END
        link add tunnel address 02:74:ac:10:08:01 up type vxlan id 7445 remote \(Machine.address) dstport 7445
        address add 172.16.8.2/32 dev tunnel
        address add 172.16.8.0/32 dev tunnel
        neighbour add 172.16.4.1 lladdr 02:74:ac:10:04:01 dev tunnel
        route add 172.16.4.0/22 via 172.16.4.1 dev tunnel onlink
        END
        """)
      let node = Node()
      try await withThrowingTaskGroup(of: Void.self) { group in
        group.addTask {
          await node.probe.run { observation in
            if case .network(.dataPath(let report)) = observation { node.latest.withLock { $0 = report } }
          }
        }
        try await body(node, container)
        group.cancelAll()
      }
    }

    func configure(_ steps: [DataPathStep: [String]]) throws {
      var addresses = SortedMap<DataPathStep, [IPAddress]>()
      for (step, texts) in steps { addresses[step] = texts.compactMap { IPAddress(ipv4: $0) } }
      let subnet = try #require(IPPrefix(ipv4Network: "172.16.4.0/22"))
      probe.configure(DataPathTargets(subnet: subnet, mtu: 1450, addresses: addresses))
    }

    func expect(passed: [DataPathStep], _ faults: DataPathReport.Fault..., line: Int = #line) async throws {
      let expected = DataPathReport(passed: passed, faults: faults)
      try await eventually("\(expected), not \(String(describing: report))", line: line) {
        report == expected
      }
    }
  }

  private static let local: [DataPathStep: [String]] = [.name: ["172.16.0.1"], .service: ["172.16.0.1"]]

  /// Replaces the running HAProxy by one that accepts connections for this destination alone.
  private func startHAProxy(accepting destination: String) async throws {
    try await shell(
      """
      cat >/run/haproxy.cfg <<END
      listen services
        mode http
        timeout client 1m
        timeout server 1m
        timeout connect 100ms
        retries 0
        bind 172.16.4.1:7450
        tcp-request session reject unless { dst \(destination) }
        server probe 172.16.4.0
      END
      haproxy -D -f /run/haproxy.cfg -p /run/haproxy.pid -st $(cat /run/haproxy.pid) </dev/null &>/dev/null
      """)
  }

  @Test("a host firewall and an HAProxy that does not route each show with their own symptom")
  func localSteps() async throws {
    try await Machine.run {
      try await Node.run { node, _ in
        try node.configure(Self.local)
        try await node.expect(passed: [.name], .init(.service, .refused))
        // As when HAProxy sees the address after NAT.
        try await startHAProxy(accepting: "172.16.4.1")
        try await node.expect(passed: [.name], .init(.service, .closed))
        try await startHAProxy(accepting: "172.16.0.1")
        try await node.expect(passed: [.name, .service])

        try await shell("iptables -A INPUT -i tercet0 -j DROP")
        try await node.expect(passed: [], .init(.name, .dropped), .init(.service, .dropped))
        try await shell("iptables -F INPUT; iptables -A OUTPUT -o tercet0 -p tcp --dport 80 -j DROP")
        try await node.expect(passed: [.name], .init(.service, .wrongAnswer))
        try await shell("iptables -F OUTPUT; kill -STOP $(cat /run/haproxy.pid)")
        try await node.expect(passed: [.name], .init(.service, .unanswered))
        try await shell("kill -CONT $(cat /run/haproxy.pid)")
        try await node.expect(passed: [.name, .service])

        try node.configure([.name: ["172.16.0.9"]])
        try await node.expect(passed: [], .init(.name, .wrongAnswer))
      }
    }
  }

  @Test("a task's reset is an answer; a drop in the raw table and a firewall's rejection are not")
  func peers() async throws {
    try await Machine.run {
      try await Node.run { node, _ in
        let peer = DataPathStep.peer("b")
        try node.configure([peer: ["172.16.8.2"]])
        try await node.expect(passed: [peer])
        try await shell("\(Neighbour.enter) iptables -t raw -A PREROUTING -d 172.16.8.2 -j DROP")
        try await node.expect(passed: [], .init(peer, .dropped))
        try node.configure([peer: ["172.16.8.2", "172.16.8.0"]])
        try await node.expect(passed: [peer])
        try await shell("iptables -I FORWARD -i tercet0 -j REJECT")
        try await node.expect(passed: [], .init(peer, .refused))
      }
    }
  }

  @Test("a peer's probe reaches only the reserved port of a task, and no container can pass for the probe")
  func isolation() async throws {
    try await Machine.run {
      try await Node.run { _, container in
        func fetches(_ prefix: String, from source: String, _ endpoint: String, seconds: Int) async throws
          -> Bool
        {
          try await attempt(
            "\(prefix) curl -s --noproxy '*' -m \(seconds) --interface \(source) http://\(endpoint)/"
          )
          .output == "page"
        }
        for port in ["80", "7453"] { try await servePage(at: port, prefix: container.enter) }
        #expect(
          try await fetches(Neighbour.enter, from: "172.16.8.0", "\(container.address):7453", seconds: 20))
        #expect(
          try await !fetches(Neighbour.enter, from: "172.16.8.0", "\(container.address):80", seconds: 1))
        try await servePage(at: "172.16.4.1:7450")
        try await shell("\(container.enter) ip address add 172.16.4.0/32 dev eth0")
        try await shell("ip route delete table local broadcast 172.16.4.0 dev tercet0 || true")
        #expect(try await !fetches(container.enter, from: "172.16.4.0", "172.16.0.1", seconds: 1))
      }
    }
  }

  @Test("the probe repairs its own device, follows the bridge, and leaves nothing behind")
  func device() async throws {
    try await Machine.run {
      try await Node.run { node, _ in
        try node.configure([.name: ["172.16.0.1"]])
        for loss in ["ip link delete tercet-check", "ip link set tercet-check nomaster down"] {
          try await node.expect(passed: [.name])
          try await shell(loss)
          try await eventually("it is back after: \(loss)") {
            try await attempt("ip link show tercet-check | grep 'master tercet0 state UP'").succeeded
          }
        }
        try await node.expect(passed: [.name])
        node.probe.configure(nil)
        try await eventually("it has stopped") { node.report == nil }
        #expect(try await !attempt("ip link show tercet-check").succeeded)
        try node.configure([.name: ["172.16.0.1"]])
        try await node.expect(passed: [.name])
        try await shell("ip link delete tercet0")
        try await eventually("a node without a bridge has no result") { node.report == nil }
      }
    }
  }
}
