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
}
