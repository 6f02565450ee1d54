import Testing
import Timing

@testable import Cluster

@Suite("The state's invariants")
struct InvariantTests {
  /// The violations after an entry that did this to `State.populated`.
  private func violations(after breach: Breach) -> [String] {
    var state = State.populated
    let old = State.Baseline(state)
    state.skip(state.appliedIndex + 1)
    breach.commit(&state)
    var violated: [String] = []
    state.checkInvariants(after: old, isIgnored: breach.isIgnored) { if !$0 { violated.append("\($1)") } }
    return violated
  }

  @Test("all hold in a state that has every part, and after an entry that changes nothing")
  func sound() {
    #expect(State.populated.violatedInvariants == [])
    #expect(violations(after: Breach("", isIgnored: true) { _ in }) == [])
  }

  @Test("each is reported after the entry that breaks it", arguments: Breach.ofStates + Breach.ofTransitions)
  func afterEntry(breach: Breach) {
    #expect(violations(after: breach).contains(breach.invariant))
  }

  @Test("those of a single state are reported in a snapshot", arguments: Breach.ofStates)
  func inSnapshot(breach: Breach) {
    var state = State.populated
    breach.commit(&state)
    #expect(state.violatedInvariants.contains(breach.invariant))
  }

  @Test("every invariant has a case that breaks it")
  func complete() {
    let breaches = Breach.ofStates + Breach.ofTransitions
    var evaluated: Set<String> = []
    for breach in breaches {
      var state = State.populated
      breach.commit(&state)
      state.checkInvariants(after: State.Baseline(.populated), isIgnored: true) { evaluated.insert("\($1)") }
    }
    #expect(evaluated.symmetricDifference(breaches.map(\.invariant)) == [])
  }

  @Test("a wrong count in a long purge queue is found by a later entry")
  func longQueue() {
    var state = State.populated
    func purge(_ count: Int) -> [String] {
      let purges = (0..<count).map { Purge.address(host: nil, path: "/\($0)") }
      let proposal = Proposal(request: nil, origin: "test", wallClockMilliseconds: 0, intent: .purge(purges))
      return state.applyAndCheck(proposal, at: state.appliedIndex + 1).violatedInvariants
    }
    #expect(purge(1_000) == [])
    state.purges.byteCount += 1
    let reports = (0..<100).flatMap { _ in purge(1) }
    #expect(Set(reports) == ["the purge queue's counts are the sums over its batches"])
    #expect(reports.count < 10, "the queue is not read for each entry")
  }

  @Test("two secrets that change in one deploy reach another stack's service in one revision")
  func twoSecretsAtOnce() {
    let ids = [SecretID(.secret, "one"), SecretID(.secret, "two")]
    func keys(_ version: String) -> Intent {
      var stack = Stack(name: "keys")
      stack.secrets = ids.map { SecretDefinition($0, version: version, content: SecretContent([1])) }
      return .deploy(stack)
    }
    var user = template()
    user.secrets = ids.map { SecretMount($0, target: "/\($0.name)") }
    var replica = Replica()
    replica.accept(.raise(.current), keys("1"), .deploy(shop(user)))
    replica.accept(keys("2"))
    let service = replica.state.services.values[0]
    #expect(service.template(of: service.revision)?.secrets?.map(\.version) == ["2", "2"])
  }
}

/// A change that `apply` must never make, with the invariant that reports it.
struct Breach: Sendable, CustomTestStringConvertible {
  let invariant: String
  /// Whether the entry was refused.
  let isIgnored: Bool
  let commit: @Sendable (inout State) -> Void

  init(_ invariant: String, isIgnored: Bool = false, _ commit: @escaping @Sendable (inout State) -> Void) {
    self.invariant = invariant
    self.isIgnored = isIgnored
    self.commit = commit
  }

  var testDescription: String { invariant }
}
