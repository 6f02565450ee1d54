import Cluster
import Testing

@Suite("Whether a task and its replacement may run at once")
struct OverlapObstacleTests {
  private static let volume = Mount(kind: .volume(driverOptions: []), source: "shop_data", target: "/data")

  /// Of a single replica that declares nothing but `change`.
  private func expect(
    _ expected: OverlapObstacle?, listens: Bool = false, at location: SourceLocation = #_sourceLocation,
    _ change: (inout Service) -> Void = { _ in }
  ) throws {
    var service = Service(name: "web", template: TaskTemplate(image: "web:1"), mode: .replicated(1))
    change(&service)
    var state = State(cluster: "c1")
    for intent in [Intent.raise(.current), .deploy(Stack(name: "shop", services: [service]))] {
      let proposal = Proposal(request: nil, origin: "operator/ana", wallClockMilliseconds: 0, intent: intent)
      _ = state.apply(proposal, at: state.appliedIndex + 1)
    }
    let deployed = try #require(state.services.values.first, sourceLocation: location)
    #expect(deployed.obstacleToOverlap(listens: listens) == expected, sourceLocation: location)
  }

  @Test("a single replica may run twice only with a port or with start-first")
  func port() throws {
    try expect(.noPort)
    try expect(nil, listens: true)
    try expect(nil) { $0.template.ports = [Port(target: 80, published: 80)] }
    try expect(nil) { $0.update.order = .startFirst }
  }

  @Test("a written stop-first counts although the replica listens")
  func written() throws {
    try expect(.stopFirst, listens: true) { $0.update.isStopFirstWritten = true }
  }

  @Test("several replicas run side by side anyway", arguments: [Service.Mode.replicated(2), .global])
  func several(mode: Service.Mode) throws {
    try expect(nil) {
      $0.mode = mode
      $0.update.isStopFirstWritten = true
    }
  }

  @Test("work that runs to completion is not repeated, unless the file shows a server by its order")
  func startsOnce() throws {
    let cases: [(UpdatePolicy.Order, OverlapObstacle?)] = [(.stopFirst, .startsOnce), (.startFirst, nil)]
    for (order, obstacle) in cases {
      try expect(obstacle, listens: true) {
        $0.mode = .replicated(2)
        $0.update.order = order
        $0.restart.condition = .onFailure
      }
    }
  }

  @Test("start-first does not share pinned data")
  func despiteStartFirst() throws {
    try expect(.pinned, listens: true) {
      $0.update.order = .startFirst
      $0.template.mounts = [Self.volume]
    }
  }
}
