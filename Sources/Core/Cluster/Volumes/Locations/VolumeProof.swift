public import WireFormat

/// The finding of a node that looks at a volume's directory.
public enum VolumeMark: Hashable, Sendable {
  /// There is no such volume or directory.
  case absent
  case unmarked
  case epoch(UInt64)
  /// The volume cannot have a mark, as a single file or a directory on a network file system.
  case unmarkable
}

/// The mark by which one node recognizes a volume's data.
///
/// Every placement, move and restore gives the data a higher epoch. So a directory that was deleted and created again has
/// no mark, an old copy has a lower one, and data that a lost log entry has moved has a higher one.
public struct VolumeProof: Hashable, Sendable {
  /// Docker's name for the volume, or the host path.
  public var source: String
  /// Names the mark. Clusters, nodes and volumes that share a directory each have their own.
  public var key: UInt64
  /// Whether the node should have the data. Any other node only looks for a copy that is newer than the log.
  public var isHome: Bool
  /// The lowest acceptable mark; 0 adopts whatever is there.
  public var oldest: UInt64
  /// The highest acceptable mark.
  public var epoch: UInt64

  public init(source: String, key: UInt64, isHome: Bool, oldest: UInt64, epoch: UInt64) {
    self.source = source
    self.key = key
    self.isHome = isHome
    self.oldest = oldest
    self.epoch = epoch
  }

  /// Asks whether a node has files in a volume. Every mark fits, so the node neither writes one nor reports a mismatch.
  public static func search(for source: String, key: UInt64 = 0) -> VolumeProof {
    VolumeProof(source: source, key: key, isHome: false, oldest: 0, epoch: .max)
  }

  public var isSearch: Bool { !isHome && epoch == .max }

  static func key(of source: String, on node: String, in cluster: String) -> UInt64 {
    fnv1a("\(cluster) \(node) \(source)".utf8)
  }

  public enum Verdict: Hashable, Sendable {
    case fits
    /// The data fits, and the node writes `epoch` as its mark.
    case needsMark
    /// No container may mount the directory, and it is neither backed up nor moved.
    case mismatch(reason: String)
  }

  /// A mark is never lowered, so a node that acts on an old state cannot undo a newer one's.
  public func verdict(on mark: VolumeMark) -> Verdict {
    switch mark {
    case .unmarkable: .fits
    case .epoch(let found) where !isHome && found > epoch:
      mismatch(
        "has a copy on this node that is newer than the one in use, as after a recovery of the managers")
    case _ where !isHome: .fits
    case .absent: oldest == 0 ? .fits : mismatch("is missing: it was deleted, or its disk is not mounted")
    case .unmarked:
      oldest == 0
        ? .needsMark
        : mismatch("lacks its data: it was created anew, replaced or set aside, or its disk is not mounted")
    case .epoch(let found) where found < oldest: mismatch("holds an older copy of its data")
    case .epoch(let found) where found > epoch && oldest > 0:
      mismatch(
        "was moved, shared or restored by an entry that the managers have lost, so a newer copy may exist")
    case .epoch(let found): found < epoch ? .needsMark : .fits
    }
  }

  private func mismatch(_ finding: String) -> Verdict {
    .mismatch(reason: "volume \(source) \(finding); see `tercet volume accept --help`")
  }
}

/// The mark that a directory has after its node has acted on the proof.
public struct VolumeSighting: Hashable, Sendable {
  public var proof: VolumeProof
  public var mark: VolumeMark
  /// Only for a search: whether the directory has content, and when a backup last copied it, if it records that.
  public var hasFiles = false
  public var backupMilliseconds: Int64?
  /// Whether a search has found that the volume exists, but its files cannot be listed.
  public var isUnreadable = false

  public init(proof: VolumeProof, mark: VolumeMark) {
    self.proof = proof
    self.mark = mark
  }

  public var searchAnswer: VolumeSearch.Answer { isUnreadable ? .unreadable : hasFiles ? .files : .empty }

  /// The confirmation, or nil if the log has nothing to learn from the sighting.
  public var confirmation: VolumeConfirmation? {
    guard proof.isHome, proof.oldest < proof.epoch, case .epoch(let found) = mark,
      proof.verdict(on: mark) == .fits
    else { return nil }
    return VolumeConfirmation(source: proof.source, epoch: proof.epoch, mark: found)
  }
}

/// A node's report that a volume's directory is marked.
public struct VolumeConfirmation: Hashable, Sendable {
  public var source: String
  /// The home's epoch.
  public var epoch: UInt64
  /// The mark, which is above `epoch` if adopted data had a higher mark.
  public var mark: UInt64
}

extension VolumeConfirmation: WireRecord {
  public static let blank = Self(source: "", epoch: 0, mark: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &source)
    coder.field(2, &epoch)
    coder.field(3, &mark)
  }
}
