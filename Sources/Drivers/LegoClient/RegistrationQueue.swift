import Support
import Synchronization

/// Lets one order at a time register an account. An issuer counts simultaneous requests for a new key as several new
/// accounts, or fails them.
final class RegistrationQueue: Sendable {
  /// The order that registers, by the account's thumbprint.
  private let holders = Mutex<[String: String]>([:])

  /// Runs `body` in its turn, which ends as soon as `isRegistered`.
  func inTurn<Value: Sendable>(
    for account: String, order: String, isRegistered: @escaping @Sendable () -> Bool,
    _ body: @Sendable () async throws -> Value
  ) async throws -> Value {
    // An order that hangs does not hold up the others for long.
    _ = try await waitUntil(every: .milliseconds(50), within: .seconds(120)) {
      holders.withLock { holders in
        if holders[account] == nil { holders[account] = order }
        return holders[account] == order
      }
    }
    return try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask {
        try? await waitUntil(every: .milliseconds(50)) { isRegistered() }
        self.holders.withLock { if $0[account] == order { $0[account] = nil } }
      }
      defer { group.cancelAll() }
      return try await body()
    }
  }
}
