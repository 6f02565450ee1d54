public import APIDocuments
public import Cluster

/// Why the cluster did not do what an operator asked.
public enum ClientError: Error, Hashable, Sendable, CustomStringConvertible {
  /// No manager was reachable, or none of the reachable ones has a quorum.
  case noQuorum([Attempt])
  /// Managers were reached, but all failed for a reason other than a missing quorum. The code is the first
  /// one's.
  case unable(FailureCode, [Attempt])
  /// The cluster understood the intent and refused it.
  case refused(reason: String)
  /// The request was wrong, not permitted, or about something that is not there.
  case rejected(FailureCode, message: String)
  /// The operator's certificate or key cannot be used.
  case badCredentials(reason: String)
  /// The cluster is below `FeatureLevel.minimum`. The level is nil if the managers are too old to tell it.
  case belowMinimumLevel(FeatureLevel?)

  /// The result of a request to one manager.
  public struct Attempt: Hashable, Sendable {
    public let manager: String
    public let zone: String
    public let reason: String
    /// The manager's failure code; nil if it did not answer.
    public let code: FailureCode?
    /// The manager received a change, and may still apply it.
    public let isOpen: Bool
  }

  /// The error when all attempts failed: `noQuorum` only if a manager reported that, or none answered.
  static func allFailed(_ attempts: [Attempt]) -> ClientError {
    let codes = attempts.compactMap(\.code)
    guard let first = codes.first, !codes.contains(.noQuorum) else { return .noQuorum(attempts) }
    return .unable(first, attempts)
  }

  /// The failed attempts; nil if the error is final.
  var attempts: [Attempt]? {
    switch self {
    case .noQuorum(let attempts), .unable(_, let attempts): attempts
    case .refused, .rejected, .badCredentials, .belowMinimumLevel: nil
    }
  }

  static func unreadable(_ error: any Error) -> ClientError {
    let place = (error as? DecodingError)?.place ?? "\(error)"
    return .rejected(
      .internalError, message: "the manager's answer cannot be read; is it of another version? (\(place))")
  }

  public var description: String {
    switch self {
    case .noQuorum(let attempts): "no quorum: \(Self.list(attempts, "no manager could do it"))"
    case .unable(_, let attempts): Self.list(attempts, "no manager could do it now")
    case .refused(let reason): "refused: \(reason)"
    case .rejected(_, let message): message
    case .badCredentials(let reason):
      "the operator's certificate cannot be used: \(reason); use the operator's directory from `tercet init`, `join` or `bootstrap`"
    case .belowMinimumLevel(let level):
      "nothing was changed: the cluster has feature level \(level.map { "\($0.rawValue)" } ?? "6 or lower"), and this "
        + "version needs level \(FeatureLevel.minimum.rawValue), that of Tercet 0.6.0. Either upgrade to 0.6.0 first, "
        + "with that version's `tercet`, or restart all nodes together with "
        + "`tercet machine upgrade --packages DIRECTORY --all-at-once`"
    }
  }

  /// - Parameter end: the summary, used unless a change may still be applied.
  private static func list(_ attempts: [Attempt], _ end: String) -> String {
    let isOpen = attempts.contains(where: \.isOpen)
    return (isOpen ? "no manager has confirmed it; it may yet be applied: see `tercet log`" : end)
      + attempts.map { "\n  \($0.manager) (zone \($0.zone)): \($0.reason)" }.joined()
  }
}
