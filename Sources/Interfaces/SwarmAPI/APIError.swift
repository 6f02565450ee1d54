internal import Cluster
internal import NIOHTTP1

/// An error response in the Docker API's form.
struct APIError: Error {
  let status: HTTPResponseStatus
  let message: String

  init(_ status: HTTPResponseStatus, _ message: String) {
    self.status = status
    self.message = FailureText(message).summary
  }

  /// A bad value of a request's field.
  init(at field: String, _ message: String) { self.init(.badRequest, "\(field): \(message)") }

  static func malformed(_ part: String) -> APIError {
    APIError(.badRequest, "malformed HTTP message: invalid \(part)")
  }

  static func unsupported(_ remedy: String) -> APIError {
    APIError(.notImplemented, "this cluster is managed by Tercet, not by Swarm: \(remedy)")
  }

  static let readOnly = APIError(
    .forbidden,
    "this client may only read: connect as root on a manager, or have an admin give its user a role with "
      + "`tercet operator role`, or, for a container on a manager, add the label `tercet.swarm-api=write` to its "
      + "service's `deploy.labels`")

  static func catchingUp(_ node: String) -> APIError {
    APIError(
      .serviceUnavailable,
      "tercetd on node \(node) has not caught up with the cluster since it started; see `tercet status`")
  }

  var document: JSON { ["message": message] }
}
