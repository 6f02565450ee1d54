import Cluster
import Control
import Testing

@Suite("Scheduling on a full subnet")
struct AddressShortageTests {
  @Test("a node gets as many tasks as it has addresses, and the rest is reported")
  func fullSubnet() {
    var scene = Scene(nodes: ["a1"])
    let settings = NetworkSettings(range: "172.16.0.0/18")
    scene.accept(
      .network(.enable(settings)), .network(.activate(settings)), .deploy(.replicated(260)))
    scene.settle()
    let reason = "a1 has used all 253 addresses of its subnet"
    #expect(scene.tasks.count == 253)
    #expect(scene.controllers.problems.map(\.message) == ["no node for a task of shop/web: \(reason)"])
    #expect(
      Forecast(stack: "shop", in: scene.state).shortfalls.map(\.reason) == ["7 of 260 tasks: \(reason)"])
  }
}
