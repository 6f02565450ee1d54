import Cluster
import Manager
import Raft
import Testing

@testable import Simulation

@Suite("The rule about the minimum feature level")
struct LevelRuleTests {
  private static let activation = Intent.activate(node: "m1")

  private func proposal(_ intent: Intent) -> Proposal {
    Proposal(request: nil, origin: "test", wallClockMilliseconds: 0, intent: intent)
  }

  /// Writes and applies the intents from an index on, and returns the indices of those that break the rule.
  private func violations(of intents: [Intent], from first: Index = 1, _ rule: inout LevelRule) -> [Index] {
    let positions = intents.indices.map { Position(index: first + Index($0), term: 1) }
    for (intent, position) in zip(intents, positions) { rule.wrote(proposal(intent), at: position) }
    return positions.filter { rule.applied($0) != nil }.map(\.index)
  }

  @Test("an intent is found if it is applied before the raise to the minimum, also in the same step")
  func entries() {
    var rule = LevelRule()
    let early = Intent.raise(FeatureLevel(rawValue: FeatureLevel.minimum.rawValue - 1))
    let intents = [Self.activation, early, Self.activation, .raise(.minimum), Self.activation]
    #expect(violations(of: intents, &rule) == [1, 3])
  }

  @Test("the rule holds again after a recovery has lost the raise")
  func lostRaise() {
    var rule = LevelRule()
    #expect(violations(of: [.raise(.current)], from: 2, &rule) == [])
    rule.forget(after: 2)
    #expect(violations(of: [Self.activation], from: 3, &rule) == [])
    rule.forget(after: 1)
    #expect(violations(of: [Self.activation], from: 2, &rule) == [2])
  }

  @Test("below the minimum a node may talk to managers, but renews no lease and feeds no worker")
  func effects() {
    var state = State(cluster: "c")
    let forbidden: [Manager.Effect] = [
      .renewIngressLease(state.settings.tolerance), .send(to: NodeID(NodeID.firstWorker), []),
    ]
    #expect(LevelRule.check([.send(to: NodeID(1), []), .changed], in: state) == nil)
    for effect in forbidden { #expect(LevelRule.check([.changed, effect], in: state) != nil) }
    _ = state.apply(proposal(.raise(.minimum)), at: 1)
    #expect(LevelRule.check(forbidden, in: state) == nil)
  }
}
