import Cluster
import Raft

/// Batches a leader's appends that no commit needs while purges arrive in a stream.
///
/// - A commit notice is sent with the next entry, which follows shortly.
/// - A manager that the last commit did not need gets the next entries together, and syncs once for them. The
///   last of them is sent to all at the same time, so the faster manager is preferred from then on.
/// - Nothing is held for a manager that forwards requests: it answers its clients when it learns of the
///   commit.
///
/// Safety does not depend on this: a merged append is equivalent to its parts, and any network may delay
/// messages. The cost is at most `longestWait`, for the followers' caches, and for one commit when a manager
/// of the quorum fails.
struct HeldAppends: Sendable {
  /// Commits that are closer together are a stream.
  private static let streamGap = Duration.milliseconds(4)
  /// A stream goes on after a shorter break, such as a checkpoint of the log.
  private static let pause = Duration.milliseconds(50)
  /// A message that has waited this long is sent with the next entry.
  private static let patience = Duration.milliseconds(8)
  /// When no entry comes.
  private static let longestWait = patience + streamGap
  /// Entries of so many bytes are worth a sync of their own.
  private static let enoughBytes = 16 << 10
  /// A manager is assumed to wait for commits for this long after it forwarded a request.
  private static let interest = Duration.seconds(1)

  private struct Held {
    var message: Message
    let since: Instant
    /// The last commit did not need its recipient.
    let isSpare: Bool
  }

  /// At most one for each manager, the oldest first.
  private var held: [Held] = []
  private var interestedUntil = SortedMap<NodeID, Instant>()
  /// When the last purges were committed, and the first of those that had no pause between them.
  private var purges = (first: Instant.origin, last: Instant.origin)

  var isEmpty: Bool { held.isEmpty }
  var nextDeadline: Instant { held.isEmpty ? .never : held[0].since + Self.longestWait }

  mutating func noteRequest(from peer: NodeID, at now: Instant) {
    interestedUntil[peer] = now + Self.interest
  }

  /// Takes note that purges were committed; returns whether they are part of a stream.
  ///
  /// - Parameter length: for how long they must have come without a pause.
  mutating func notePurges(at now: Instant, streamAfter length: Duration) -> Bool {
    let gap = now - purges.last
    purges = (gap < Self.pause ? purges.first : now, now)
    return gap < Self.streamGap && now - purges.first >= length
  }

  /// Takes every outgoing message, and either holds it or passes it to `send`.
  ///
  /// - Parameter spare: if the message follows from a commit in a stream, the managers that lacked the entry;
  ///   otherwise nil.
  mutating func pass(_ message: Message, spare: [NodeID]?, at now: Instant, send: (Message) -> Void) {
    guard let append = message.append else {
      // An append that a later standing has overtaken would be dropped.
      if message.standing != nil, let place = held.firstIndex(where: { $0.message.to == message.to }) {
        send(held.remove(at: place).message)
      }
      return send(message)
    }
    let mayWait = now >= interestedUntil[message.to] ?? .origin
    guard let place = held.firstIndex(where: { $0.message.to == message.to }) else {
      guard mayWait, let spare, append.entries.isEmpty else { return send(message) }
      return held.append(Held(message: message, since: now, isSpare: spare.contains(message.to)))
    }
    guard let both = held[place].message.joined(with: message) else {
      send(held.remove(at: place).message)
      return send(message)
    }
    held[place].message = both
    let hasWaited = !append.entries.isEmpty && now - held[place].since >= Self.patience
    if !mayWait || !held[place].isSpare || hasWaited || both.commandBytes >= Self.enoughBytes {
      send(held.remove(at: place).message)
    }
  }

  /// The next message that has waited for `longestWait`.
  mutating func takeDue(at now: Instant) -> Message? {
    now >= nextDeadline ? held.removeFirst().message : nil
  }
}

extension Message {
  fileprivate var append: Append? { if case .append(let append) = body { append } else { nil } }

  fileprivate var commandBytes: Int {
    (append?.entries ?? []).reduce(0) { sum, entry in
      if case .command(let command) = entry.payload { sum + command.count } else { sum }
    }
  }

  /// Merges two appends. Nil if the later one does not continue this one, or starts a round, which needs a
  /// prompt reply.
  fileprivate func joined(with later: Message) -> Message? {
    guard let first = append, let second = later.append, term == later.term, first.round == second.round,
      second.previous == first.entries.last?.position ?? first.previous
    else { return nil }
    let both = Append(
      previous: first.previous, entries: first.entries + second.entries, commit: second.commit,
      round: second.round)
    var joined = later
    joined.body = .append(both)
    return joined
  }
}
