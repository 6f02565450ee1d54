import ClusterAuthority
import NIOCore
import NIOSSL
import NIOTLS
import Raft

/// Receives a connection's events. All calls come on the event loop.
protocol LinkOwner: AnyObject {
  /// The members as they are now.
  var members: MemberTable { get }
  /// Both hellos are exchanged and accepted.
  func opened(_ link: Link, by hello: Hello)
  /// All payloads of one read, on the acceptor's side. `bytes` is their sum.
  func received(_ frames: [[UInt8]], bytes: Int, on link: Link)
  /// The socket takes bytes again.
  func becameWritable(_ link: Link)
  /// The connection has ended or could not be established. No further call follows.
  func closed(_ link: Link, because failure: LinkFailure)
}

/// One connection: drives a `Handshake` with TLS and socket events. Lives on the event loop.
final class Link: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  typealias OutboundOut = ByteBuffer

  struct Settings: Sendable {
    /// Ours, ready to be sent.
    var hello: [UInt8]
    var greetingTimeout: Duration
    var maximumPayloadBytes: Int
  }

  /// The frame size limit until the hello has been accepted.
  static let maximumHelloBytes = 4096

  private let settings: Settings
  private let owner: any LinkOwner
  private var handshake: Handshake
  private var decoder = FrameDecoder(maximumPayloadBytes: Link.maximumHelloBytes)
  private var context: ChannelHandlerContext?
  private var deadline: Scheduled<Void>?
  private var batch: [[UInt8]] = []
  private var batchBytes = 0

  /// Whether TLS is established. From then on the other side may have a dialer's hello.
  private(set) var isSecured = false
  /// Why the connection is over, once it is.
  private(set) var failure: LinkFailure?
  /// Who the other side is; nil until the link is open.
  private(set) var peer: NodeID?
  /// The other side's disk; nil until the link is open.
  private(set) var incarnation: Incarnation?
  /// The other side's address and port.
  private(set) var address: SocketAddress?

  /// `address`, for logs.
  var remote: String { address.map { "\($0.ipAddress ?? "unknown"):\($0.port ?? 0)" } ?? "unknown" }

  init(_ role: Handshake.Role, settings: Settings, owner: any LinkOwner) {
    self.handshake = Handshake(role)
    self.settings = settings
    self.owner = owner
  }

  // MARK: Calls from the owner

  var isWritable: Bool { context?.channel.isWritable ?? false }

  /// Calls `body` at once, unless the connection is over.
  func readSendingState(_ body: @escaping (SendingState) -> Void) {
    guard failure == nil else { return }
    context?.channel.sendingState().assumeIsolated().whenSuccess(body)
  }

  /// Sends payloads in one write.
  func send(_ payloads: [[UInt8]]) {
    guard let context, failure == nil else { return }
    var buffer = context.channel.allocator.buffer(
      capacity: payloads.reduce(0) { $0 + $1.count + Frame.headerBytes })
    for payload in payloads { Frame.write(.payload, payload, into: &buffer) }
    context.writeAndFlush(wrapOutboundOut(buffer), promise: nil)
  }

  /// Ends the connection now and tells the other side why, if it has authenticated.
  func close(because reason: LinkFailure) {
    guard failure == nil else { return }
    failure = reason
    deadline?.cancel()
    if let context {
      if isSecured, reason.isSentToPeer { sendRefusal(reason, context) }
      closeSocket(context)
    }
    owner.closed(self, because: reason)
  }

  private func sendRefusal(_ reason: LinkFailure, _ context: ChannelHandlerContext) {
    let text = Hello.printable(reason.description, limit: Handshake.refusalBytes)
    let kind = if case .removed = reason { Frame.Kind.dismissal } else { Frame.Kind.refusal }
    let frame = Frame(kind: kind, payload: Array(text.utf8))
    context.writeAndFlush(wrapOutboundOut(frame.encoded()), promise: nil)
  }

  /// Closes below TLS, which would wait for the other side's `close_notify` and so let anyone hold a socket
  /// open. This is safe, because the length prefix reveals a truncated frame.
  private func closeSocket(_ context: ChannelHandlerContext) {
    if let tls = try? context.pipeline.syncOperations.context(handlerType: NIOSSLHandler.self) {
      tls.close(promise: nil)
    } else {
      context.close(promise: nil)
    }
  }

  // MARK: ChannelInboundHandler

  func handlerAdded(context: ChannelHandlerContext) {
    self.context = context
    if context.channel.isActive { begin(context) }
  }

  func handlerRemoved(context: ChannelHandlerContext) {
    self.context = nil
    // This is the only notification for a channel that never became active.
    close(because: .closed(LinkFailure.byPeer))
  }

  func channelActive(context: ChannelHandlerContext) {
    begin(context)
    context.fireChannelActive()
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if case .handshakeCompleted? = event as? TLSUserEvent {
      secured(context)
    }
    context.fireUserInboundEventTriggered(event)
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard failure == nil else { return }
    decoder.append(unwrapInboundIn(data))
    do throws(LinkFailure) {
      while failure == nil, let frame = try decoder.next() {
        try perform(handshake.received(frame, members: owner.members), context)
      }
    } catch {
      deliverBatch()
      close(because: error)
    }
  }

  func channelReadComplete(context: ChannelHandlerContext) {
    deliverBatch()
    context.fireChannelReadComplete()
  }

  func channelWritabilityChanged(context: ChannelHandlerContext) {
    if context.channel.isWritable, handshake.isOpen, failure == nil { owner.becameWritable(self) }
    context.fireChannelWritabilityChanged()
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    close(because: LinkFailure(error, whileSecuring: !isSecured))
  }

  func channelInactive(context: ChannelHandlerContext) {
    close(because: .closed(LinkFailure.byPeer))
    context.fireChannelInactive()
  }

  // MARK: The steps

  private func begin(_ context: ChannelHandlerContext) {
    guard deadline == nil else { return }
    address = context.remoteAddress
    deadline = context.eventLoop.assumeIsolated().scheduleTask(in: TimeAmount(settings.greetingTimeout)) {
      self.close(because: .tooSlow)
    }
  }

  private func secured(_ context: ChannelHandlerContext) {
    guard failure == nil else { return }
    isSecured = true
    do throws(LinkFailure) {
      let identity = try certificateIdentity(context)
      try perform(handshake.secured(by: identity, members: owner.members), context)
    } catch {
      close(because: error)
    }
  }

  private func certificateIdentity(_ context: ChannelHandlerContext) throws(LinkFailure) -> PeerIdentity {
    let handler = try? context.pipeline.syncOperations.handler(type: NIOSSLHandler.self)
    guard let certificate = handler?.peerCertificate, let bytes = try? certificate.toDERBytes() else {
      throw .tls("no certificate was shown")
    }
    do {
      return try PeerIdentity(certificateDER: bytes)
    } catch {
      throw .noIdentity(error.description)
    }
  }

  private func perform(_ action: Handshake.Action, _ context: ChannelHandlerContext) {
    switch action {
    case .wait:
      break
    case .greet:
      greet(context)
    case .open(let hello, let greetingFirst):
      deadline?.cancel()
      peer = hello.node
      incarnation = hello.incarnation
      decoder.maximumPayloadBytes = settings.maximumPayloadBytes
      if greetingFirst { greet(context) }
      owner.opened(self, by: hello)
    case .deliver(let payload):
      batch.append(payload)
      batchBytes += payload.count
    }
  }

  private func greet(_ context: ChannelHandlerContext) {
    let frame = Frame(kind: .hello, payload: settings.hello)
    context.writeAndFlush(wrapOutboundOut(frame.encoded()), promise: nil)
  }

  private func deliverBatch() {
    guard !batch.isEmpty, failure == nil else { return }
    let frames = batch
    let bytes = batchBytes
    batch = []
    batchBytes = 0
    owner.received(frames, bytes: bytes, on: self)
  }
}

extension LinkFailure {
  /// Whether the other side, known by its certificate, can do something with the reason.
  fileprivate var isSentToPeer: Bool {
    switch self {
    case .tls, .closed, .refusedByPeer, .dismissed, .unreachable, .moved, .stopping: false
    default: true
    }
  }
}

extension TimeAmount {
  init(_ duration: Duration) {
    self = .nanoseconds(duration.nanoseconds)
  }
}
