import Cluster
import Raft

/// The purges and read barriers that a worker passes on to the leader. Both are safe to repeat.
struct WorkerRequests: Sendable {
  private struct Request {
    var token: UInt64
    var frame: [UInt8]
    var isPurge: Bool
    var sendAt: Instant
    var deadline: Instant
    /// Of a barrier that the leader has confirmed.
    var awaitedIndex: Index?
  }

  private var waiting: [Request] = []
  private var bytes = 0

  private static let capacity = 1_000
  private static let maximumBytes = 8 << 20
  private static let resendAfter = Duration.seconds(1)

  var nextDeadline: Instant { waiting.lazy.map { min($0.sendAt, $0.deadline) }.min() ?? .never }

  /// Returns false if too much waits.
  mutating func add(_ token: UInt64, _ frame: [UInt8], isPurge: Bool, at now: Instant, timeout: Duration)
    -> Bool
  {
    guard waiting.count < Self.capacity, bytes < Self.maximumBytes else { return false }
    waiting.append(
      Request(token: token, frame: frame, isPurge: isPurge, sendAt: now, deadline: now + timeout))
    bytes += frame.count
    return true
  }

  mutating func sendAgain(at now: Instant) {
    for place in waiting.indices where waiting[place].awaitedIndex == nil { waiting[place].sendAt = now }
  }

  mutating func take(
    _ outcome: Outcome, at index: Index, for token: UInt64, into effects: inout [Manager.Effect]
  ) {
    guard let place = waiting.firstIndex(where: { $0.token == token }) else { return }
    guard waiting[place].isPurge else {
      waiting[place].awaitedIndex = index
      waiting[place].sendAt = .never
      return
    }
    bytes -= waiting.remove(at: place).frame.count
    effects.append(
      .answer(token, outcome.isRefused ? .applied(Applied(index: index, outcome: outcome)) : .purged))
  }

  mutating func serve(
    leader: NodeID?, appliedIndex: Index, at now: Instant, into effects: inout [Manager.Effect]
  ) {
    var freed = 0
    waiting.removeAll { request in
      let isCurrent = request.awaitedIndex.map { $0 <= appliedIndex } ?? false
      guard isCurrent || request.deadline <= now else { return false }
      effects.append(.answer(request.token, isCurrent ? .current : .noQuorum))
      freed += request.frame.count
      return true
    }
    bytes -= freed
    for place in waiting.indices where waiting[place].sendAt <= now {
      waiting[place].sendAt = now + Self.resendAfter
      if let leader { effects.append(.send(to: leader, waiting[place].frame)) }
    }
  }
}
