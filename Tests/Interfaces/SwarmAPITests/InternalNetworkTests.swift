import Cluster
import Manager
import Testing
import WireFormat

@testable import SwarmAPI

@Suite("Internal networks, from a stack file and from Docker's clients")
struct InternalNetworkTests {
  private var scene = Scene()

  private func file(_ back: String = "{name: back, internal: true}") -> String {
    """
    services:
      store: {image: store, networks: [back]}
      both: {image: web, networks: [back, default]}
      published: {image: web, networks: [back], ports: ["8080:80"]}
    networks:
      back: \(back)
    """
  }

  private mutating func place(_ names: String...) throws {
    for text in names {
      let name = try #require(ServiceName(text))
      let revision = try #require(scene.view.state.services[name]).revision
      scene.apply(
        .assign(remove: [], add: [Assignment(service: name, slot: 1, node: "a", revision: revision)]))
    }
  }

  /// As node a finds them if it is a worker.
  private var isolated: [String] {
    let state = WorkerProjection(scene.view.state).state(for: "a")
    let addresses = state.networkPlan(for: "a") { _, _ in true }?.isolatedClients ?? []
    return state.network?.attachments.values.filter { addresses.contains($0.address) }.map(
      \.service.description) ?? []
  }

  private mutating func create(_ name: String, labels: String = "{}") throws {
    let task = #"{"ContainerSpec":{"Image":"store"},"Networks":[{"Target":"back"}]}"#
    try scene.send(
      "POST", "/services/create", #"{"Name":"\#(name)","Labels":\#(labels),"TaskTemplate":\#(task)}"#)
  }

  @Test("a file's declaration holds for all stacks, until a deploy drops it")
  mutating func declared() throws {
    try scene.deploy(file: file(), as: "site")
    let guest = "services: {job: {image: job, networks: [back]}}\nnetworks: {back: {external: true}}"
    try scene.deploy(file: guest, as: "guest")
    try place("site/store", "site/both", "site/published", "guest/job")
    #expect(isolated == ["site/store", "guest/job"])
    #expect(try scene.read("/networks/back")["Internal"] == .bool(true))
    #expect(try State(decoding: scene.view.state.encoded()).network?.internalNetworks == ["back"])
    try scene.update("/services/site_store") { $0.replacing(#""Replicas":1"#, with: #""Replicas":2"#) }
    #expect(try scene.service("site/store").internalNetworks == ["back"])
    try scene.deploy(file: file("{name: back}"), as: "site")
    #expect(isolated == [])
  }

  @Test("the containers of a removed stack stay isolated while they end")
  mutating func draining() throws {
    try scene.deploy(file: file(), as: "site")
    try place("site/store")
    scene.apply(.remove(stack: "site"))
    #expect(isolated == ["site/store"])
  }

  @Test("a created network isolates the services of both ways in")
  mutating func created() throws {
    try scene.send("POST", "/networks/create", #"{"Name":"back","Driver":"overlay","Internal":true}"#)
    try scene.deploy(file: file("{external: true}"), as: "site")
    try place("site/store", "site/both")
    #expect(isolated == ["site/store"])
    try create("solo")
    try place("docker-services/solo")
    #expect(isolated == ["site/store", "docker-services/solo"])
  }

  @Test("a network of `docker stack deploy` is declared by its services")
  mutating func ofStack() throws {
    let labels = #"{"com.docker.stack.namespace":"site"}"#
    try scene.send(
      "POST", "/networks/create", #"{"Name":"back","Driver":"overlay","Internal":true,"Labels":\#(labels)}"#)
    try create("site_store", labels: labels)
    try place("site/store")
    #expect(isolated == ["site/store"])
    try scene.deploy(file: file("{name: back}"), as: "site")
    #expect(isolated == [])
    #expect(try scene.read("/networks/back")["Internal"] == .bool(false))
  }

  @Test("in a rehearsal, a worker too keeps all containers from the outside")
  func rehearsal() {
    var state = scene.view.state
    func blocksOutside(after intents: Intent...) -> Bool? {
      for intent in intents {
        let proposal = Proposal(request: nil, origin: "test", wallClockMilliseconds: 0, intent: intent)
        #expect(state.apply(proposal, at: state.appliedIndex + 1).outcome == .accepted)
      }
      return WorkerProjection(state).state(for: "a").networkPlan(for: "a") { _, _ in true }?.blocksOutside
    }
    for stack in state.stacks { _ = blocksOutside(after: .remove(stack: stack)) }
    #expect(blocksOutside(after: .settings(.recovery(.rehearsal, of: "c0"))) == true)
    #expect(blocksOutside(after: .settings(.recovery(.confirmed))) == false)
  }

  @Test("an encrypted network of a stack is refused while the cluster network is not encrypted")
  func encrypted() {
    let body =
      #"{"Name":"back","Driver":"overlay","Options":{"encrypted":""},"Labels":{"com.docker.stack.namespace":"site"}}"#
    let error = #expect(throws: APIError.self) { try scene.write("POST", "/networks/create", body) }
    #expect(error?.message.contains("tercet network encrypt") ?? false)
  }

  @Test(
    "without the cluster network, an internal network is refused",
    arguments: ["{}", #"{"com.docker.stack.namespace":"site"}"#])
  func refused(labels: String) throws {
    let scene = Scene(hasNetwork: false)
    let body = #"{"Name":"back","Driver":"overlay","Internal":true,"Labels":\#(labels)}"#
    let error = #expect(throws: APIError.self) { try scene.write("POST", "/networks/create", body) }
    #expect(error?.message.hasPrefix("Internal: containers would reach the outside") == true)
  }
}
