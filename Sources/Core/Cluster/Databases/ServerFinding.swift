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
  }

  public var kind: Kind
  /// The condition and its remedy, in one line.
  public var message: String

  public init(_ kind: Kind, _ message: String) {
    self.kind = kind
    self.message = message
  }
}

extension ServerFinding: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, kind.rawValue)
    writer.field(2, message)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(.setting, "")
    while let field = try reader.next() {
      switch field {
      // A newer manager may know more kinds.
      case 1: kind = Kind(rawValue: try reader.string()) ?? .setting
      case 2: message = try reader.string()
      default: try reader.skip()
      }
    }
  }
}
