package import Cluster

/// Turns the outcomes of one step's rounds into a verdict.
///
/// It counts rounds and not time, so a pause of this process is no failure. A connection that the kernel has accepted
/// proves the path up to a program, which may only be slow, and gets much longer.
package struct StepHistory: Sendable {
  package enum Outcome: Hashable, Sendable {
    case passed
    /// A connection is open, and its answer is outstanding.
    case waiting
    case failed(DataPathReport.Symptom)
  }

  package enum Verdict: Hashable, Sendable {
    case works
    case undecided
    case broken(DataPathReport.Symptom)
  }

  /// More than WireGuard takes to repeat a handshake, and than a C library waits for a name.
  package static let roundsUntilBroken = 7
  package static let roundsUntilUnanswered = 30
  /// A reload can end one or two connections.
  private static let failuresUntilBroken = 3
  private static let roundsUntilUndecided = 3

  package private(set) var roundsWithoutPass = 0
  private var failures = 0
  private var symptom = DataPathReport.Symptom.dropped
  private var hasPassed = false

  package init() {}

  package mutating func record(_ outcome: Outcome) {
    switch outcome {
    case .passed:
      roundsWithoutPass = 0
      failures = 0
      hasPassed = true
    case .waiting: roundsWithoutPass += 1
    case .failed(let seen):
      roundsWithoutPass = roundsWithoutPass + 1
      failures = failures + 1
      symptom = seen
    }
  }

  package var verdict: Verdict {
    if roundsWithoutPass >= Self.roundsUntilBroken, failures >= Self.failuresUntilBroken {
      return .broken(symptom)
    }
    if roundsWithoutPass >= Self.roundsUntilUnanswered { return .broken(.unanswered) }
    return hasPassed && roundsWithoutPass < Self.roundsUntilUndecided ? .works : .undecided
  }

  /// The verdict is not about to change.
  var isSettled: Bool { verdict != .undecided && (verdict != .works || roundsWithoutPass == 0) }
}
