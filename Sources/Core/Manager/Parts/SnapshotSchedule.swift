import Timing

/// Decides by the bytes applied when the log is shortened with a snapshot.
struct SnapshotSchedule: Sendable {
  var bytesSinceSnapshot = 0
  var lastApplied: Instant
  /// A raise of the feature level ends with a snapshot, so that no later start replays entries by the former rules.
  var isOwedForRaise = false
  /// By so many bytes the next snapshot is made earlier.
  private var snapshotLead: Int
  /// The bytes of the last snapshot's state.
  private var snapshotSize = 0

  init(_ configuration: Manager.Configuration, at now: Instant) {
    snapshotLead = configuration.snapshotLead
    lastApplied = now
  }

  /// The threshold is at least the last snapshot's size, so that snapshots are at most half of all bytes
  /// written.
  func isDueByBytes(_ configuration: Manager.Configuration) -> Bool {
    bytesSinceSnapshot + snapshotLead >= max(configuration.snapshotBytes, snapshotSize)
  }

  /// A quiet moment is the time to shorten the log, unless a large state would have to be written for little.
  func isRestDue(_ configuration: Manager.Configuration, at now: Instant) -> Bool {
    bytesSinceSnapshot >= max(configuration.restBytes, snapshotSize / 4)
      && now - lastApplied >= configuration.restAfter
  }

  mutating func didSnapshot(bytes: Int, _ configuration: Manager.Configuration, at now: Instant) {
    snapshotLead = isRestDue(configuration, at: now) ? configuration.snapshotLead : 0
    didRestore(bytes: bytes)
  }

  mutating func didRestore(bytes: Int) {
    isOwedForRaise = false
    bytesSinceSnapshot = 0
    snapshotSize = bytes
  }
}
