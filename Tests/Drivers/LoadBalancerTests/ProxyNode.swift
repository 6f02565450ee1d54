import Cluster
import Eventually
import Foundation
import FreePorts
import LoadBalancer
import Synchronization
import Testing

/// One of several nodes with a real HAProxy, on a cluster network of loopback addresses.
///
/// Node N has the gateway `127.X.N.1`. An nftables table redirects connections from `127.X.N.2` for the service
/// addresses `127.X.0.0/24` to it, as on a real node.
final class ProxyNode {
  private static let nextNetwork = Atomic(100)

  let haproxy: HAProxy
  let balancer: LoadBalancer
  let port = FreePorts.take()
  var routing: ServiceRouting
  var frontends: [Balancing.Frontend] = []
  var certificates: [Balancing.Certificate] = []
  var isOnNetwork = true
  private let network: Int
  private let number: Int
  private var elsewhere: [Balancing.Server] = []

  private init(_ haproxy: HAProxy, network: Int, number: Int, bindsGateway: Bool) {
    let gateway = "127.\(network).\(number).1"
    self.haproxy = haproxy
    // The nodes share one network namespace.
    balancer = haproxy.balancer {
      $0.serviceBind = gateway
      if bindsGateway { $0.bind = gateway }
    }
    self.network = network
    self.number = number
    routing = ServiceRouting(gateway: gateway)
  }

  /// - Parameter bindsGateway: opens a node's ports at its gateway's address, so that each can have port 443.
  static func run(_ count: Int, bindsGateway: Bool = false, _ body: ([ProxyNode]) async throws -> Void)
    async throws
  {
    let network = nextNetwork.add(1, ordering: .relaxed).newValue
    let rules = (1...count).map {
      "ip saddr 127.\(network).\($0).2 ip daddr 127.\(network).0.0/24 meta l4proto tcp "
        + "dnat to 127.\(network).\($0).1:7450;"
    }
    try nft(
      "table ip tercet-test-\(network) { chain silence { type filter hook input priority 0; }; "
        + "chain services { type nat hook output priority -100; \(rules.joined()) }; }")
    defer { try? nft("delete table ip tercet-test-\(network)") }
    func start(after nodes: [ProxyNode]) async throws {
      guard nodes.count < count else {
        for node in nodes { node.meet(nodes.filter { $0 !== node }) }
        try await body(nodes)
        for node in nodes { #expect(try await node.haproxy.warnings() == []) }
        return
      }
      try await HAProxy.run { haproxy, _ in
        try await start(
          after: nodes + [
            ProxyNode(haproxy, network: network, number: nodes.count + 1, bindsGateway: bindsGateway)
          ])
      }
    }
    try await start(after: [])
  }

  private static func nft(_ command: String) throws {
    let process = try Process.run(URL(filePath: "/usr/sbin/nft"), arguments: [command])
    process.waitUntilExit()
    try #require(process.terminationStatus == 0, "nft needs root and the package nftables")
  }

  private func meet(_ others: [ProxyNode]) {
    routing.peers = others.map {
      .init(name: "n\($0.number)", gateway: $0.routing.gateway, isInSameZone: false)
    }
    elsewhere = others.map { .init(name: "n\($0.number)", address: "127.0.0.1", port: $0.port) }
  }

  var balancing: Balancing {
    var balancing = Balancing(frontends: frontends, routing: isOnNetwork ? routing : nil)
    balancing.certificates = certificates
    return balancing
  }

  func secondBalancer(_ change: (inout LoadBalancer.Configuration) -> Void) -> LoadBalancer {
    haproxy.balancer {
      $0.serviceBind = routing.gateway
      change(&$0)
    }
  }

  func apply() async throws { try await balancer.carryOut(balancing) }

  func serviceAddress(_ index: Int = 1) -> String { "127.\(network).0.\(index)" }

  func startTask(_ id: Int, port: Int = 8080, greeting: String = "") async throws -> Origin {
    try await Origin("\(id)_0", host: "127.\(network).\(number).\(10 + id)", port: port, greeting: greeting)
  }

  /// Sets this node's tasks of the service at the first service address.
  func serve(_ tasks: [Origin], httpPorts: [Int] = [], tcpPorts: [Int] = []) async throws {
    routing.services = [
      .init(
        name: "web", address: serviceAddress(), httpPorts: httpPorts, tcpPorts: tcpPorts,
        servers: tasks.map(\.task))
    ]
    try await apply()
  }

  /// Sets this node's tasks of the published port, and waits until they serve.
  func publish(_ tasks: [Origin], _ change: (inout Balancing.Frontend) -> Void = { _ in }) async throws {
    frontends = [.init(name: "shop_web", port: port, servers: tasks.map(\.server), elsewhere: elsewhere)]
    change(&frontends[0])
    try await apply()
    try await eventually("the tasks serve") { try await balancer.servers().allSatisfy(\.isServing) }
  }

  /// Applying this takes a reload.
  func addUnrelatedService() {
    frontends.append(.init(name: "other\(frontends.count)", port: FreePorts.take(), servers: []))
  }

  func reload() async throws {
    addUnrelatedService()
    try await apply()
  }

  /// Connects to a service address as a task of this node.
  func connect(_ port: Int = 8080, address index: Int = 1) async throws -> Connection {
    try await Connection(serviceAddress(index), port, from: "127.\(network).\(number).2")
  }

  /// Connects to the published port.
  func visit(from source: String = Connection.visitor) async throws -> Connection {
    try await Connection("127.0.0.1", port, from: source)
  }

  /// Drops all packets for the gateway.
  func fallSilent() throws {
    try Self.nft("add rule ip tercet-test-\(network) silence ip daddr \(routing.gateway) drop")
  }

  func endSilence() throws { try Self.nft("flush chain ip tercet-test-\(network) silence") }

  /// Lets connections to the gateway open, and drops their data.
  func stopAnswering() throws {
    try Self.nft(
      "add rule ip tercet-test-\(network) silence ip daddr \(routing.gateway) tcp flags & psh == psh drop")
  }
}

/// Stays idle for longer than any protocol detection and than the shortest configurable timeout.
func idle() async throws { try await Task.sleep(for: .milliseconds(1_500)) }
