import Cluster
import Raft

/// The intents, purges and reads that wait for an answer from this manager.
struct Clients: Sendable {
  var requests: Requests
  var purges = PurgeBuffer()
  var barriers: [Barrier] = []
  /// Workers' requests, by token. Looked up only, never iterated.
  var relayed: [UInt64: (worker: NodeID, request: RequestID)] = [:]
  /// Far above the host's tokens.
  private var lastRelayToken: UInt64 = 1 << 62

  init(nonce: UInt64) { requests = Requests(nonce: nonce) }

  /// Nothing waits, and no entry of purges has just ended.
  var isIdle: Bool { requests.isEmpty && purges.isIdle && barriers.isEmpty }

  func nextDeadline(hasLeader: Bool) -> Instant {
    min(
      requests.nextDeadline(hasLeader: hasLeader),
      purges.nextDeadline(isUnderWay: requests.purgeEntry != nil),
      barriers.lazy.map(\.deadline).min() ?? .never)
  }

  /// The token under which a worker's request waits.
  mutating func relay(_ request: RequestID, of worker: NodeID) -> UInt64 {
    lastRelayToken += 1
    relayed[lastRelayToken] = (worker, request)
    return lastRelayToken
  }

  /// Tells every waiting client that the manager has stopped.
  mutating func dismissAll(because reason: String, into effects: inout [Manager.Effect]) {
    for token in requests.removeAll() + purges.removeAll() + barriers.map(\.token) {
      effects.append(.answer(token, .stopped(reason: reason)))
    }
    barriers = []
  }
}
