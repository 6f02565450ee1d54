public import Raft
public import WireFormat

/// Records that the cluster continues with one manager after the permanent loss of a majority. An operator
/// writes it into that manager's log while the manager is stopped; the entry shows who did so, when and why.
public struct Recovery: Hashable, Sendable {
  /// The manager whose log the cluster continues with.
  public var survivor: NodeID
  /// The excluded members, sorted. Their messages are ignored, whatever their logs hold.
  public var excluded: [NodeID]
  /// In the operator's words.
  public var reason: String

  public init(survivor: NodeID, excluded: [NodeID], reason: String) {
    self.survivor = survivor
    self.excluded = excluded
    self.reason = reason
  }
}

extension State {
  /// Also ends a pending membership change, because the managers that had to commit it are lost.
  mutating func recover(_ recovery: Recovery) -> Outcome {
    let joining = managers.change?.change.adding?.node
    managers.change = nil
    for id in recovery.excluded + [joining].compactMap(\.self) where id != recovery.survivor {
      managers.excluded.insertSorted(id)
    }
    if featureLevel >= .compensatesLostEntries { compensateLostEntries() }
    workloads.abandonRunsAfterRecovery()
    if featureLevel >= .countsRecoveries { recoveries &+= 1 }
    return .accepted
  }

  /// Entries that only the lost managers had may have taken effect. A lost purge will not be repeated, so all
  /// caches are flushed. Database servers may have seen later epochs and would refuse this log's steps, so
  /// the epochs jump ahead. A server that was promoted meanwhile has commits that this log's primary lacks.
  private mutating func compensateLostEntries() {
    flushCaches()
    let recordsCommitPositions = featureLevel >= .recordsCommitPositions
    for (name, database) in databases where database.systemIdentifier != nil {
      databases.update(name) {
        $0.epoch += 1_000
        $0.lineage.completeness = .inDoubt
        if recordsCommitPositions { $0.lineage.since = $0.epoch }
        // The server identifies a promotion by its epoch, which has just changed.
        switch $0.mode {
        case .promoting(let primary, _), .abandoning(let primary, _): $0.mode = .solo(primary: primary)
        default: break
        }
      }
    }
    guard featureLevel >= .adoptsNewData else { return }
    // Until new or restored data serves, its epoch identifies it. That jumps with the step that opens the data.
    databases.updateAll { if $0.systemIdentifier == nil { $0.lineage.completeness = .inDoubt } }
  }
}

extension Recovery {
  /// Such as `recovery: manager 1 goes on alone, without 2 and 3: both zones burnt`.
  var summary: String {
    let lost = excluded.map { String($0.rawValue) }.joined(separator: " and ")
    return "recovery: manager \(survivor.rawValue) goes on alone, without \(lost): \(reason)"
  }
}

extension Recovery: WireRecord {
  public static let blank = Self(survivor: NodeID(0), excluded: [], reason: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &survivor)
    coder.field(2, &excluded)
    coder.field(3, &reason)
  }
}
