import Cluster
import Foundation
import Manager
import Raft
import Testing

@testable import SwarmAPI

/// Nodes a and b. `shop/web` has a serving task on a and a starting one on b; `ops/agent` is global and dnsrr.
///
/// The cluster is at the current level, but was set up at level 7. So its network is not encrypted, and Docker's
/// clients must be able to change services that have no `ObjectRecord` from their creation.
struct Scene {
  static let web = ServiceName(stack: "shop", service: "web")

  var view = ClusterView(
    node: "a", leadership: Leadership(term: 1, leader: nil, isLeader: false), commitIndex: 0, managers: [],
    state: State(cluster: "c1"), reports: [], isCurrent: true)
  /// The run of `docker stack deploy` that root's requests belong to.
  var deployment: StackDeployment?
  /// The digest that a registry gives any tag.
  var registryDigest: String?

  init(hasNetwork: Bool = true, hasBalancer: Bool = true) {
    apply(.raise(FeatureLevel(rawValue: 7)))
    for (name, address) in [("a", "10.0.0.1"), ("b", "10.0.0.2")] {
      var node = NodeDescription(name: name, zone: name, address: address)
      node.runsContainers = true
      node.runsBalancer = hasBalancer
      node.labels = [Setting("rack", name)]
      apply(.register(node))
    }
    if hasNetwork { apply(.network(.enable(NetworkSettings())), .network(.activate(NetworkSettings()))) }
    deploy()
    report(.serving, on: "a")
    report(.starting, on: "b")
    apply(.raise(.current))
  }

  private mutating func deploy() {
    let labels = [Setting("traefik.enable", "true")]
    var agent = Service(
      name: "agent", template: TaskTemplate(image: "agent:1"), mode: .global, labels: labels)
    agent.endpoint = ServiceEndpoint()
    agent.endpoint?.resolvesToTasks = true
    var template = TaskTemplate(image: "web:1")
    template.networks = ["public", "shop_inner"]
    template.environment = [Setting("DB_PASSWORD", "hunter2")]
    template.command = ["serve", "--password=hunter2"]
    template.healthcheck = Healthcheck(test: ["CMD", "check", "hunter2"])
    template.logging = Cluster.Logging(driver: "splunk", options: [Setting("splunk-token", "hunter2")])
    let web = Service(name: "web", template: template, mode: .replicated(2), labels: labels)
    apply(.deploy(Stack(name: "ops", services: [agent])), .deploy(Stack(name: "shop", services: [web])))
    let tasks = [(1, "a"), (2, "b")].map {
      Assignment(service: Self.web, slot: $0, node: $1, revision: view.state.appliedIndex)
    }
    apply(.assign(remove: [], add: tasks))
  }

  mutating func apply(_ intents: Intent..., expecting expected: Outcome = .accepted) {
    for intent in intents {
      let proposal = Proposal(request: nil, origin: "test", wallClockMilliseconds: 86_400_000, intent: intent)
      let outcome = view.state.apply(proposal, at: view.state.appliedIndex + 1).outcome
      #expect(outcome == expected)
    }
  }

  mutating func report(
    _ phase: TaskReport.Phase, on node: String, sequence: UInt64 = 100, ageSeconds: Int = 0
  ) {
    var report = Report(
      description: NodeDescription(name: node, zone: node, address: ""), process: 1, sequence: sequence,
      appliedIndex: view.state.appliedIndex)
    report.tasks = view.state.tasks(on: node).map {
      TaskReport(task: $0.id, name: $0.containerName, phase: phase)
    }
    view.reports.removeAll { $0.report.description.name == node }
    view.reports.append(.init(report: report, age: .seconds(ageSeconds)))
  }

  func answer(_ method: String, _ target: String, body: JSON? = nil) throws -> Answer {
    let request = APIRequest(method: method, target: target, userAgent: nil)
    return try Route(request).map { try SwarmView(view).answer($0, request, body: body) }
      ?? .engine(adding: nil)
  }

  func get(_ target: String) throws -> JSON {
    switch try answer("GET", target) {
    case .document(let document): document
    case .engine(let addition): try #require(addition)
    case .write, .logs: preconditionFailure("\(target) is not a document")
    }
  }
}

extension JSON {
  /// The scalars at a path such as `Spec/Name`, as text; arrays on the way are flattened.
  func values(_ path: Substring) -> [String] {
    let key = path.prefix { $0 != "/" }
    return switch self {
    case .array(let elements): elements.flatMap { $0.values(path) }
    case .object(let members): members[String(key)]?.values(path.dropFirst(key.count + 1)) ?? []
    case .string(let text): [text]
    case .integer(let number): [String(number)]
    default: ["\(self)"]
    }
  }
}
