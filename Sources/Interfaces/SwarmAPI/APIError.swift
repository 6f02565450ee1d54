internal import NIOHTTP1

/// An error response in the Docker API's form.
struct APIError: Error {
  let status: HTTPResponseStatus
  let message: String

  init(_ status: HTTPResponseStatus, _ message: String) {
    self.status = status
    self.message = message
  }

  static func malformed(_ part: String) -> APIError {
    APIError(.badRequest, "malformed HTTP message: invalid \(part)")
  }

  static func unsupported(_ remedy: String) -> APIError {
    APIError(.notImplemented, "this cluster is managed by Tercet, not by Swarm: \(remedy)")
  }

  var document: JSON { ["message": message] }
}
