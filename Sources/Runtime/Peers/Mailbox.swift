import NIOCore
import Synchronization
import Timing

/// The state of one peer that callers share with the event loop: the send queue and the link's status. The
/// lock guards both and is held for a few queue operations at most.
final class Mailbox: Sendable {
  /// Determines what drains the queue next.
  private enum Flow {
    /// There is no connection.
    case closed
    /// The next caller to send wakes the event loop.
    case idle
    /// The event loop is awake, or the socket will wake it.
    case active
  }

  private struct State {
    var queue: FrameQueue
    var flow = Flow.closed
    var connection: (hello: Hello, since: NIODeadline)?
    var isReceiving = false
    var sent = Traffic.none
    var received = Traffic.none
    var packets = PacketCounts(sent: 0, lost: 0)
    var lastFailure: String?
    /// Attempts at the peer's other addresses come in between.
    var rejection: (reason: PeerStatus.Rejection, until: NIODeadline)?
  }

  private let whenOpen: FrameQueue.Bounds
  private let whenClosed: FrameQueue.Bounds
  private let state: Mutex<State>

  init(whenOpen: FrameQueue.Bounds, whenClosed: FrameQueue.Bounds) {
    self.whenOpen = whenOpen
    self.whenClosed = whenClosed
    self.state = Mutex(State(queue: FrameQueue(bounds: whenClosed)))
  }

  // MARK: Any thread

  /// Queues frames. Returns whether the caller must wake the event loop to have them taken.
  func append(_ frames: some Sequence<[UInt8]>) -> Bool {
    state.withLock { state in
      for frame in frames { state.queue.append(frame) }
      guard state.flow == .idle, state.queue.count > 0 else { return false }
      state.flow = .active
      return true
    }
  }

  func status(of member: Peers.Member) -> PeerStatus {
    let now = NIODeadline.now()
    return state.withLock { state in
      PeerStatus(
        member: member,
        connection: state.connection.map { connection in
          PeerStatus.Connection(
            incarnation: connection.hello.incarnation,
            softwareVersion: connection.hello.software,
            age: Duration(nanoseconds: (now - connection.since).nanoseconds))
        },
        isReceiving: state.isReceiving,
        queuedFrames: state.queue.count,
        queuedBytes: state.queue.bytes,
        droppedFrames: state.queue.dropped,
        sent: state.sent,
        received: state.received,
        packets: state.packets,
        lastFailure: state.lastFailure,
        rejection: state.rejection.flatMap { now < $0.until ? $0.reason : nil })
    }
  }

  // MARK: The event loop

  /// The oldest frames, up to about `limit` bytes; once it is empty, the next sender wakes the event loop.
  func take(upToBytes limit: Int) -> [[UInt8]] {
    state.withLock { state in
      let bytes = state.queue.bytes
      let frames = state.queue.take(upToBytes: limit)
      if frames.isEmpty { state.flow = .idle }
      state.sent.frames += UInt64(frames.count)
      state.sent.bytes += UInt64(bytes - state.queue.bytes)
      return frames
    }
  }

  /// The event loop takes the queue from now on.
  func opened(by hello: Hello) {
    state.withLock { state in
      state.queue.setBounds(whenOpen)
      state.flow = .active
      state.connection = (hello, .now())
      state.lastFailure = nil
      state.rejection = nil
    }
  }

  /// There is no link; only the latest few frames are kept for the next one.
  func closed(because failure: LinkFailure) {
    state.withLock { state in
      state.queue.setBounds(whenClosed)
      state.flow = .closed
      state.connection = nil
      state.lastFailure = failure.description
      if let reason = failure.rejection { state.rejection = (reason, .now() + .seconds(5)) }
    }
  }

  func count(_ packets: PacketCounts) {
    state.withLock { state in
      state.packets.sent += packets.sent
      state.packets.lost += packets.lost
    }
  }

  func receives(_ isReceiving: Bool) {
    state.withLock { $0.isReceiving = isReceiving }
  }

  func received(frames: Int, bytes: Int) {
    state.withLock { state in
      state.received.frames += UInt64(frames)
      state.received.bytes += UInt64(bytes)
    }
  }
}
