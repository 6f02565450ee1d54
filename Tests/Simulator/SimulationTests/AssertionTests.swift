import Raft
import Testing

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
}
