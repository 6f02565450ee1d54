public import Cluster

/// The body of every error response except a refused intent: `{"error": {"code": …, "message": …}}`.
public struct FailureDocument: Hashable, Codable, Sendable {
  public var error: Failure

  package init(error: Failure) {
    self.error = error
  }

  public struct Failure: Hashable, Codable, Sendable {
    public var code: FailureCode
    /// The error, its place and the remedy; for people.
    public var message: String

    package init(code: FailureCode, message: String) {
      self.code = code
      self.message = message
    }
  }
}

/// Why a request failed, for programs.
public enum FailureCode: OpenEnum {
  /// 400: the request cannot be read; the message says where.
  case badRequest
  /// 403: the certificate does not permit it.
  case forbidden
  /// 404: the resource does not exist.
  case notFound
  /// 405: the path has other methods.
  case methodNotAllowed
  /// 413: the body is too large.
  case tooLarge
  /// 503 with Retry-After: no majority of the managers answered in time. An intent may yet be applied: ask
  /// again with the same request.
  case noQuorum
  /// 503 with Retry-After: too many requests are waiting; nothing was changed.
  case overloaded
  /// 503: this manager is shutting down or has halted; nothing was changed.
  case stopped
  /// 503: a local service is not configured or does not answer.
  case unavailable
  /// 500: a fault of Tercet's own.
  case internalError
  case unrecognized(String)

  public static let names: KeyValuePairs<Self, String> = [
    .badRequest: "badRequest", .forbidden: "forbidden", .notFound: "notFound",
    .methodNotAllowed: "methodNotAllowed", .tooLarge: "tooLarge", .noQuorum: "noQuorum",
    .overloaded: "overloaded", .stopped: "stopped", .unavailable: "unavailable",
    .internalError: "internalError",
  ]
}
