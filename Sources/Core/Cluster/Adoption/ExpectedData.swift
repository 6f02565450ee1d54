public import WireFormat

/// The data that a new database adopts if its directory holds it.
public enum ExpectedDatabase: Hashable, Sendable {
  case exported(SoleCopies.DatabaseCopy)
  /// An operator vouches for it.
  case present

  /// Why the observed data is not adopted; nil if it is.
  public func doubt(about seen: DatabaseObservation) -> String? {
    guard let contents = seen.contents else { return "it is missing" }
    guard contents.role == .primary else { return "it is a secondary's copy" }
    guard case .exported(let copy) = self else { return nil }
    guard contents.systemIdentifier == copy.systemIdentifier else { return "it is not the exported database" }
    // A restore, such as an earlier rehearsal's, begins a timeline. A secondary that joins begins an epoch.
    guard seen.epoch <= copy.epoch, copy.timeline == 0 || contents.timeline == copy.timeline else {
      return "it was restored or has changed its role since the export, so a newer copy may exist"
    }
    guard !seen.isDamaged else { return "it is damaged" }
    guard let end = seen.position else { return "the end of its WAL cannot be read" }
    return end.lsn.rawValue < copy.position ? "it lacks commits from before the export" : nil
  }
}

/// The mark by which a volume that awaits a restore recognizes the exported cluster's data.
public struct ExpectedVolume: Hashable, Sendable {
  /// The node that looks for it.
  public var node: String
  /// The exported cluster's `VolumeProof.key`.
  var key: UInt64
  var oldest: UInt64
  /// The node has the exported cluster's identity, and trusts a directory that can have no mark as it did before.
  var isSameNode: Bool
  var backupMilliseconds: Int64 = 0

  public func accepts(_ seen: VolumeSighting) -> Bool {
    // Writes do not raise the epoch, so only this shows a disk from an earlier snapshot.
    if let copied = seen.backupMilliseconds, copied < backupMilliseconds { return false }
    return switch seen.mark {
    case .epoch(let found): found >= oldest
    case .unmarkable: isSameNode && seen.hasFiles
    case .absent, .unmarked: false
    }
  }
}

extension VolumeState {
  /// Reads the expected mark.
  public func search(on node: String) -> VolumeProof? {
    guard let expected, expected.node == node else { return nil }
    return .search(for: specification.source, key: expected.key)
  }

  /// The `VolumeStepReport` with the result of that search.
  public var searchID: String { "\(name)/search-\(expected?.key ?? 0)" }
}

extension ExpectedDatabase: WireRecord {
  public static let blank = present

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a database's expected data") {
      $0.add(1, Self.exported) { if case .exported(let copy) = $0 { copy } else { nil } }
      $0.add(2, .present)
    }
  }
}

extension ExpectedVolume: WireRecord {
  public static let blank = Self(node: "", key: 0, oldest: 0, isSameNode: false)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &node)
    coder.field(2, &key)
    coder.field(3, &oldest)
    coder.field(4, &isSameNode)
    coder.field(5, &backupMilliseconds)
  }
}
