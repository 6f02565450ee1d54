/// The reason why a manager did not carry out a request.
public enum GatewayError: Error, Hashable, Sendable, CustomStringConvertible {
  /// No majority of managers confirmed it in time. An intent may still be applied: retry with the same
  /// request ID.
  case noQuorum
  /// Too many requests are pending; nothing was changed.
  case overloaded
  /// The manager is shutting down or has halted; nothing was changed.
  case stopped(reason: String)
  /// The request is invalid and a retry would be refused too. Nothing was changed.
  case refused(reason: String)
  /// A local service is not configured or does not answer.
  case unavailable(reason: String)

  public var description: String {
    switch self {
    case .noQuorum: "no majority of the managers answered in time"
    case .overloaded: "the cluster has too many requests waiting; try again shortly"
    case .stopped(let reason): "this manager has stopped: \(reason)"
    case .refused(let reason), .unavailable(let reason): reason
    }
  }
}
