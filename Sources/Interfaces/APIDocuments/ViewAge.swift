internal import Timing

/// The age at which a manager's view counts as stale: the operator is warned, and other managers are asked.
package enum ViewAge {
  /// The tolerated age is longer than any election takes.
  package static let toleratedMilliseconds = 5_000

  /// - Parameter unconfirmedMilliseconds: the time since the manager's state was last confirmed.
  /// - Returns: a sentence when that is too long.
  package static func warning(_ manager: String, _ unconfirmedMilliseconds: Int) -> String? {
    guard unconfirmedMilliseconds > toleratedMilliseconds else { return nil }
    return
      "\(manager) has heard no leader for \(DurationText(seconds: unconfirmedMilliseconds / 1_000).rounded()): this may be old"
  }
}
