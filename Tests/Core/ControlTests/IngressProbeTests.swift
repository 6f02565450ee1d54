import Cluster
import Control
import Testing
import Timing

@Suite("An address that is added to an ingress")
struct IngressProbeTests {
  private static let first = "203.0.113.10"
  private static let added = "203.0.113.11"
  private var scene = Scene(nodes: ["a1", "b1"]) { $0.runsBalancer = true }

  private var ingress: IngressState? { scene.state.ingresses["shop"] }

  init() {
    deploy(Self.first + "/24")
    scene.settle()
    run(seconds: 2)
  }

  private mutating func deploy(_ addresses: String...) {
    var template = TaskTemplate(image: "web:1")
    template.ports = [Port(target: 80, published: 80)]
    var stack = Stack(name: "shop", services: [Service(name: "web", template: template, mode: .global)])
    stack.ingress = Ingress(addresses: addresses)
    scene.accept(.deploy(stack))
  }

  private mutating func run(seconds: Int, _ change: (String, inout IngressReport) -> Void = { _, _ in }) {
    for _ in 0..<seconds * 4 {
      for node in scene.state.nodes.keys {
        var report = IngressReport(stack: "shop", generation: ingress?.generation ?? 0)
        report.isSettled = true
        report.isHeld = ingress?.holder == node
        change(node, &report)
        scene.ingresses[node] = report
      }
      scene.serveAll()
      scene.act(after: .milliseconds(250))
    }
  }

  private func addresses(on node: String) -> [String] {
    IngressPlan(for: node, in: scene.state, mayTake: true).entries.flatMap(\.addresses).map(\.host)
  }

  @Test("it waits until every node has found it free")
  mutating func waits() {
    deploy(Self.first + "/25", Self.added + "/24")
    run(seconds: 2) { if $0 == "a1" { $1.freeAddresses = [Self.added] } }
    #expect(ingress?.holder == "a1" && addresses(on: "a1") == [Self.first])
    run(seconds: 1) { $1.freeAddresses = [Self.added] }
    #expect(addresses(on: "a1") == [Self.first, Self.added])
  }

  @Test("while another machine has it, the other addresses still fail over, and it stays behind")
  mutating func inUse() {
    let conflict = IngressReport.Conflict(address: Self.added, hardwareAddress: [2, 0, 0, 0, 0, 1])
    deploy(Self.first + "/24", Self.added + "/24")
    scene.silence("a1")
    run(seconds: 1) { $1.conflicts = [conflict] }
    #expect(ingress?.holder == "b1" && addresses(on: "b1") == [Self.first])
    deploy(Self.added + "/24")
    #expect(addresses(on: "b1") == [])
  }

  @Test("a standby's finding counts only while no node may have the address")
  mutating func standby() {
    deploy(Self.first + "/24", Self.added + "/24")
    var seen = IngressReport(stack: "shop", generation: ingress?.generation ?? 0)
    seen.conflicts = [Self.first, Self.added].map { .init(address: $0, hardwareAddress: []) }
    #expect(scene.state.conflicts(in: seen, of: "b1").map(\.address) == [Self.added])
    #expect(scene.state.conflicts(in: seen, of: "a1").count == 2)
  }
}
