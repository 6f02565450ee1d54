public import Raft
public import WireFormat

/// That the cluster goes on with one manager alone, because a majority of them was lost for good: an operator's act on
/// that manager's log while it was stopped. It stands there as the record of who did it, when and why.
public struct Recovery: Hashable, Sendable {
  /// Whose log the cluster goes on with.
  public var survivor: NodeID
  /// The members that it goes on without, sorted. They are heard no more, whatever they hold.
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
  /// A change of the managers that was under way has lost those who were to decide on it: it is over.
  mutating func recover(_ recovery: Recovery) -> Outcome {
    let joining = managers.change?.change.adding?.node
    managers.change = nil
    for id in recovery.excluded + [joining].compactMap(\.self) where id != recovery.survivor {
      managers.exclude(id)
    }
    if featureLevel >= .outlivesLostEntries { outliveLostEntries() }
    abandonRunsAfterRecovery()
    if featureLevel >= .countsRecoveries { recoveries &+= 1 }
    return .accepted
  }

  /// What only the lost ones knew of may have been done: a purge that this cluster will not repeat, so that all caches
  /// forget everything; a database's steps of later epochs, so that its servers would take none of this log any more. One
  /// that was promoted meanwhile has commits that the primary of this log lacks.
  private mutating func outliveLostEntries() {
    for name in caches.keys { caches.update(name) { ($0.position, $0.isNew) = (appliedIndex, true) } }
    for (name, database) in databases where database.systemIdentifier != nil {
      databases.update(name) {
        $0.epoch += 1_000
        ($0.lacksCommits, $0.formerCopies) = (true, [])
        // Its server knows the promotion by the epoch that it had.
        if case .promoting(let primary, _) = $0.mode { $0.mode = .solo(primary: primary) }
      }
    }
  }
}

extension Recovery {
  /// Such as `recovery: manager 1 goes on alone, without 2 and 3: both zones burnt`.
  var summary: String {
    let lost = excluded.map { String($0.rawValue) }.joined(separator: " and ")
    return "recovery: manager \(survivor.rawValue) goes on alone, without \(lost): \(reason)"
  }
}

extension Recovery: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, survivor.rawValue)
    writer.packed(2, excluded.lazy.map(\.rawValue))
    writer.field(3, reason)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(survivor: NodeID(0), excluded: [], reason: "")
    while let field = try reader.next() {
      switch field {
      case 1: survivor = NodeID(try reader.uint())
      case 2: excluded = try reader.packed().map(NodeID.init)
      case 3: reason = try reader.string()
      default: throw reader.unknown(field)
      }
    }
  }
}
