import NIOCore

/// Precedes the HTTP decoder and keeps the start of the current line, so that the error for an oversized head
/// can say whether the URL or the headers are too large, and an unknown method can be told from another
/// protocol. It only observes.
final class RequestLineWatch: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  private var beginning: [UInt8] = []

  /// The input that the decoder is working on.
  private var decoding: ByteBufferView?

  /// Enough for a method and the space after it.
  private static let kept = 32

  /// Whether the present line is a request's first: a method, a space, and the beginning of an address.
  var isRequestLine: Bool { Self.isRequestLine(beginning) }

  /// Whether the input that the decoder is working on has a well-formed first line of a request.
  var hasRequestLine: Bool {
    (decoding?.split(separator: UInt8(ascii: "\n")) ?? []).contains {
      Self.isRequestLine($0) && $0.firstRange(of: " HTTP/1.".utf8) != nil
    }
  }

  private static func isRequestLine(_ line: some Collection<UInt8>) -> Bool {
    let method = line.prefix { $0 >= UInt8(ascii: "A") && $0 <= UInt8(ascii: "Z") }
    return !method.isEmpty && line.dropFirst(method.count).first == UInt8(ascii: " ")
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let bytes = unwrapInboundIn(data).readableBytesView
    if let end = bytes.lastIndex(of: UInt8(ascii: "\n")) {
      beginning = Array(bytes[(end + 1)...].prefix(Self.kept))
    } else if beginning.count < Self.kept {
      beginning += bytes.prefix(Self.kept - beginning.count)
    }
    decoding = bytes
    context.fireChannelRead(data)
    decoding = nil
  }
}
