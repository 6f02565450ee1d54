import Cluster
import Testing

@Suite("State: host ports, UDP ports, proxies and port checks")
final class StatePortTests {
  private var replica = Replica()

  init() { replica.accept(.raise(.current), .register(described("a")), .register(described("b"))) }

  private func stack(_ name: String, _ port: Port) -> Stack {
    var template = TaskTemplate(image: "web:1")
    template.ports = [port]
    return Stack(name: name, services: [Service(name: "web", template: template)])
  }

  private func activate() {
    replica.accept(.network(.enable(NetworkSettings())), .network(.activate(NetworkSettings())))
  }

  private var mode: Port.Mode? { replica.state.services[shopWeb]?.specification.template.ports.first?.mode }

  @Test("services share a port only as a host port, and from feature level 8")
  func hostPorts() {
    let host = Port(target: 80, published: 80, mode: .host)
    replica.accept(.deploy(stack("shop", host)), .deploy(stack("blog", host)))
    let refusal = Outcome.refused(reason: "port 80 of wiki/web is published by blog/web")
    #expect(replica.apply(.deploy(stack("wiki", Port(target: 80, published: 80)))) == refusal)

    var old = Replica()
    old.accept(.raise(FeatureLevel(rawValue: 7)), .deploy(stack("blog", host)))
    #expect(old.apply(.deploy(stack("wiki", host))) == refusal)
  }

  @Test("a UDP port is balanced with the cluster network and feature level 8, and otherwise a host port")
  func datagrams() throws {
    let desired = stack("shop", Port(target: 53, published: 5353, transport: .udp))
    replica.accept(.deploy(desired))
    #expect(mode == .host)
    activate()
    replica.accept(.deploy(desired))
    #expect(mode == .balanced)
    #expect("\(replica.apply(.network(.disable)))".contains("shop/web publishes a UDP port"))
    let guards = stack("blog", Port(target: 9, published: 7444, transport: .udp))
    #expect("\(replica.apply(.deploy(guards)))".contains("the nodes need UDP port 7444"))
    let revision = try #require(replica.state.services[shopWeb]).revision
    replica.accept(.assign(remove: [], add: [task(1, on: "b", revision: revision)]))
    let plan = try #require(replica.state.networkPlan(for: "a") { _, _ in true })
    #expect(plan.datagramPorts.map(\.published) == [5353])
    #expect(plan.datagramPorts[0].targets.map { "\($0.address):\($0.port)" } == ["172.16.8.2:53"])
  }

  @Test(
    "Traefik counts as a proxy by the last part of its image's name",
    arguments: [
      ("traefik:v3", true), ("example/plone-traefik:1", true), ("traefik/whoami", false),
      ("web:traefik", false),
    ])
  func proxies(image: String, isProxy: Bool) {
    replica.accept(.deploy(shop(template(image))))
    #expect(replica.state.isProxy(shopWeb) == isProxy)
  }

  @Test("a port check asks the nearest healthy tasks, or else those that may serve")
  func portChecks() throws {
    activate()
    replica.accept(.deploy(shop()))
    let revision = try #require(replica.state.services[shopWeb]).revision
    let tasks = [task(1, on: "a", revision: revision), task(2, on: "b", revision: revision)]
    replica.accept(.assign(remove: [], add: tasks))
    func check(healthy: [String], uncertain: [String]) -> String? {
      let plan = replica.state.networkPlan(
        for: "a", isHealthy: { healthy.contains($1.node) }, mayServe: { uncertain.contains($1.node) })
      return plan?.services[0].portCheck.map { "\($0.targets) \($0.refusesSilence)" }
    }
    #expect(check(healthy: ["a", "b"], uncertain: []) == "[172.16.4.2] false")
    #expect(check(healthy: ["b"], uncertain: ["a"]) == "[172.16.8.2] false")
    #expect(check(healthy: [], uncertain: ["b"]) == "[172.16.8.2] true")
    #expect(check(healthy: [], uncertain: []) == "[] true")
  }

  @Test("the ports of a task that has yet to join the network are not refused")
  func unattached() throws {
    replica.accept(.deploy(shop()))
    let revision = try #require(replica.state.services[shopWeb]).revision
    replica.accept(.assign(remove: [], add: [task(1, on: "b", revision: revision)]))
    activate()
    let plan = try #require(replica.state.networkPlan(for: "a") { _, _ in true })
    #expect(plan.services.map(\.portCheck) == [nil])
  }
}
