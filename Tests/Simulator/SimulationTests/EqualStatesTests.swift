import DequeModule
import Raft
import Testing

@testable import Cluster
@testable import Simulation

@Suite("The comparison of managers' states")
struct EqualStatesTests {
  private static let differences: [String: @Sendable (inout State) -> Void] = [
    "an old intent": { $0.history.intents[0].origin = "other" },
    "an old purge": { $0.history.purges[100].wallClockMilliseconds += 1 },
    "the history's order": { $0.history.purges.swapAt(5, 6) },
    "the history's beginning": { $0.history.purges.removeFirst() },
    "the history's end": { $0.history.purges.removeLast() },
    "the ledger": { $0.requests.record(RequestID(high: 9, low: 9), .init(index: 1, outcome: .accepted)) },
    "an answer's index": { $0.requests = ledger(index: 2) },
    "an answer's outcome": { $0.requests = ledger(outcome: .unchanged) },
    "the ledger's order": { $0.requests = ledger(order: [2, 1]) },
    "a service": { $0.services.update(ExampleStack.web) { $0.specification.mode = .replicated(9) } },
    "an old batch": { $0.purges.batches[0].purges = [] },
    "the purge queue's counts": { $0.purges.count += 1 },
    "the caches": { $0.caches = SortedMap() },
    "another field": { $0.heldStacks = ["other"] },
  ]

  private static func ledger(order: [UInt64] = [1, 2], index: Index = 1, outcome: Outcome = .accepted)
    -> RequestLedger
  {
    var ledger = RequestLedger()
    for low in order { ledger.record(RequestID(high: 1, low: low), .init(index: index, outcome: outcome)) }
    return ledger
  }

  @Test("a difference is noticed in a part that was equal before", arguments: differences.keys.sorted())
  func notices(difference: String) throws {
    var simulation = ClusterSimulation.settled(seed: 1)
    let token = simulation.submit(.deploy(ExampleStack.stack(replicas: 4, hasAgents: true)), to: 0)
    simulation.run(within: .seconds(5)) { $0.isAccepted(token) }
    var state = try #require(simulation.newestState)
    state.requests = Self.ledger()
    var rule = EqualStatesRule(machines: 3)
    for _ in 0..<History.purgeCapacity + 10 {
      state.appliedIndex += 1
      let record = HistoryRecord(
        index: state.appliedIndex, wallClockMilliseconds: 0, origin: "test", summary: "purge",
        outcome: .accepted)
      state.history.append(record, isPurge: true)
      state.purges.take(.init(index: state.appliedIndex, purges: [.address(host: nil, path: "/")]))
      let agree = [rule.agrees(state, on: 0), rule.agrees(state, on: 1)]
      try #require(agree == [true, true])
    }
    state.appliedIndex += 1
    var other = state
    Self.differences[difference]?(&other)
    // The third machine has no earlier state.
    let agree = [rule.agrees(state, on: 0), rule.agrees(other, on: 1), rule.agrees(state, on: 2)]
    #expect(agree == [true, false, true])
  }
}
