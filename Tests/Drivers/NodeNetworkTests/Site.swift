import Cluster
import NIOPosix
import NodeNetwork
import Testing
import Timing

/// A cluster's state with an active network, and the driver of its node `a`.
struct Site {
  private(set) var state = State(cluster: "c1")
  var driver = Self.newDriver()

  /// - Parameter addresses: those of the nodes a and b.
  init(addresses: [String] = [Machine.address, "10.0.0.2"], settings: NetworkSettings = NetworkSettings())
    throws
  {
    try commit(.raise(.current))
    for (name, address) in zip(["a", "b"], addresses) {
      var node = NodeDescription(name: name, zone: name, address: address)
      node.runsContainers = true
      try commit(.register(node))
    }
    try commit(.network(.enable(settings)))
    try commit(.network(.encrypt(false)))
    try commit(.network(.activate(settings)))
  }

  /// As after a restart of the manager.
  static func newDriver() -> NodeNetwork {
    NodeNetwork(group: MultiThreadedEventLoopGroup.singleton, keyFile: "/run/wireguard.key")
  }

  mutating func commit(_ intent: Intent) throws {
    let proposal = Proposal(request: nil, origin: "operator/ana", wallClockMilliseconds: 0, intent: intent)
    let outcome = state.apply(proposal, at: state.appliedIndex + 1).outcome
    try #require(outcome == .accepted, "\(intent.summary)")
  }

  /// Deploys a stack, and places one task of each service on node a.
  mutating func deploy(_ stack: String, _ services: [Service]) throws {
    try commit(.deploy(Stack(name: stack, services: services)))
    let revision = state.appliedIndex
    let assignments = services.map {
      Assignment(service: ServiceName(stack: stack, service: $0.name), slot: 1, node: "a", revision: revision)
    }
    try commit(.assign(remove: [], add: assignments))
  }

  var plan: NetworkPlan {
    get throws { try #require(state.networkPlan(for: "a") { _, _ in true }) }
  }

  func apply(sourceLocation: SourceLocation = #_sourceLocation) async throws {
    let result = await driver.perform(try plan)
    try #require(result == .done, sourceLocation: sourceLocation)
  }

  func address(of stack: String, _ service: String) throws -> IPAddress {
    try #require(state.network?.serviceAddresses[ServiceName(stack: stack, service: service)])
  }

  /// Starts the container of a service's task.
  func start(_ stack: String, _ service: String) async throws -> Container {
    let task = try #require(state.tasks(of: ServiceName(stack: stack, service: service)).first)
    let interface = try #require(state.network?.interface(of: task.id))
    return try await Container(interface)
  }
}

func service(_ name: String, _ change: (inout TaskTemplate) -> Void = { _ in }) -> Service {
  var template = TaskTemplate(image: "web:1")
  change(&template)
  return Service(name: name, template: template)
}
