/// `POST /v1/exec`, at the manager on the task's node: runs a command in the task's container. The response is a
/// stream of `ExecFrame`s. While it is open, `POST /v1/exec/SESSION/input` takes bytes for standard input (`?close=1`
/// ends it after them), and `POST /v1/exec/SESSION/resize?rows=R&columns=C` sets the terminal's size.
public struct ExecRequest: Hashable, Codable, Sendable {
  /// As `TaskStatus.id`.
  public var task: String
  public var command: [String]
  public var hasInput = false
  public var hasTerminal = false
  /// `NAME=value`.
  public var environment: [String] = []
  public var user: String?
  public var workingDirectory: String?
  /// Only for a one-off container: replaces its entrypoint; an empty text clears it.
  public var entrypoint: String?

  /// The most bytes of one input request.
  public static let maximumInputBytes = 1 << 20

  public init(task: String, command: [String]) {
    self.task = task
    self.command = command
  }
}

/// `POST /v1/run`, at any manager: records a one-off container of a service in the log. An `ExecRequest` for it to
/// `POST /v1/run/start`, on its node and within 30 s, runs it. The container is removed when that stream ends.
public struct RunRequest: Hashable, Codable, Sendable {
  /// As in `IntentRequest`.
  public var requestID: String
  /// `stack/service`.
  public var service: String
  /// Missing to let the manager choose.
  public var node: String?

  public init(requestID: String, service: String, node: String?) {
    self.requestID = requestID
    self.service = service
    self.node = node
  }
}

public struct RunReply: Hashable, Codable, Sendable {
  /// For `ExecRequest.task`.
  public var task: String
  public var node: String

  public init(task: String, node: String) {
    self.task = task
    self.node = node
  }
}
