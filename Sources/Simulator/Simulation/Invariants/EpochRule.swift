import Cluster
import Raft

/// `Invariant.oneStepPerEpoch`.
struct EpochRule: Sendable {
  /// The steps of entries that were written anywhere. Looked up, never iterated.
  private var steps: [Position: DatabaseStep] = [:]
  /// By database, the epoch for which its last accepted step was decided.
  private var decided = SmallMap<String, UInt64>()

  mutating func wrote(_ proposal: Proposal, at position: Position) {
    if case .database(let step) = proposal.intent { steps[position] = step }
  }

  /// A recovery may have lost the last steps.
  mutating func forget() { decided = SmallMap() }

  /// The entry at a position was applied for the first time on any node, giving this state.
  mutating func applied(_ position: Position, _ state: State) -> String? {
    for name in decided.keys where !state.databases.has(name) { decided[name] = nil }
    guard let step = steps[position],
      state.history.intents.last(where: { $0.index == position.index })?.outcome == .accepted
    else { return nil }
    defer { decided[step.database] = step.expectedEpoch }
    guard let last = decided[step.database], step.expectedEpoch <= last else { return nil }
    return "\(step.database) takes a step that was decided in epoch \(step.expectedEpoch), which had ended"
  }
}
