package import Cluster

/// Measures on a standby's own clock how long received WAL waits for its replay.
package struct ReplayWatch {
  private static let sampleInterval = Duration.milliseconds(250)
  private static let mostSamples = 64
  /// WAL that ends on a page boundary may end inside a record, which is replayed only once its rest has arrived.
  private static let incompleteBytes: UInt64 = 64 << 10

  /// Positions that are not replayed yet, and when each was first seen; oldest first.
  private var samples: [(position: LSN, at: ContinuousClock.Instant)] = []
  private var lastReplayed: LSN?
  /// Whether WAL waits, and none was replayed between the last two observations.
  package private(set) var standsStill = false

  package init() {}

  /// Nil below a second. WAL that waited when the stream ended goes on waiting, but a stream's last record may be
  /// incomplete, so nothing is sampled without a stream.
  package mutating func delay(of follower: DatabaseObservation.Follower?, at now: ContinuousClock.Instant)
    -> Duration?
  {
    guard let follower else {
      self = ReplayWatch()
      return nil
    }
    let received = follower.received
    let end =
      received.endsRecord ? received : LSN(received.rawValue - min(received.rawValue, Self.incompleteBytes))
    samples.removeAll { $0.position <= follower.replayed }
    standsStill = !samples.isEmpty && follower.replayed == lastReplayed
    lastReplayed = follower.replayed
    if follower.isStreaming, end > samples.last?.position ?? follower.replayed,
      samples.last.map({ now - $0.at >= Self.sampleInterval }) ?? true
    {
      samples.append((end, now))
    }
    if samples.count > Self.mostSamples {
      samples = stride(from: 0, to: samples.count, by: 2).map { samples[$0] }
    }
    return samples.first.flatMap { now - $0.at >= .seconds(1) ? now - $0.at : nil }
  }
}

extension Connection {
  private static let replayAwaitsReaders = """
    EXISTS (
      SELECT FROM pg_stat_activity WHERE backend_type = 'startup'
        AND (wait_event LIKE 'RecoveryConflict%' OR wait_event_type IN ('Lock', 'BufferPin', 'Buffer')))
    """

  func isReplayBlocked() throws -> Bool { try query("SELECT \(Self.replayAwaitsReaders)") == [["t"]] }

  /// Terminates a standby's queries if they block its replay, and returns their number. It would wait
  /// `max_standby_streaming_delay` for them, and does not see a reload meanwhile.
  func endBlockingReaders() throws -> Int {
    try query(
      """
      SELECT pg_terminate_backend(pid) FROM pg_stat_activity
      WHERE backend_type = 'client backend' AND state IS DISTINCT FROM 'idle' AND pg_is_in_recovery()
        AND NOT (usename = 'postgres' AND application_name = 'tercetd') AND \(Self.replayAwaitsReaders)
      """
    ).count
  }
}
