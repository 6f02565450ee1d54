import NIOConcurrencyHelpers
import NIOCore
import NIOPosix

/// Stands where the load balancer does, and cuts connections.
final class RelayProxy: Sendable {
  enum Cut: CaseIterable {
    /// The server never gets the request.
    case beforeRequest
    /// The server gets the first half of the request.
    case withinRequest
    /// The server has answered, and the answer is lost.
    case beforeAnswer
    /// Only the relay's side is closed. The server gets the request at `deliverHeldRequests`.
    case holdingRequest
  }

  struct Plan {
    /// Each of these cuts happens once and in this order, at a request that contains the text.
    var cuts: [(text: String, cut: Cut)] = []
    /// One in `odds` reads, in either direction, is cut.
    var random: (generator: SplitMix, odds: UInt64)?
    /// Answers the request for TLS itself, so that it can read the requests.
    var refusesTLS = true
    var cutCount = 0
    fileprivate var held: [(server: any Channel, request: ByteBuffer)] = []
  }

  struct SplitMix {
    var state: UInt64

    mutating func next() -> UInt64 {
      state &+= 0x9e37_79b9_7f4a_7c15
      let mixed = (state ^ (state >> 30)) &* 0xbf58_476d_1ce4_e5b9
      return (mixed ^ (mixed >> 27)) &* 0x94d0_49bb_1331_11eb >> 16
    }
  }

  private final class Pipe: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private let plan: NIOLockedValueBox<Plan>
    private let isFromClient: Bool
    private var isFirstRead = true
    private var cutsNextRead = false
    var channel: (any Channel)?
    var partner: Pipe?

    init(plan: NIOLockedValueBox<Plan>, isFromClient: Bool) {
      self.plan = plan
      self.isFromClient = isFromClient
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      var bytes = Self.unwrapInboundIn(data)
      guard let peer = partner?.channel else { return }
      defer { isFirstRead = false }
      if isFromClient, isFirstRead, bytes.readableBytes == 8, plan.withLockedValue(\.refusesTLS) {
        return context.channel.writeAndFlush(ByteBuffer(string: "N"), promise: nil)
      }
      switch cutsNextRead ? .beforeRequest : nextCut(for: bytes) {
      case nil: return peer.writeAndFlush(bytes, promise: nil)
      case .beforeRequest: break
      case .withinRequest:
        bytes.moveWriterIndex(to: bytes.readerIndex + bytes.readableBytes / 2)
        peer.writeAndFlush(bytes, promise: nil)
      case .beforeAnswer:
        partner?.cutsNextRead = true
        return peer.writeAndFlush(bytes, promise: nil)
      case .holdingRequest:
        plan.withLockedValue { $0.held.append((peer, bytes)) }
        partner?.partner = nil
        partner = nil
      }
      context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) {
      partner?.channel?.close(promise: nil)
      partner = nil
      channel = nil
    }

    private func nextCut(for bytes: ByteBuffer) -> Cut? {
      plan.withLockedValue { plan in
        var cut: Cut?
        if isFromClient, let first = plan.cuts.first, String(buffer: bytes).contains(first.text) {
          cut = plan.cuts.removeFirst().cut
        } else if let odds = plan.random?.odds, let draw = plan.random?.generator.next(), draw % odds == 0 {
          cut = (draw / odds).isMultiple(of: 2) ? .beforeRequest : .withinRequest
        }
        if cut != nil { plan.cutCount += 1 }
        return cut
      }
    }
  }

  let plan: NIOLockedValueBox<Plan>
  private let listener: any Channel

  var port: Int { listener.localAddress?.port ?? 0 }

  init(serverPort: Int) async throws {
    let plan = NIOLockedValueBox(Plan())
    self.plan = plan
    listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton.next())
      .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
      .childChannelInitializer { client in
        // A client is not read before this future has succeeded, and is closed if it fails.
        ClientBootstrap(group: client.eventLoop).connect(host: "127.0.0.1", port: serverPort)
          .flatMapThrowing { server in
            let up = Pipe(plan: plan, isFromClient: true)
            let down = Pipe(plan: plan, isFromClient: false)
            up.channel = client
            up.partner = down
            down.channel = server
            down.partner = up
            try client.pipeline.syncOperations.addHandler(up)
            try server.pipeline.syncOperations.addHandler(down)
          }
      }
      .bind(host: "127.0.0.1", port: 0).get()
  }

  func deliverHeldRequests() async throws {
    for (server, request) in plan.withLockedValue(\.held) { try await server.writeAndFlush(request) }
  }

  func stop() async throws { try await listener.close() }
}
