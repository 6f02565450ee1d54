import NIOCore
import NIOSSL
import NIOTLS

/// Closes a connection that has not presented a certificate in time. Otherwise anyone could use up the
/// connection limit with a few hundred idle connections, and operators would wait in the listen queue.
///
/// A few connections at a time may stay without a certificate, for as long as a join takes.
final class HandshakeDeadline: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = NIOAny

  private let limit: TimeAmount
  private var timer: Scheduled<Void>?

  private let anonymous: StreamLimit
  private var isAnonymous = false

  private static let joinLimit = TimeAmount.seconds(10)

  init(_ limit: TimeAmount, anonymous: StreamLimit) {
    self.limit = limit
    self.anonymous = anonymous
  }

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
      // Closes below the TLS handler, which would wait for the client's close_notify.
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
