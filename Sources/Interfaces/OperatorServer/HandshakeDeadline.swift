import NIOCore
import NIOSSL
import NIOTLS

/// Closes a connection that has not shown an operator's certificate in time. Without it a few hundred silent
/// connections of anybody would take all places, and operators would wait in the listen queue.
///
/// A few connections at a time may have none, for as long as a join takes.
final class HandshakeDeadline: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = NIOAny

  private let limit: TimeAmount
  private var timer: Scheduled<Void>?

  private let anonymous: StreamLimit
  private var isAnonymous = false

  private static let joinLimit = TimeAmount.seconds(10)

  init(_ limit: TimeAmount, anonymous: StreamLimit) { (self.limit, self.anonymous) = (limit, anonymous) }

  func handlerAdded(context: ChannelHandlerContext) {
    timer = context.eventLoop.assumeIsolated().scheduleTask(in: limit) { context.close(promise: nil) }
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if case .handshakeCompleted? = event as? TLSUserEvent {
      end()
      let tls = try? context.pipeline.syncOperations.handler(type: NIOSSLServerHandler.self)
      if tls?.peerCertificate == nil { admitAnonymous(context) }
    }
    context.fireUserInboundEventTriggered(event)
  }

  func channelInactive(context: ChannelHandlerContext) {
    end()
    context.fireChannelInactive()
  }

  func handlerRemoved(context: ChannelHandlerContext) { end() }

  private func admitAnonymous(_ context: ChannelHandlerContext) {
    isAnonymous = anonymous.enter()
    timer = context.eventLoop.assumeIsolated().scheduleTask(in: isAnonymous ? Self.joinLimit : .zero) {
      // Below TLS, which would wait for the client to agree.
      try? context.pipeline.syncOperations.context(handlerType: NIOSSLServerHandler.self).close(promise: nil)
    }
  }

  private func end() {
    if isAnonymous { anonymous.leave() }
    isAnonymous = false
    timer?.cancel()
    timer = nil
  }
}
