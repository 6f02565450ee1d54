import Cluster
import Raft

// MARK: Assertions

extension Manager {
  /// Asserts an invariant. Unlike `assert`, it works in optimised builds, and its failure is an effect, so
  /// that the simulator can report and shrink the run.
  func check(_ condition: @autoclosure () -> Bool, _ invariant: StaticString, into effects: inout [Effect]) {
    if configuration.checksAssertions, !condition() { effects.append(.assertionFailed("\(invariant)")) }
  }

  /// Applies an entry to the state. All managers reach the same state, so only the leader checks its invariants.
  mutating func applyToState(_ proposal: Proposal, at index: Index, into effects: inout [Effect]) -> Applied {
    guard configuration.checksAssertions, raft.isLeader else { return state.apply(proposal, at: index) }
    let (applied, violated) = state.applyAndCheck(proposal, at: index)
    for invariant in violated { effects.append(.assertionFailed(invariant)) }
    return applied
  }

  func checkRestoredState(into effects: inout [Effect]) {
    guard configuration.checksAssertions else { return }
    for invariant in state.violatedInvariants { effects.append(.assertionFailed(invariant)) }
  }

  /// The invariants that connect the manager's parts. They hold at the end of each step.
  func checkParts(into effects: inout [Effect]) {
    guard configuration.checksAssertions, takesPart else { return }
    // `leading != nil` would copy it.
    let awaited = leading?.decidedThrough
    check((awaited != nil) == raft.isLeader, "the controllers exist only while Raft leads", into: &effects)
    check(state.appliedIndex <= raft.commitIndex, "only committed entries are applied", into: &effects)
    check(
      raft.snapshotPosition.index <= state.appliedIndex, "the state includes the log's snapshot",
      into: &effects)
    check(
      state.featureLevel <= configuration.featureLevel, "a manager halts at a feature level that it lacks",
      into: &effects)
    if let awaited, awaited != 0 {
      check(
        state.appliedIndex < awaited && awaited <= raft.lastPosition.index,
        "an awaited decision is in the log and not yet applied", into: &effects)
    }
    check(clients.requests.isConsistent, "the request queue agrees with its pending requests", into: &effects)
  }
}
