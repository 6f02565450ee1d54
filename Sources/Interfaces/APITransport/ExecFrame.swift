public import NIOCore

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
