/// The texts may quote the server. They never contain the password.
package enum RelayError: Error, CustomStringConvertible {
  /// There is no usable connection to a primary. A request that was sent may or may not have taken effect.
  case unavailable(String)
  case statementFailed(String)
  case stopped

  package var description: String {
    switch self {
    case .unavailable(let reason): reason
    case .statementFailed(let message): "the database refused a statement: \(message)"
    case .stopped: "the relay to the database has stopped"
    }
  }
}
