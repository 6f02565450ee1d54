import Testing
import Timing

@testable import Cluster
@testable import Manager
@testable import Simulation

@Suite("Assertions in the manager")
struct AssertionTests {
  @Test("a failed assertion is a violation, and is not evaluated without the flag", arguments: [true, false])
  func fails(isEnabled: Bool) throws {
    var simulation = ClusterSimulation.settled(seed: 1) { $0.checksAssertions = isEnabled }
    let leader = try #require(simulation.leader)
    simulation.machines[leader].process?.manager.leading = nil
    simulation.run(for: .seconds(1))
    #expect(simulation.violation?.invariant == (isEnabled ? .assertionsHold : nil))
  }

  @Test(
    "a broken state fails an assertion at the leader's next entry, and when it is restored",
    arguments: [true, false])
  func brokenState(isEnabled: Bool) throws {
    let simulation = ClusterSimulation.settled(seed: 1) { $0.checksAssertions = isEnabled }
    let leader = try #require(simulation.leader)
    var manager = try #require(simulation.machines[leader].process?.manager)
    manager.state.purges.count += 1
    var effects: [Manager.Effect] = []
    let proposal = Proposal(
      request: nil, origin: "test", wallClockMilliseconds: 0, intent: .cachePositions([]))
    _ = manager.applyToState(proposal, at: manager.state.appliedIndex + 1, into: &effects)
    manager.checkRestoredState(into: &effects)
    let failed = effects.compactMap {
      if case .assertionFailed(let text) = $0 { text } else { nil as String? }
    }
    let invariant = "the purge queue's counts are the sums over its batches"
    #expect(failed == (isEnabled ? [invariant, invariant] : []))
  }
}
