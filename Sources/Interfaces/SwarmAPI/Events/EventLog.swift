internal import Cluster
internal import DequeModule
internal import Foundation
internal import Manager
internal import Raft
internal import Synchronization

/// Finds events by comparing a manager's views, keeps the latest, and passes them to `GET /events`.
final class EventLog: Sendable {
  /// As many events as Docker keeps.
  private static let capacity = 256
  /// A client that falls further behind loses the oldest.
  private static let backlog = 4_096

  /// Everything that `EventSubjects` reads of a view.
  private struct Source: Equatable {
    let index: Index
    let leader: NodeID?
    let reachable: [NodeID]

    init(_ view: ClusterView) {
      index = view.state.appliedIndex
      leader = view.leadership.leader
      reachable = view.managers.filter(\.isReachable).map(\.id)
    }
  }

  private struct Guarded {
    var last: (source: Source, subjects: EventSubjects)?
    var recent = Deque<SwarmEvent>()
    var subscribers: [Int: AsyncStream<SwarmEvent>.Continuation] = [:]
    var nextSubscriber = 0
  }

  /// Guards the order of events, which the watching task and each client's writes add to.
  private let guarded = Mutex(Guarded())

  /// The current time, in milliseconds since 1970.
  static var now: Int64 { Int64(Date().timeIntervalSince1970 * 1_000) }

  var hasSubscribers: Bool { guarded.withLock { !$0.subscribers.isEmpty } }

  /// Changes between two calls are merged. As in Swarm, a worker has no events.
  func observe(_ view: ClusterView) {
    let source = Source(view)
    guard view.isCurrent, !view.isWorker, guarded.withLock({ $0.last?.source != source }) else { return }
    let subjects = EventSubjects(SwarmView(view))
    guarded.withLock { log in
      guard source.index >= log.last?.source.index ?? 0 else { return }
      let events = log.last.map { subjects.events(since: $0.subjects, at: Self.now) } ?? []
      log.last = (source, subjects)
      for event in events {
        log.recent.append(event)
        if log.recent.count > Self.capacity { log.recent.removeFirst() }
        for subscriber in log.subscribers.values { subscriber.yield(event) }
      }
    }
  }

  /// Calls `body` with the events that are kept, and a stream of those that follow.
  func subscribe(_ body: ([SwarmEvent], AsyncStream<SwarmEvent>) async throws -> Void)
    async rethrows
  {
    let (stream, continuation) = AsyncStream<SwarmEvent>.makeStream(
      bufferingPolicy: .bufferingNewest(Self.backlog))
    let (number, recent) = guarded.withLock { log in
      log.nextSubscriber += 1
      log.subscribers[log.nextSubscriber] = continuation
      return (log.nextSubscriber, Array(log.recent))
    }
    defer { unsubscribe(number) }
    try await body(recent, stream)
  }

  /// Inlined after an `await`, Swift 6.3's optimiser locks the mutex with the ID of the thread before it.
  @inline(never) private func unsubscribe(_ number: Int) { guarded.withLock { $0.subscribers[number] = nil } }
}
