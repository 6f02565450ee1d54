package import Testing

/// Keeps tests that depend on the clock from being starved.
///
/// Swift Testing starts all tests at once, on one thread for each core. Those that only calculate hold these threads for
/// a minute, in which the time limits and deadlines of the others would pass. So timed tests start afterwards, a few at
/// a time.
package struct TimedTrait: SuiteTrait, TestTrait, TestScoping {
  /// Tests of different groups never run at the same time.
  package enum Group: Sendable {
    /// Calculates or waits for the disk without yielding.
    case blocking
    /// Runs fake managers in the test process, whose clients time out.
    case clients
    /// Starts proxies, whose health checks take a starved server for a dead one.
    case proxies
    /// Starts any other server, or only waits.
    case servers
  }

  private static let functions = Admission()
  private static let cases = Admission()

  /// Ends when no work is queued for the threads, as seen from ten punctual wake-ups in a row.
  private static let backlog = Task {
    var punctual = 0
    while punctual < 10 {
      let slept = try await ContinuousClock().measure { try await Task.sleep(for: .milliseconds(10)) }
      punctual = slept < .milliseconds(100) ? punctual + 1 : 0
    }
  }

  let group: Group

  package var isRecursive: Bool { true }

  /// The long wait is in a function's scope, because the scope of a case counts towards its time limit.
  package func scopeProvider(for test: Test, testCase: Test.Case?) -> Self? {
    !test.isSuite && (testCase == nil || test.isParameterized) ? self : nil
  }

  package func provideScope(
    for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
  ) async throws {
    try #require(test.traits.count { $0 is Self } == 1, "a test that is timed twice would wait for itself")
    try await Self.backlog.value
    try await (testCase == nil ? Self.functions : Self.cases).run(in: group, function)
  }
}

extension Trait where Self == TimedTrait {
  /// For a suite with a time limit, a deadline, a server or a child process.
  package static func timed(_ group: TimedTrait.Group) -> Self { Self(group: group) }
}
