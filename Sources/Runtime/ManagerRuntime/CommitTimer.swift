internal import Raft
internal import Synchronization

/// Measures the time from appending an entry to applying it, for one entry at a time.
struct CommitTimer {
  /// Guards the callbacks, which are added while the manager's loop already runs.
  final class Observer: Sendable {
    let callbacks = Mutex<[@Sendable (_ seconds: Double) -> Void]>([])
  }

  private let observer: Observer
  private var timed: (index: Index, since: Instant)?

  init(observer: Observer) { self.observer = observer }

  mutating func note(_ writes: [Write], appliedIndex: Index) {
    if let timed, timed.index <= appliedIndex {
      self.timed = nil
      let seconds = Double((Clock.now - timed.since).nanoseconds) / 1e9
      for callback in observer.callbacks.withLock({ $0 }) { callback(seconds) }
    }
    for write in writes {
      if write.removeFrom != nil { timed = nil }
      guard timed == nil, let index = write.entries.last?.index, index > appliedIndex else { continue }
      timed = (index, Clock.now)
    }
  }
}
