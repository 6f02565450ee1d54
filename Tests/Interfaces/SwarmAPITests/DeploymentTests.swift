import Cluster
import Manager
import Raft
import TestTraits
import Testing

@testable import SwarmAPI

/// A run of `docker stack deploy`, one request at a time.
private struct Client {
  let tag: String
  var services: [String]
  private(set) var hasFailed = false
  private var deployment: StackDeployment?
  private var hasConfig = false
  /// By name; nil before the services are listed.
  private var versions: [String: String]?

  init(tag: String, services: [String]) {
    self.tag = tag
    self.services = services
  }

  var isDone: Bool { hasFailed || services.isEmpty }

  mutating func step(in scene: inout Scene) {
    guard let deployment else {
      self.deployment = StackDeployment(stack: "t", start: Int64(scene.view.state.appliedIndex))
      return
    }
    scene.deployment = deployment
    do { hasFailed = try request(in: &scene).isRefused } catch { hasFailed = true }
  }

  private mutating func request(in scene: inout Scene) throws -> Outcome {
    let labels = #""Labels":{"com.docker.stack.namespace":"t"}"#
    guard hasConfig else {
      hasConfig = true
      let body = #"{"Name":"t_page",\#(labels),"Data":"\#(tag)"}"#
      guard (try? scene.read("/configs/t_page")) != nil else {
        return try scene.send("POST", "/configs/create", body)
      }
      return try scene.update("/configs/t_page") { _ in body }
    }
    guard let versions else {
      let list = try scene.read("/services")
      self.versions = Dictionary(
        uniqueKeysWithValues: zip(list.values("Spec/Name"), list.values("Version/Index")))
      return .unchanged
    }
    let name = "t_" + services.removeLast()
    let body = #"{"Name":"\#(name)",\#(labels),"TaskTemplate":{"ContainerSpec":{"Image":"web:\#(tag)"}}}"#
    let target = versions[name].map { "/services/\(name)/update?version=\($0)" } ?? "/services/create"
    return try scene.send("POST", target, body)
  }
}

@Suite("Runs of `docker stack deploy` at the same time")
struct DeploymentTests {
  private static let names = ["a", "b", "c", "d"]

  @Test("in more orders", .long, arguments: 9...30 as ClosedRange<UInt64>, [false, true])
  func moreOrders(seed: UInt64, exists: Bool) throws { try interleaved(seed: seed, exists: exists) }

  @Test(
    "in any order of their requests, one succeeds and the stack ends as its file has it", .slow,
    arguments: 1...8 as ClosedRange<UInt64>, [false, true])
  func interleaved(seed: UInt64, exists: Bool) throws {
    var scene = Scene()
    var generator = SplitMix64(seed: seed)
    var first = Client(tag: "AAAA", services: exists ? Self.names : [])
    while !first.isDone { first.step(in: &scene) }
    var clients = ["BBBB", "CCCC", "DDDD"].map {
      Client(tag: $0, services: Self.names.shuffled(using: &generator))
    }
    while let next = clients.indices.filter({ !clients[$0].isDone }).randomElement(using: &generator) {
      clients[next].step(in: &scene)
    }
    let page = try scene.read("/configs/t_page").values("Spec/Data")[0]
    #expect(
      try Self.names.map { try scene.service("t/\($0)").template.image }
        == Self.names.map { _ in "web:" + page })
    #expect(clients.contains { $0.tag == page && !$0.hasFailed })
  }

  @Test("a run does not overwrite another kind of change that it has not read")
  func otherChange() throws {
    var scene = Scene()
    var first = Client(tag: "AAAA", services: ["a"])
    var second = Client(tag: "AAAA", services: ["a"])
    while !first.isDone { first.step(in: &scene) }
    for _ in 1...3 { second.step(in: &scene) }
    scene.apply(.scale(ServiceName(stack: "t", service: "a"), replicas: 3))
    second.step(in: &scene)
    #expect(!first.hasFailed && second.hasFailed)
  }

  @Test(
    "only Docker's client begins one, by listing a stack",
    arguments: [
      ("Docker-Client/29.5.2 (linux)", "com.docker.stack.namespace=t", true),
      ("Docker-Client/20.10.24 (linux)", "com.docker.stack.namespace", false),
      ("docker-sdk-python/7.1.0", "com.docker.stack.namespace=t", false),
    ])
  func beginning(agent: String, label: String, begins: Bool) {
    let request = APIRequest(
      method: "GET", target: #"/networks?filters={"label":{"\#(label)":true}}"#, userAgent: agent)
    #expect(StackDeployment.stack(listedBy: request, .list(.networks)) == (begins ? "t" : nil))
  }
}
