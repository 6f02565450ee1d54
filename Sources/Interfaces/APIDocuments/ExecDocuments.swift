public import NIOCore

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

/// A part of an exec stream. On the wire: one byte for the kind, the payload's length in four (big-endian), the payload.
public enum ExecFrame: Hashable, Sendable {
  /// Kind 0.
  case keepAlive
  /// Kind 1.
  case output(ByteBuffer)
  /// Kind 2.
  case errors(ByteBuffer)
  /// Kind 3, before any output.
  case started(session: String)
  /// Kind 4, the last frame; the code is in decimal digits.
  case exited(code: Int)
  /// Kind 5, the last frame.
  case failed(String)

  public var bytes: ByteBuffer {
    let (kind, payload): (UInt8, ByteBuffer) =
      switch self {
      case .keepAlive: (0, ByteBuffer())
      case .output(let bytes): (1, bytes)
      case .errors(let bytes): (2, bytes)
      case .started(let session): (3, ByteBuffer(string: session))
      case .exited(let code): (4, ByteBuffer(string: String(code)))
      case .failed(let reason): (5, ByteBuffer(string: reason))
      }
    var bytes = ByteBuffer()
    bytes.writeMultipleIntegers(kind, UInt32(payload.readableBytes))
    bytes.writeImmutableBuffer(payload)
    return bytes
  }

  /// Takes the first frame off the buffer; nil while it is incomplete. An unknown kind counts as a keep-alive.
  public init?(reading buffer: inout ByteBuffer) {
    var rest = buffer
    guard let kind = rest.readInteger(as: UInt8.self),
      let payload = rest.readLengthPrefixedSlice(as: UInt32.self)
    else { return nil }
    buffer = rest
    self =
      switch kind {
      case 1: .output(payload)
      case 2: .errors(payload)
      case 3: .started(session: String(buffer: payload))
      case 4: .exited(code: Int(String(buffer: payload)) ?? 1)
      case 5: .failed(String(buffer: payload))
      default: .keepAlive
      }
  }
}
