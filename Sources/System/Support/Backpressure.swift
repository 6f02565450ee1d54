extension AsyncThrowingStream where Element: Sendable, Failure == any Error {
  /// Runs `body` until it returns or the reader leaves. Its `yield` waits while `limit` elements are unread.
  package static func producing(
    buffering limit: Int,
    _ body:
      @escaping @Sendable (_ yield: @escaping @Sendable (Element) async throws -> Void) async throws -> Void
  ) -> Self {
    Self(bufferingPolicy: .bufferingOldest(limit)) { continuation in
      let task = Task {
        do {
          try await body { element in
            try await waitUntil(every: .milliseconds(5)) {
              if case .dropped = continuation.yield(element) { false } else { true }
            }
          }
          continuation.finish()
        } catch {
          continuation.finish(throwing: error)
        }
      }
      continuation.onTermination = { _ in task.cancel() }
    }
  }
}
