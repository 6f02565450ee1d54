import NIOCore

/// Precedes the HTTP decoder and keeps the start of the current line, so that the error for an oversized head
/// can say whether the URL or the headers are too large. It only observes.
final class RequestLineWatch: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  private var beginning: [UInt8] = []

  /// Enough for a method and the space after it.
  private static let kept = 32

  /// Whether the present line is a request's first: a method, a space, and the beginning of an address.
  var isRequestLine: Bool {
    let method = beginning.prefix { $0 >= UInt8(ascii: "A") && $0 <= UInt8(ascii: "Z") }
    return !method.isEmpty && beginning.dropFirst(method.count).first == UInt8(ascii: " ")
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let bytes = unwrapInboundIn(data).readableBytesView
    if let end = bytes.lastIndex(of: UInt8(ascii: "\n")) {
      beginning = Array(bytes[(end + 1)...].prefix(Self.kept))
    } else if beginning.count < Self.kept {
      beginning += bytes.prefix(Self.kept - beginning.count)
    }
    context.fireChannelRead(data)
  }
}
