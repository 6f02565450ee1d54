internal import Synchronization

/// Ends blocking work when its task is cancelled or its deadline has passed.
final class Interruption: Sendable {
  struct Timeout: Error {}

  private let isCancelled = Atomic(false)
  private let deadline: ContinuousClock.Instant?

  private init(deadline: ContinuousClock.Instant?) { self.deadline = deadline }

  /// Works like `blocking`, for work that calls `check` often.
  static func run<Value: Sendable>(
    until deadline: ContinuousClock.Instant? = nil, _ body: @escaping @Sendable (Interruption) throws -> Value
  ) async throws -> Value {
    let interruption = Interruption(deadline: deadline)
    return try await withTaskCancellationHandler {
      try await blocking { try body(interruption) }
    } onCancel: {
      interruption.isCancelled.store(true, ordering: .relaxed)
    }
  }

  func check() throws {
    if isCancelled.load(ordering: .relaxed) { throw CancellationError() }
    if let deadline, ContinuousClock.now >= deadline { throw Timeout() }
  }
}
