import Cluster
import Control
import Testing

@Suite("The scheduler's forecast")
struct ForecastTests {
  private static func forecast(_ deployment: Intent, isRunning: Bool = false) -> Forecast {
    var scene = Scene(nodes: ["a1", "b1"])
    scene.accept(deployment)
    if isRunning { scene.settle() }
    return Forecast(stack: "shop", in: scene.state)
  }

  @Test(
    "a zone's loss stops the services that cannot run elsewhere, before and after they are placed",
    arguments: [
      (.deploy(), nil), (.deploy(.global), nil), (.deploy(.replicated(0)), nil),
      (.deploy(.replicated(1)), .restarts),
      (.services(.stateful("web")), .stops(reason: "its data (shop_data) is on node a1")),
      (
        .deploy { $0.placement = Service.stateful("web", zone: "a").placement },
        .stops(reason: "a1 is lost, b1 does not fit node.zone == a")
      ),
    ] as [(Intent, Forecast.Impact?)])
  func zoneLoss(deployment: Intent, impact: Forecast.Impact?) {
    for isRunning in [false, true] {
      let forecast = Self.forecast(deployment, isRunning: isRunning)
      #expect(forecast.impacts(ofLosing: "a", keepsQuorum: true).first?.impact == impact)
      #expect(forecast.impacts(ofLosing: "b", keepsQuorum: true).isEmpty && forecast.shortfalls.isEmpty)
    }
  }

  @Test("nothing restarts without a quorum")
  func quorum() {
    let impacts = Self.forecast(.deploy(.replicated(1))).impacts(ofLosing: "a", keepsQuorum: false)
    #expect(
      impacts.map(\.impact) == [.stops(reason: "the remaining managers have no quorum to reschedule it")])
  }

  @Test("tasks without room are counted, and running ones only once", arguments: [false, true])
  func shortfall(isRunning: Bool) {
    let large = Intent.deploy(.replicated(3)) { $0.template.resources.reservedMemoryBytes = 3 << 30 }
    #expect(
      Self.forecast(large, isRunning: isRunning).shortfalls.map(\.reason)
        == ["1 of 3 tasks: a1 does not have enough free memory, b1 does not have enough free memory"])
  }
}
