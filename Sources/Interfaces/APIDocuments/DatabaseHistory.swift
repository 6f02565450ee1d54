/// `GET /v1/databases/NAME/history`: the latest changes of a database's mode. Property names are the JSON keys.
public struct DatabaseHistory: Hashable, Codable, Sendable, ViewDocument {
  /// Entries up to here are what this document shows.
  public var appliedIndex: UInt64
  /// The manager that answered.
  public var answeredBy: String
  /// As in `ClusterStatus`.
  public var isCurrent: Bool
  public var unconfirmedMilliseconds: Int
  /// Oldest first.
  public var transitions: [Transition]

  package init(
    appliedIndex: UInt64, answeredBy: String, isCurrent: Bool, unconfirmedMilliseconds: Int,
    transitions: [Transition]
  ) {
    self.appliedIndex = appliedIndex
    self.answeredBy = answeredBy
    self.isCurrent = isCurrent
    self.unconfirmedMilliseconds = unconfirmedMilliseconds
    self.transitions = transitions
  }

  public struct Transition: Hashable, Codable, Sendable {
    public var index: UInt64
    /// Milliseconds since 1970 by the clock of the manager that proposed the change.
    public var wallClockMilliseconds: Int64
    public var epoch: UInt64
    public var mode: DatabaseStatus.Mode
    /// The mode in words, with the nodes' names.
    public var summary: String
    /// The cause in words; missing for a routine step.
    public var reason: String?

    package init(
      index: UInt64, wallClockMilliseconds: Int64, epoch: UInt64, mode: DatabaseStatus.Mode, summary: String,
      reason: String? = nil
    ) {
      self.index = index
      self.wallClockMilliseconds = wallClockMilliseconds
      self.epoch = epoch
      self.mode = mode
      self.summary = summary
      self.reason = reason
    }
  }
}
