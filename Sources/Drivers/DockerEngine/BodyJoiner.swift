internal import NIOCore
internal import NIOHTTP1

/// Joins the parts of a response's body that arrive together. The engine sends each line of a log as an HTTP chunk, and
/// the HTTP client would pass each chunk to the reading task separately.
final class BodyJoiner: ChannelInboundHandler {
  typealias InboundIn = HTTPClientResponsePart
  typealias InboundOut = HTTPClientResponsePart

  private var joined: ByteBuffer?

  /// Adds a joiner after the HTTP client's decoder. A connection that has none works without a joiner.
  static func add(to channel: any Channel) -> EventLoopFuture<Void> {
    channel.eventLoop.submit {
      let pipeline = channel.pipeline.syncOperations
      guard let decoder = try? pipeline.handler(type: ByteToMessageHandler<HTTPResponseDecoder>.self) else {
        return
      }
      try pipeline.addHandler(BodyJoiner(), position: .after(decoder))
    }
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    if case .body(let part) = unwrapInboundIn(data) {
      joined.setOrWriteImmutableBuffer(part)
    } else {
      passOn(context)
      context.fireChannelRead(data)
    }
  }

  func channelReadComplete(context: ChannelHandlerContext) {
    passOn(context)
    context.fireChannelReadComplete()
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    passOn(context)
    context.fireErrorCaught(error)
  }

  func channelInactive(context: ChannelHandlerContext) {
    passOn(context)
    context.fireChannelInactive()
  }

  private func passOn(_ context: ChannelHandlerContext) {
    guard let body = joined else { return }
    joined = nil
    context.fireChannelRead(wrapInboundOut(.body(body)))
  }
}
