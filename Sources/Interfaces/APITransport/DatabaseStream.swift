package import NIOCore

/// The encoding of `POST /v1/databases/NAME/connection`, which carries one Postgres connection.
///
/// The response has the server's bytes as they are. The request has the client's in frames: the length in two bytes
/// (big-endian), then the bytes. The client sends empty frames to notice a lost node. The node relies on TCP's
/// keep-alive, so that a suspended client keeps its session.
package enum DatabaseStream {
  package static let keepAlive = ByteBuffer(integer: UInt16(0))

  package static func frames(of bytes: ByteBuffer) -> ByteBuffer {
    var rest = bytes
    var frames = ByteBuffer()
    while rest.readableBytes > 0, let part = rest.readSlice(length: min(rest.readableBytes, Int(UInt16.max)))
    {
      frames.writeInteger(UInt16(part.readableBytes))
      frames.writeImmutableBuffer(part)
    }
    return frames
  }

  /// Takes the complete frames off the buffer, and returns their content.
  package static func content(reading frames: inout ByteBuffer) -> ByteBuffer {
    var content = ByteBuffer()
    while let part = frames.readLengthPrefixedSlice(as: UInt16.self) { content.writeImmutableBuffer(part) }
    frames.discardReadBytes()
    return content
  }

  /// An ErrorResponse with the code `connection_failure`, which Postgres' clients show as the reason for a failed login.
  package static func refusal(_ reason: String) -> ByteBuffer {
    let fields = "SFATAL\0VFATAL\0C08006\0M\(reason.prefix(1_000))\0\0"
    var message = ByteBuffer()
    message.writeMultipleIntegers(UInt8(ascii: "E"), UInt32(4 + fields.utf8.count))
    message.writeString(fields)
    return message
  }
}
