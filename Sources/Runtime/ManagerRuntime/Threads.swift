internal import NIOCore
internal import NIOPosix
internal import Support

/// The two threads that keep a node in the cluster. Both run ahead of the drivers and of Postgres, whose load would
/// otherwise cause elections and lapsed leases, and those more load.
struct Threads: Sendable {
  /// Steps the manager.
  let loop: any EventLoop
  /// Serves the peers' sockets, so that no greeting waits for a long step.
  let peers: any EventLoop
  private let group = MultiThreadedEventLoopGroup(numberOfThreads: 2)

  init() {
    loop = group.next()
    peers = group.next()
    for thread in [loop, peers] { thread.execute { raiseThreadPriority() } }
  }

  func shutdown() async {
    // It can only fail when they have ended already.
    try? await group.shutdownGracefully()
  }
}
