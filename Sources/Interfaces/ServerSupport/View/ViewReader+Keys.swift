import Cluster
import Manager
import Timing

extension ViewReader {
  /// The operators' keys that end soon, or have just ended. A newer key of the same name does not end the problem,
  /// because a CI system may still have a copy of the old one.
  var keyProblems: [Problem] {
    state.access.keys.compactMap { key in
      let left = key.expiresMilliseconds - view.wallClockMilliseconds
      guard abs(left) < OperatorKey.noticeMilliseconds, !key.lastsUntilRevoked, !state.access.isRevoked(key)
      else { return nil }
      let end = left > 0 ? "expires in \(DurationText(milliseconds: left).rounded())" : "has expired"
      return Problem(
        .operatorKeyExpiring, "key \(key.id) of operator \(key.name) \(end)", subject: "\(key.name)/\(key.id)"
      )
    }
  }
}
