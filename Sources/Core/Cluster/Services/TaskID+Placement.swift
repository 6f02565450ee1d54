public import Raft

/// A task's ID encodes where in the log it was assigned: 44 bits for the index, 6 for the number of earlier
/// recoveries, and 14 for its position in the entry.
extension TaskID {
  /// - Parameters:
  ///   - recoveries: `State.recoveries`. A container may still run whose entry was lost and had the same index.
  ///   - ordinal: from 0 on; an entry is about one service, which has at most `Service.maximumReplicas`.
  init(placedAt index: Index, recoveries: UInt64, ordinal: Int) {
    self.init(index << 20 | (recoveries % 64) << 14 | UInt64(ordinal))
  }

  /// The index of the entry that assigned it.
  public var placedAt: Index { rawValue >> 20 }

  fileprivate var recoveries: UInt64 { (rawValue >> 14) % 64 }
}

extension State {
  /// Whether a container's task may have been placed before the entry at `index`; false for index 0.
  public func mayPredate(_ task: TaskID, _ index: Index) -> Bool {
    if task.placedAt < index { return true }
    guard index > 0, task.recoveries != recoveries % 64 else { return false }
    // A recovery may have lost its entry and used the index again, unless the log of that time survives beyond it.
    return !tasks.keys.contains { $0.recoveries == task.recoveries && $0.placedAt >= index }
  }
}
