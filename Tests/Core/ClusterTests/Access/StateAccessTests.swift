import Cluster
import DequeModule
import Raft
import Testing
import WireFormat

@Suite("Tokens, roles and workers in the state")
struct StateAccessTests {
  private static let worker = ManagerMember(
    id: NodeID.firstWorker + 1, name: "w", zone: "a", address: "10.0.0.9")

  /// The log's clock stands at 1,000.
  private func replica(
    with purpose: JoinToken.Purpose, expires: Int64 = 2_000, at level: FeatureLevel = .current
  ) -> Replica {
    var replica = Replica()
    replica.accept(
      .raise(level), .register(described("a")), .access(.storeAuthority(key: SecretContent([1]))),
      .access(.addToken(JoinToken(hash: "t", purpose: purpose, expiresMilliseconds: expires, creator: "ana")))
    )
    return replica
  }

  private func redeem(_ node: ManagerMember?, request: String = "first") -> Intent {
    .access(.redeem(Redemption(tokenHash: "t", request: request, key: "key", node: node)))
  }

  @Test("a worker moves to a free address of its IP version outside the cluster network")
  func workerMoves() throws {
    var replica = replica(with: .worker)
    replica.accept(redeem(Self.worker), .network(.enable(NetworkSettings())))
    for address in ["10.0.0.1", "172.16.3.4", "fd00::9", "w.example", ""] {
      #expect(replica.apply(.access(.moveWorker(Self.worker.node, address: address))).isRefused, "\(address)")
    }
    #expect(replica.apply(.access(.moveWorker(NodeID(1), address: "10.0.0.10"))).isRefused)
    replica.accept(.access(.moveWorker(Self.worker.node, address: "10.0.0.10")))
    #expect(replica.state.access.worker(named: "w")?.address == "10.0.0.10")
    #expect(try State(decoding: replica.state.encoded()) == replica.state)
  }

  @Test(
    "a move to an unroutable address is refused with a code, which a snapshot keeps without its words",
    arguments: ["127.0.0.1", "0.0.0.0", "169.254.0.9", "224.0.0.1"])
  func unroutableAddress(address: String) throws {
    var replica = replica(with: .worker)
    replica.accept(redeem(Self.worker))
    let request = RequestID(high: 1, low: 1)
    let outcome = replica.apply(.access(.moveWorker(Self.worker.node, address: address)), request: request)
    #expect(outcome == .refused(.coded(.unroutableAddress(worker: "w", address: address))))
    #expect(outcome.refusalText?.hasPrefix("worker w cannot move to \(address),") == true)
    let snapshot = replica.state.encoded()
    let restored = try State(decoding: snapshot)
    #expect(restored.history.intents.last?.outcome == outcome)
    #expect(restored.requests[request]?.outcome == outcome)
    #expect(restored.access.worker(named: "w") == Self.worker)
    #expect(!String(decoding: snapshot, as: UTF8.self).contains("cannot move"))
  }

  @Test("the log of 0.6.0 accepts that move, and a worker on a loopback address can still move to another")
  func unroutableAddressAsReleased() {
    var replica = replica(with: .worker, at: FeatureLevel(rawValue: 12))
    replica.accept(redeem(Self.worker))
    #expect(replica.apply(.access(.moveWorker(Self.worker.node, address: "127.0.0.2"))) == .accepted)
    replica.accept(.raise(.current))
    #expect(replica.apply(.access(.moveWorker(Self.worker.node, address: "127.0.0.3"))) == .accepted)
  }

  @Test(
    "a move restarts the services whose tasks on the node were given its address",
    arguments: ["Address", "Zone"])
  func placeholders(field: String) {
    var replica = replica(with: .worker)
    var node = described("a")
    var web = template()
    web.environment = [Setting("NODE", "{{.Node.\(field)}}")]
    replica.accept(.deploy(shop(web)))
    let revision = replica.state.appliedIndex
    node.address = "10.0.0.5"
    replica.accept(.assign(remove: [], add: [task(1, on: "a", revision: revision)]), .register(node))
    #expect((replica.state.services[shopWeb]?.revision != revision) == (field == "Address"))
  }

  @Test("a manager's new address reaches its record, and restarts its primary")
  func managerMoves() throws {
    var replica = replica(with: .manager(replacing: nil))
    var node = described("d")
    node.address = "10.0.0.4"
    replica.accept(redeem(ManagerMember(id: 4, name: "d", zone: "d", address: node.address)))
    replica.accept(.managerStep(.completed(replica.state.appliedIndex)), .register(node))
    replica.accept(
      .deploy(Stack(name: "shop", databases: [DatabaseSpecification(name: "db", zones: ["d"], owner: "ana")]))
    )
    for mode in [Database.Mode.initializing(primary: "d"), .solo(primary: "d")] {
      let epoch = try #require(replica.state.databases["db"]?.epoch)
      replica.accept(.database(DatabaseStep(database: "db", expectedEpoch: epoch, mode: mode)))
    }
    node.version = "2"
    replica.accept(.register(node))
    #expect(replica.state.databases["db"]?.request == nil)
    node.address = "10.0.0.5"
    replica.accept(.register(node))
    #expect(replica.state.managers.joined[NodeID(4)]?.member.address == "10.0.0.5")
    #expect(replica.state.databases["db"]?.request?.nodes == ["d"])
  }

  @Test("a token serves one request, which may be repeated, and survives a snapshot")
  func once() throws {
    var replica = replica(with: .worker)
    replica.accept(redeem(Self.worker))
    #expect(replica.apply(redeem(Self.worker)) == .unchanged)
    #expect(
      replica.apply(redeem(Self.worker, request: "second")) == .refused(reason: "the token was used already"))
    #expect(replica.state.access.workers.values == [Self.worker])
    #expect(try State(decoding: replica.state.encoded()) == replica.state)
  }

  @Test("an expired token is refused")
  func expiry() {
    var replica = replica(with: .worker, expires: 1_000)
    #expect(replica.apply(redeem(Self.worker)) == .refused(reason: "the token has expired"))
  }

  @Test(
    "a worker gets no other node's name or address, nor a manager's number, and its token stays valid",
    arguments: [
      ManagerMember(id: worker.id, name: "A", zone: "a", address: "10.0.0.9"),
      ManagerMember(id: worker.id, name: "w", zone: "a", address: "10.0.0.1"),
      ManagerMember(id: 4, name: "w", zone: "a", address: "10.0.0.9"), nil,
    ])
  func conflicts(node: ManagerMember?) {
    var replica = replica(with: .worker)
    #expect(replica.apply(redeem(node)).isRefused)
    #expect(replica.apply(redeem(Self.worker)) == .accepted)
  }

  @Test("a removed worker's number is never used again")
  func removal() {
    var replica = replica(with: .worker)
    replica.accept(redeem(Self.worker), .access(.removeWorker("w")))
    #expect(replica.state.access.removedWorkers == [Self.worker.node])
    #expect(replica.state.refusal(ofJoining: Self.worker, asWorker: true, replacing: nil) != nil)
  }

  @Test("a removed worker is no peer on the cluster network, even before it is forgotten")
  func removedPeer() {
    var replica = replica(with: .worker)
    var manager = described("a")
    var worker = NodeDescription(name: "w", zone: "a", address: "10.0.0.9")
    manager.runsContainers = true
    worker.runsContainers = true
    worker.isManager = false
    replica.accept(redeem(Self.worker), .register(worker), .network(.enable(NetworkSettings())))
    _ = replica.apply(.register(manager))
    func peers() -> [String]? {
      replica.state.networkPlan(for: "a") { _, _ in true }?.topology.peers.map(\.name)
    }
    #expect(peers() == ["w"])
    replica.accept(.access(.removeWorker("w")))
    #expect(peers() == [])
  }

  @Test("a removed manager is no peer, until another joins under its name and address")
  func removedManager() {
    var replica = replica(with: .manager(replacing: nil))
    var first = described("a")
    var second = NodeDescription(name: "b", zone: "b", address: "10.0.0.2")
    first.runsContainers = true
    second.runsContainers = true
    replica.accept(.register(second), .network(.enable(NetworkSettings())), .drain(node: "b"))
    _ = replica.apply(.register(first))
    func peers() -> [String]? {
      replica.state.networkPlan(for: "a") { _, _ in true }?.topology.peers.map(\.name)
    }
    let again = ManagerMember(id: 4, name: "b", zone: "b", address: "10.0.0.2")
    #expect(replica.apply(redeem(again)).isRefused)
    replica.accept(.managerStep(.release(node: "b")))
    #expect(
      peers() == [] && replica.state.nodes.hasOneManager && replica.state.diagnosticForForgetting("b") == nil)
    replica.accept(redeem(again))
    #expect(peers() == [], "the old machine may still run")
    replica.accept(.managerStep(.disk(again.node, Incarnation(high: 4, low: 1))))
    #expect(peers() == ["b"] && replica.state.nodes["b"]?.availability == .active)
    #expect(replica.apply(.managerStep(.release(node: "b"))) == .unchanged)
  }

  @Test("a manager's token starts a change of the managers")
  func manager() {
    var replica = replica(with: .manager(replacing: NodeID(1)))
    let node = ManagerMember(id: 4, name: "a", zone: "a", address: "10.0.0.1")
    replica.accept(redeem(node))
    #expect(replica.state.managers.change?.change == ManagerChange(adding: node, removing: NodeID(1)))
    #expect(replica.state.access.tokens["t"]?.admitted == node.node)
  }

  @Test("an unlisted certificate is an admin's until its name is revoked; a listed one needs its key")
  func grants() {
    var replica = replica(with: .operator(name: "ben", Grant(.viewer)))
    func rights() -> [Grant.Role?] {
      [("old", false), ("key", true), ("new", true)].map {
        replica.state.access.grant(of: "ben", key: $0, needsRecord: $1)?.role
      }
    }
    #expect(rights() == [.admin, nil, nil])
    replica.accept(redeem(nil))
    #expect(rights() == [.viewer, .viewer, nil])
    replica.accept(.access(.revoke(operator: "ben")), .access(.grant(operator: "ben", .admin, key: nil)))
    #expect(rights() == [nil, nil, nil])
    replica.accept(.access(.grant(operator: "ben", .admin, key: "new")))
    #expect(rights() == [nil, nil, .admin])
  }

  @Test(
    "revoking or demoting an admin removes the tokens that the admin made",
    arguments: [AccessChange.revoke(operator: "ana"), .grant(operator: "ana", Grant(.viewer), key: nil)])
  func pendingTokens(change: AccessChange) {
    var replica = replica(with: .worker)
    #expect(replica.apply(.access(change), by: "ben") == .accepted)
    #expect(replica.apply(redeem(Self.worker)).isRefused)
  }

  @Test("a start undoes the drain of a shutdown, but not an operator's")
  func shutdown() throws {
    var replica = replica(with: .worker)
    let down = Intent.shutdown(node: "a", isShuttingDown: true)
    let up = Intent.shutdown(node: "a", isShuttingDown: false)
    replica.accept(down)
    #expect(try State(decoding: replica.state.encoded()).nodes["a"]?.isDrainedForShutdown == true)
    replica.accept(up, down, .drain(node: "a"))
    #expect(replica.apply(up) == .unchanged)
    #expect(replica.state.nodes["a"]?.availability == .drained)
  }
}
