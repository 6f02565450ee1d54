import Raft

/// The facts about the log itself that the resources' rules read.
struct LogContext {
  let cluster: String
  let level: FeatureLevel
  /// That of the entry that is being applied, or else of the last one.
  let index: Index
  let recoveries: UInt64

  /// The lowest epoch that this entry may issue to a volume. It is above those of forgotten records, and of entries that a
  /// recovery has lost.
  var epochFloor: UInt64 { recoveries << 40 | index }

  /// The ID of a task that this entry places.
  func taskID(_ ordinal: Int) -> TaskID { TaskID(placedAt: index, recoveries: recoveries, ordinal: ordinal) }

  /// Eight hexadecimal digits that tell the entry from those of other clusters.
  func runSuffix(time: Int64) -> String {
    // A cluster that was reverted to a snapshot uses its indexes again.
    let salt = level >= .recordsBackupOrigins ? " \(time)" : ""
    let number = Self.hash("\(cluster) \(recoveries) \(index)\(salt)") >> 32 | 1 << 32
    return String(String(number, radix: 16).dropFirst())
  }

  static func hash(_ text: String) -> UInt64 { fnv1a(text.utf8) &* 0x9e37_79b9_7f4a_7c15 }
}
