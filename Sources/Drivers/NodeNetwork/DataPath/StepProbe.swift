import Cluster

/// The attempts and the history of one step. Attempts overlap, so a late answer counts.
struct StepProbe {
  /// Do not add to the load of a program that is slow.
  private static let waitingLimit = 3
  /// Postgres forks for each connection.
  private static let databasePauseRounds = 2

  let step: DataPathStep
  private(set) var history = StepHistory()
  private var attempts: [ProbeAttempt] = []
  private var started = 0
  private var pauseRounds = 0

  init(_ step: DataPathStep) { self.step = step }

  /// Records what has become of the earlier attempts, and starts the next.
  mutating func round(to addresses: [IPAddress], gateway: IPAddress, in namespace: ProbeNamespace)
    throws(NetworkError)
  {
    if let outcome = collect(in: namespace) {
      history.record(outcome)
      if case .database = step, outcome == .passed { pauseRounds = Self.databasePauseRounds }
    }
    guard pauseRounds == 0 else {
      pauseRounds -= 1
      return
    }
    guard !addresses.isEmpty, attempts.count(where: { $0.outcome == .waiting }) < Self.waitingLimit else {
      return
    }
    started += 1
    attempts.append(
      try ProbeAttempt(step, to: addresses[started % addresses.count], gateway: gateway, in: namespace))
  }

  private mutating func collect(in namespace: ProbeNamespace) -> StepHistory.Outcome? {
    for index in attempts.indices {
      attempts[index].advance()
      attempts[index].age += 1
    }
    let hasArrived = step == .service && namespace.takeArrivals()
    guard let newest = attempts.last else { return nil }
    if hasArrived || attempts.contains(where: { $0.outcome == .passed }) {
      attempts = []
      return .passed
    }
    let failed = attempts.last { $0.outcome != nil && $0.outcome != .waiting }
    attempts.removeAll {
      switch $0.outcome {
      case nil: $0.age >= StepHistory.roundsUntilBroken
      case .waiting: $0.age >= StepHistory.roundsUntilUnanswered
      case .passed, .failed: true
      }
    }
    return failed?.outcome ?? newest.outcome ?? .failed(.dropped)
  }
}
