package import Raft
import Simulation

/// The expected contents of a `LogStore`.
package struct StoreModel: Equatable {
  package private(set) var restored: Restored
  /// The index of the last entry that was compacted away.
  package private(set) var base: Index = 0

  package init(founding: Membership) { restored = .fresh(founding, admission: nil) }

  package var last: Index { base + Index(restored.entries.count) }

  /// The store also treats a snapshot as committed, and drops a log that ends before it.
  package mutating func apply(_ write: Write) {
    var write = write
    let snapshot = (write.snapshot ?? restored.snapshot).position.index
    let end = min(last, write.removeFrom.map { $0 - 1 } ?? last)
    base = max(base, write.compactThrough ?? 0, snapshot > end ? snapshot : 0)
    write.compactThrough = base
    write.commit = max(write.commit, snapshot)
    restored.apply(write)
  }
}
