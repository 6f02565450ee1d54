public import Cluster

/// `GET /v1/logs/{stack}/{service}/failed-requests` and `…/slow-requests`: a page of the asked node's records, the
/// oldest first.
public struct FailedRequestPage: Hashable, Codable, Sendable {
  /// A node keeps the two kinds apart, so that slow requests never displace failed ones.
  public enum Kind: String, Sendable {
    case failed, slow
  }

  /// The route's parameters.
  public struct Query: Hashable, Sendable {
    public var kind: Kind
    /// Selects only so many of the last records.
    public var tail: Int?
    public var sinceMilliseconds: Int64?
    /// An earlier page's `next`. It replaces `tail`.
    public var from: Int?

    public init(kind: Kind = .failed, tail: Int? = nil, sinceMilliseconds: Int64? = nil, from: Int? = nil) {
      self.kind = kind
      self.tail = tail
      self.sinceMilliseconds = sinceMilliseconds
      self.from = from
    }
  }

  public var requests: [FailedRequest] = []
  /// The position after this page, from which later records are read.
  public var next = 0
  public var hasMore = false

  public init() {}
}

/// An HTTP request to a service that has failed or was slow. Property names are the JSON keys.
public struct FailedRequest: Hashable, Codable, Sendable {
  public enum Cause: OpenEnum {
    case errorResponse, noTask, connectionFailed, connectionClosed, timedOut, invalidResponse,
      incompleteResponse
    case abandoned, other, slow
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .errorResponse: "errorResponse", .noTask: "noTask", .connectionFailed: "connectionFailed",
      .connectionClosed: "connectionClosed", .timedOut: "timedOut", .invalidResponse: "invalidResponse",
      .incompleteResponse: "incompleteResponse", .abandoned: "abandoned", .other: "other", .slow: "slow",
    ]
  }

  /// The request's end, by the node's clock.
  public var wallClockMilliseconds: Int64
  /// The node whose HAProxy has seen the failure.
  public var node: String
  /// The service, as `stack/service`. Only `tercet logs STACK` adds it.
  public var service: String?
  public var cause: Cause
  /// The cause in words.
  public var message: String
  public var method = ""
  public var host = ""
  /// The path, without the query string. As in the method and the host, all but printable ASCII is
  /// percent-encoded.
  public var path = ""
  /// The response's status; missing if no response has begun.
  public var status: Int?
  /// The task, as in `TaskStatus.id`; missing if the request has reached no task, or HAProxy does not say
  /// which.
  public var task: String?
  /// For a slow request, the time until the response's header.
  public var durationMilliseconds = 0
  /// The number of requests with this cause that were only counted since the previous record.
  public var omitted = 0

  public init(wallClockMilliseconds: Int64, node: String, cause: Cause, message: String) {
    self.wallClockMilliseconds = wallClockMilliseconds
    self.node = node
    self.cause = cause
    self.message = message
  }

  public var kind: FailedRequestPage.Kind { cause == .slow ? .slow : .failed }
}
