import NIOConcurrencyHelpers

/// Why the database does not answer at the moment. The event loop writes it, and any thread reads it.
final class RelayHealth: Sendable {
  private struct State {
    var failure: String? = "the database has not answered yet"
    var waits: [Int: ContinuousClock.Instant] = [:]
    var lastWait = 0
  }

  private static let patience = Duration.seconds(2)
  /// The lock is not a `Mutex`: the optimiser of Swift 6.3 can reuse the ID of the thread that locks one
  /// across a suspension.
  private let state = NIOLockedValueBox(State())

  var obstacle: String? {
    state.withLockedValue { state in
      if let failure = state.failure { return failure }
      guard let oldest = state.waits.values.min(), .now - oldest > Self.patience else { return nil }
      return "the database does not answer"
    }
  }

  func note(failure: RelayError?) { state.withLockedValue { $0.failure = failure?.description } }

  /// Marks the start of a wait for the database, which `endWait` ends.
  func beginWait() -> Int {
    state.withLockedValue { state in
      state.lastWait += 1
      state.waits[state.lastWait] = .now
      return state.lastWait
    }
  }

  func endWait(_ wait: Int) { state.withLockedValue { $0.waits[wait] = nil } }
}
