internal import Cluster
internal import Manager
internal import Raft
internal import Synchronization

/// The input queue of the manager's loop. Any thread may add to it, even before the loop starts. The loop
/// takes everything at once, so that inputs are batched into one write and one message.
final class Mailbox: Sendable {
  /// Everything added since the last `takeAll`.
  struct Content: Sendable {
    /// The inputs, in the order they came.
    var inputs: [Manager.Input] = []
    var submissions: [Manager.Submission] = []
    var purges: [Manager.PurgeRequest] = []
    /// Reply callbacks by token. Each arrives no later than the input that carries its token.
    var waiters: [(token: UInt64, answer: @Sendable (Manager.Answer) -> Void)] = []
    var viewers: [@Sendable (ClusterView) -> Void] = []
    var logReaders: [LogReader] = []
    var isClosing = false
    /// The memory that each peer's frames take.
    var receivedBytes: [NodeID: Int] = [:]

    var isEmpty: Bool {
      inputs.isEmpty && submissions.isEmpty && purges.isEmpty && viewers.isEmpty && logReaders.isEmpty
        && !isClosing
    }
  }

  /// Asks for the commands of log entries, and gets those that the log still holds.
  struct LogReader: Sendable {
    let indexes: [Index]
    let answer: @Sendable ([Index: [UInt8]]) -> Void
  }

  private struct Guarded {
    var content = Content()
    var nextToken: UInt64 = 1
    var isClosed = false
    /// Wakes the loop; nil before it starts and after it ends.
    var wakeUp: (@Sendable () -> Void)?
  }

  /// Twice a sender's queue, so only a loop that hangs or a peer that floods reaches it.
  static let receivedBytesLimit = 32 << 20
  /// An array's header, and its place in the list of frames.
  private static let bytesPerFrame = 64

  /// Guards the queue; held for a few instructions only.
  private let guarded = Mutex(Guarded())

  /// From now on `wakeUp` is called whenever the queue stops being empty.
  func open(_ wakeUp: @escaping @Sendable () -> Void) {
    let isEmpty = guarded.withLock { guarded in
      guarded.wakeUp = wakeUp
      return guarded.content.isEmpty
    }
    if !isEmpty { wakeUp() }
  }

  func put(_ input: Manager.Input) {
    add { content, _ in content.inputs.append(input) }
  }

  /// Drops the frames if too many of this peer's wait already. Like the link, it does not guarantee delivery.
  func receive(_ frames: [[UInt8]], from peer: NodeID, disk: Incarnation) {
    let bytes = frames.reduce(0) { $0 + $1.count + Self.bytesPerFrame }
    add { content, _ in
      guard content.receivedBytes[peer, default: 0] < Self.receivedBytesLimit else { return }
      content.receivedBytes[peer, default: 0] += bytes
      content.inputs.append(.received(from: peer, disk: disk, frames: frames))
    }
  }

  /// Returns false when the loop has ended: nobody will answer.
  func submit(
    _ intent: Intent, request: RequestID, origin: String, answer: @escaping @Sendable (Manager.Answer) -> Void
  ) -> Bool {
    add { content, token in
      content.waiters.append((token, answer))
      content.submissions.append(
        Manager.Submission(token: token, request: request, origin: origin, intent: intent))
    }
  }

  func purge(
    _ purges: [Purge], for clients: Int, origin: String, answer: @escaping @Sendable (Manager.Answer) -> Void
  ) -> Bool {
    add { content, token in
      content.waiters.append((token, answer))
      content.purges.append(
        Manager.PurgeRequest(token: token, origin: origin, purges: purges, clients: clients))
    }
  }

  func barrier(answer: @escaping @Sendable (Manager.Answer) -> Void) -> Bool {
    add { content, token in
      content.waiters.append((token, answer))
      content.inputs.append(.barrier(token: token))
    }
  }

  func view(_ viewer: @escaping @Sendable (ClusterView) -> Void) -> Bool {
    add { content, _ in content.viewers.append(viewer) }
  }

  func read(_ reader: LogReader) -> Bool {
    add { content, _ in content.logReaders.append(reader) }
  }

  /// Asks the loop to end.
  func close() {
    add { content, _ in content.isClosing = true }
  }

  @discardableResult
  private func add(_ body: (inout Content, _ token: UInt64) -> Void) -> Bool {
    let (isTaken, wakeUp) = guarded.withLock { guarded -> (Bool, (@Sendable () -> Void)?) in
      guard !guarded.isClosed else { return (false, nil) }
      let wasEmpty = guarded.content.isEmpty
      body(&guarded.content, guarded.nextToken)
      guarded.nextToken += 1
      return (true, wasEmpty ? guarded.wakeUp : nil)
    }
    wakeUp?()
    return isTaken
  }

  /// Takes what is there and accepts nothing more.
  func closeForGood() -> Content {
    guarded.withLock { guarded in
      guarded.isClosed = true
      guarded.wakeUp = nil
    }
    return takeAll()
  }

  func takeAll() -> Content {
    guarded.withLock { guarded in
      var content = Content()
      swap(&content, &guarded.content)
      return content
    }
  }
}
