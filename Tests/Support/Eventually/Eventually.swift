/// A condition did not hold within its limit.
package struct NotInTime: Error, CustomStringConvertible {
  package let description: String
}

/// Polls until a condition holds.
///
/// - Throws: `NotInTime` with `what` and the caller's position, or the error of `condition`.
package func eventually(
  _ what: @autoclosure () -> String = "the condition", within limit: Duration = .seconds(60),
  every interval: Duration = .milliseconds(5), file: String = #fileID, line: Int = #line,
  isolation: isolated (any Actor)? = #isolation, _ condition: () async throws -> Bool
) async throws {
  let deadline = ContinuousClock.now + limit
  while try await !condition() {
    guard ContinuousClock.now < deadline else {
      throw NotInTime(description: "\(file):\(line): not within \(limit): \(what())")
    }
    try await Task.sleep(for: interval)
  }
}
