public import WireFormat

/// The record that a copy of a database is checked against before it serves: disks return from snapshots.
public struct Lineage: Hashable, Sendable {
  /// Acknowledged commits reach at least this far. It only rises, until an operator or an upgrade replaces the history.
  /// Nil below `FeatureLevel.recordsCommitPositions`, and until the new history's first report.
  public var acknowledged: WALPosition?
  /// The epoch at which the history was last begun or chosen. Positions and copies from earlier epochs may be another's.
  public var since: UInt64 = 0
  public var completeness = Completeness.complete
  /// Never a member: it is compared before it joins.
  public var uncompared: Uncompared?

  /// Whether the primary's history has every commit that was acknowledged.
  public enum Completeness: Hashable, Sendable {
    case complete
    /// After a recovery: the log may have missed that a primary went on alone, or was replaced.
    case inDoubt
    /// These nodes' data may hold commits that exist nowhere else. Never empty.
    case lacksCommits(heldBy: [String])

    init(lackingCommitsOf nodes: [String]) { self = nodes.isEmpty ? .complete : .lacksCommits(heldBy: nodes) }
  }

  /// A copy that was out of reach when the primary resumed or was promoted after an interruption.
  public struct Uncompared: Hashable, Sendable {
    public var node: String
    /// The end of the primary's WAL at that time.
    public var position: WALPosition
    /// A former primary may have further WAL that was never acknowledged. A secondary has only what it was sent.
    public var wasPrimary: Bool

    public init(node: String, position: WALPosition, wasPrimary: Bool) {
      self.node = node
      self.position = position
      self.wasPrimary = wasPrimary
    }
  }

  /// The nodes whose copies were given up, and have not been in sync since.
  public var formerCopies: [String] {
    if case .lacksCommits(let nodes) = completeness { nodes } else { [] }
  }

  mutating func acknowledge(_ position: WALPosition?) {
    if let position { acknowledged = max(acknowledged ?? position, position) }
  }

  mutating func begin(at epoch: UInt64) {
    acknowledged = nil
    since = epoch
    uncompared = nil
  }

  /// A doubt covers all copies already.
  mutating func giveUp(_ nodes: [String], for primary: String) {
    guard completeness != .inDoubt else { return }
    completeness = .init(
      lackingCommitsOf: formerCopies.filter { $0 != primary && !nodes.contains($0) } + nodes)
  }
}

/// How far a node has heard that a database's acknowledged commits reach. Every manager repeats it in its report until
/// the log has it, so that it outlasts the primary's node.
public struct AcknowledgedPosition: Hashable, Sendable {
  public var database: String
  /// The database's epoch, as the primary's node knew it.
  public var epoch: UInt64
  public var position: WALPosition

  public init(database: String, epoch: UInt64, position: WALPosition) {
    self.database = database
    self.epoch = epoch
    self.position = position
  }

  /// Whether it belongs to the database's present history, and goes beyond the log's record.
  public func isNews(for database: Database) -> Bool {
    self.database == database.specification.name && database.systemIdentifier != nil
      && epoch >= database.lineage.since && database.lineage.acknowledged.map { position > $0 } ?? true
  }
}

extension AcknowledgedPosition: WireRecord {
  public static let blank = Self(database: "", epoch: 0, position: WALPosition(timeline: 0, lsn: LSN(0)))

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &database)
    coder.field(2, &epoch)
    coder.field(3, &position)
    coder.skipUnknownFields()
  }
}

extension Lineage.Uncompared: WireRecord {
  public static let blank = Self(node: "", position: .blank, wasPrimary: false)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &node, required: "an uncompared copy's node")
    coder.field(2, &position)
    coder.field(3, &wasPrimary)
  }
}
