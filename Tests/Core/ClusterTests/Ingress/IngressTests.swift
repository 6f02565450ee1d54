import Cluster
import Testing
import Timing
import WireFormat

@Suite("An ingress in the state")
struct IngressTests {
  private static func cluster() -> Replica {
    var replica = Replica()
    replica.accept(.raise(.current))
    for (name, address) in [("a", "10.0.0.1"), ("b", "2001:DB8:0::2"), ("c", "10.0.0.3")] {
      var node = NodeDescription(name: name, zone: name, address: address)
      node.runsBalancer = name != "c"
      replica.accept(.register(node))
    }
    return replica
  }

  private static func site(_ addresses: String..., name: String = "shop", port: Int? = 80) -> Stack {
    var stack = shop(template(published: port))
    stack.name = name
    stack.ingress = Ingress(addresses: addresses)
    return stack
  }

  @Test(
    "addresses are written in one way",
    arguments: [
      ("203.0.113.10/24", "203.0.113.10/24"), ("203.0.113.10", "203.0.113.10/32"),
      ("2001:DB8:0:0:0:0:0:0010/64", "2001:db8::10/64"), ("2001:db8:0:1:0:0:0:0", "2001:db8:0:1::/128"),
      ("::1", "::1/128"), ("2001:db8::", "2001:db8::/128"), ("1:2:3:4:5:6::8", "1:2:3:4:5:6:0:8/128"),
    ])
  func canonical(text: String, expected: String) {
    #expect(IPPrefix(text)?.description == expected)
  }

  @Test(
    "other text, and addresses that visitors cannot reach, are refused",
    arguments: [
      "", "/", "1.2.3", "1.2.3.04", "1.2.3.4/33", "1.2.3.4/+8", "1.2.3.4/24/1", "1.2.3.4 dev lo", ":::",
      "1::2::3",
      "2001:db8:1", ":2001::1", "2001::1:", "2001::+1", "2001::1/129", "1:2:3:4:5:6:7::8", "127.0.0.2",
      "224.0.0.1",
      "203.0.113.0/24", "203.0.113.255/24", "169.254.1.1", "fe80::1", "ff02::1", "::1", "203.0.113.10/0",
    ])
  func invalid(text: String) {
    var replica = Self.cluster()
    #expect(replica.apply(.deploy(Self.site(text))).isRefused && replica.state.stacks.isEmpty)
  }

  @Test("an address of a node, of the cluster network or of another stack is refused")
  func conflicts() {
    var replica = Self.cluster()
    replica.accept(.deploy(Self.site("172.20.0.9/16", name: "blog", port: 81)))
    #expect(replica.apply(.network(.enable(NetworkSettings(range: "172.20.0.0/16")))).isRefused)
    replica.accept(.network(.enable(NetworkSettings(range: "172.16.0.0/16"))))
    for address in ["10.0.0.3/24", "2001:db8::2/64", "172.16.200.1", "172.20.0.9"] {
      #expect(replica.apply(.deploy(Self.site(address))).isRefused, "\(address)")
    }
    #expect(replica.apply(.deploy(Self.site("10.0.0.9", "10.0.0.9/24"))).isRefused)
    #expect(replica.apply(.deploy(Self.site("10.0.0.9", port: nil))).isRefused)
    #expect(replica.apply(.deploy(Self.site("10.0.0.9/24"))) == .accepted)
  }

  @Test("the holder outlasts a deploy and a snapshot, and goes with the key or the stack")
  func life() throws {
    var replica = Self.cluster()
    let handover = IngressState.Handover(node: "b", nextHops: ["10.0.0.2"])
    replica.accept(
      .deploy(Self.site("10.0.0.9/24")),
      .ingress("shop", .assign("a", after: 0, reason: "", handover: handover)),
      .ingress("shop", .move(to: "b")))
    let first = try #require(replica.state.ingresses["shop"])
    #expect(try State(decoding: replica.state.encoded()) == replica.state)
    #expect(WorkerProjection(replica.state).state(for: "b").ingresses["shop"] == first)
    #expect(replica.apply(.ingress("shop", .assign("b", after: 0, reason: "", handover: nil))).isRefused)
    #expect(replica.apply(.ingress("shop", .move(to: "c"))).isRefused)
    #expect(replica.apply(.deploy(Self.site("10.0.0.9/24"))) == .unchanged)
    replica.accept(.deploy(Self.site("10.0.0.8/24")))
    #expect(replica.state.ingresses["shop"]?.holder == "a")
    replica.accept(.deploy(shop(template(published: 80))))
    #expect(replica.state.ingresses.isEmpty)
    replica.accept(.deploy(Self.site()), .ingress("shop", .assign("a", after: 0, reason: "", handover: nil)))
    #expect(try #require(replica.state.ingresses["shop"]).generation > first.generation)
    replica.accept(.remove(stack: "shop"))
    #expect(replica.state.ingresses.isEmpty)
  }

  @Test("constraints limit the holders")
  func constraints() {
    var replica = Self.cluster()
    var stack = Self.site("10.0.0.9/24")
    stack.ingress?.constraints = [Constraint(attribute: .zone, isEqual: true, value: "b")]
    replica.accept(.deploy(stack))
    #expect(replica.state.ingressNodes(ofStack: "shop").map(\.name) == ["b"])
    #expect(replica.apply(.ingress("shop", .move(to: "a"))).isRefused)
  }

  @Test("a large rate limit is enforced in equal shares", arguments: [2, 50, 100, 101, 3_600, 100_000])
  func shares(count: Int) {
    let window = RateLimit(count: count, period: .seconds(3_600)).window
    let shares = (3_600_000 + window.period.milliseconds - 1) / window.period.milliseconds
    #expect(window.count <= 100 && window.count > window.reserve)
    #expect((count * 9 / 10...count).contains(window.count * shares))
  }

  @Test("a plain deployer keeps an ingress, and neither adds, changes nor moves one")
  func roles() {
    var replica = Self.cluster()
    func allows(_ intent: Intent, isPrivileged: Bool = false) -> Bool {
      let grant = Grant(.deployer, stacks: ["shop"], isPrivileged: isPrivileged)
      return Policy(forOperator: "ci", grant, in: replica.state).verdict(on: intent) == .allowed
    }
    let deploy = Intent.deploy(Self.site("10.0.0.9"))
    let move = Intent.ingress("shop", .move(to: "b"))
    #expect(!allows(deploy) && allows(deploy, isPrivileged: true))
    replica.accept(deploy)
    #expect(allows(deploy) && !allows(.deploy(Self.site("10.0.0.8"))))
    #expect(!allows(move) && allows(move, isPrivileged: true))
    #expect(!allows(.ingress("shop", .assign("b", after: 0, reason: "", handover: nil)), isPrivileged: true))
  }

  @Test("a drain waits until the ingress has moved and its connections have ended")
  func drain() {
    func phase(_ holder: String, former: String? = nil, nodes: [String] = ["a", "b"], fit: [String] = [])
      -> DrainStatus.Phase
    {
      var input = DrainInput(node: "a", isDrained: true, leader: "c", managers: ["a", "b", "c"])
      input.ingresses = [
        .init(stack: "shop", holder: holder, formerHolder: former, nodes: nodes, fitNodes: fit)
      ]
      return DrainStatus(input).phase
    }
    #expect(phase("a", fit: ["b"]) == .moving && phase("b", former: "a") == .moving)
    #expect(phase("a") == .waiting && phase("a", nodes: ["a"]) == .blocked && phase("b") == .finished)
  }

  /// For how many milliseconds a holder without a manager keeps the address, up to 5,000.
  private static func kept(answers: [String: UInt64]) -> Int {
    var fence = IngressFence(at: .origin)
    let peers = ["a", "b", "c"].map { IngressPlan.Peer(name: $0, address: "", isManager: true) }
    fence.adopt([.init(stack: "shop", generation: 7, isHeld: true)], on: "a", peers: peers)
    for milliseconds in stride(from: 0, to: 5_000, by: 100) {
      let now = Instant.origin + .milliseconds(milliseconds)
      fence.step(at: now)
      guard fence.keeps("shop", at: now) else { return milliseconds }
      for (node, generation) in answers {
        fence.take([.init(stack: "shop", generation: generation, isHeld: false)], from: node, at: now)
      }
    }
    return 5_000
  }

  @Test(
    "without a lease, the guard keeps the address only while a majority answers and knows no later holder")
  func fence() {
    #expect(Self.kept(answers: ["c": 7]) == 5_000 && Self.kept(answers: ["b": 3, "c": 7]) == 5_000)
    #expect(Self.kept(answers: [:]) == 1_500 && Self.kept(answers: ["b": 7, "c": 9]) == 1_500)
  }

  @Test("a guard passes on a later holder's claim that its own manager has missed")
  func relays() {
    var fence = IngressFence(at: .origin)
    fence.adopt([.init(stack: "shop", generation: 7, isHeld: false)], on: "c", peers: [])
    _ = fence.answer([.init(stack: "shop", generation: 9, isHeld: true)], at: .origin)
    let answer = fence.answer([.init(stack: "shop", generation: 7, isHeld: true)], at: .origin)
    #expect(answer.map(\.generation) == [9])
  }
}
