import NIOCore
import Synchronization

/// A server's open connections. It limits their number and closes them at shutdown.
final class ConnectionSet: Sendable {
  private struct State {
    var channels: [ObjectIdentifier: any Channel] = [:]
    var unauthenticated: Set<ObjectIdentifier> = []
  }

  /// Guards the connections against the server's and their own event loops.
  private let state = Mutex(State())
  private let maximum: Int
  private let maximumUnauthenticated: Int

  /// - Parameter maximumUnauthenticated: the limit for connections from networks that are not allowed, which
  ///   only get a 403.
  init(maximum: Int, maximumUnauthenticated: Int) {
    self.maximum = maximum
    self.maximumUnauthenticated = maximumUnauthenticated
  }

  var isFull: Bool { state.withLock { $0.channels.count } >= maximum }

  /// Returns false if the connection exceeds its limit.
  func add(_ channel: any Channel, isUnauthenticated: Bool) -> Bool {
    state.withLock { state in
      if isUnauthenticated {
        guard state.unauthenticated.count < maximumUnauthenticated else { return false }
        state.unauthenticated.insert(ObjectIdentifier(channel))
      }
      state.channels[ObjectIdentifier(channel)] = channel
      return true
    }
  }

  func remove(_ channel: any Channel) {
    state.withLock { state in
      state.channels.removeValue(forKey: ObjectIdentifier(channel))
      state.unauthenticated.remove(ObjectIdentifier(channel))
    }
  }

  /// Asks every connection to close after its pending requests, and closes the rest at the deadline.
  func quiesce(within limit: TimeAmount, on eventLoop: any EventLoop) async {
    let open = state.withLock { Array($0.channels.values) }
    for channel in open { channel.pipeline.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent()) }
    let deadline = eventLoop.scheduleTask(in: limit) {
      for channel in open { channel.close(promise: nil) }
    }
    try? await EventLoopFuture.andAllComplete(open.map(\.closeFuture), on: eventLoop).get()
    deadline.cancel()
  }
}

/// A handler on the listening channel: while the set is full, further connections wait in the listen queue.
/// Clients from networks that are not allowed have a small limit and are disconnected beyond it, so they
/// cannot block others.
final class AcceptGate: ChannelDuplexHandler {
  typealias InboundIn = any Channel
  typealias InboundOut = any Channel
  typealias OutboundIn = Never

  private let connections: ConnectionSet
  private let allowed: NetworkList
  private var isWaiting = false

  init(connections: ConnectionSet, allowed: NetworkList) {
    self.connections = connections
    self.allowed = allowed
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let channel = unwrapInboundIn(data)
    let isAllowed = channel.remoteAddress.map(allowed.allows) ?? false
    guard connections.add(channel, isUnauthenticated: !isAllowed) else { return channel.close(promise: nil) }
    let gate = NIOLoopBound((self, context), eventLoop: context.eventLoop)
    channel.closeFuture.hop(to: context.eventLoop).whenComplete { [connections] _ in
      connections.remove(channel)
      let (handler, context) = gate.value
      handler.acceptAgain(context)
    }
    context.fireChannelRead(data)
  }

  func read(context: ChannelHandlerContext) {
    isWaiting = connections.isFull
    if !isWaiting { context.read() }
  }

  private func acceptAgain(_ context: ChannelHandlerContext) {
    guard isWaiting, !connections.isFull else { return }
    isWaiting = false
    context.read()
  }
}
