import APITransport
import Logging
import NIOCore
import Support

/// Logs connections to the operator port that are not authorized or use another protocol. It only observes.
final class UnauthenticatedConnectionWatch: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = NIOAny

  private let notice: RareNotice
  /// Saved early, because a closed connection has no address.
  private var address: String?

  init(_ notice: RareNotice) { self.notice = notice }

  func handlerAdded(context: ChannelHandlerContext) {
    address = context.remoteAddress?.endpoint
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    if !ConnectionTrouble.isOrdinary(error) {
      notice.tell(
        "a connection to the operators' port was refused",
        [
          "address": "\(address ?? "unknown")",
          "reason": "\(ConnectionTrouble.words(for: error))",
          "remedy": "use HTTPS with TLS 1.3 and an operator's certificate of this cluster, as tercet does",
        ])
    }
    context.fireErrorCaught(error)
  }
}
