public import WireFormat

/// A condition of a database server that weakens a guarantee. Each is a problem in the status and an alert.
public struct ServerFinding: Hashable, Sendable {
  /// The raw values are part of the API.
  public enum Kind: String, Sendable, CaseIterable {
    /// A server-wide change of a setting that the manager owns.
    case override
    /// A setting that the manager leaves to the operator, such as one of a role.
    case setting
    case tablespace, unlogged, damaged, version
    /// The site's database was dropped or takes no connections.
    case closed
    /// A standby's replay is paused.
    case replay
    /// A server compares text with another library version than the one that its indexes were built with.
    case collation
    /// Transaction or multixact IDs are running out.
    case wraparound
    /// A standby's replay is far behind the WAL that it has received.
    case lag
    /// A replication slot that is not the manager's.
    case slot
    /// A prepared transaction that nobody has ended.
    case prepared
    /// `ALTER SYSTEM` has set a parameter on only one of the two servers.
    case drift
    /// The machine lacks something that the database needs, or has another version of it than the primary's.
    case machine
  }

  public var kind: Kind
  /// The condition and its remedy, in one line.
  public var message: FailureText

  public init(_ kind: Kind, _ message: FailureText) {
    self.kind = kind
    self.message = message
  }
}

extension ServerFinding: WireRecord {
  public static let blank = Self(.setting, "")

  public mutating func describe(to coder: inout WireCoder) {
    // A newer manager may know more kinds.
    kind = Kind(rawValue: coder.value(1, kind.rawValue)) ?? .setting
    coder.field(2, &message)
    coder.skipUnknownFields()
  }
}
