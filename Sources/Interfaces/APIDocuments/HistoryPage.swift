/// `GET /v1/history`: the last intents, or those after an index. Property names are the JSON keys. While
/// following, each record is an event of its own.
public struct HistoryPage: Hashable, Codable, Sendable {
  /// The page covers the entries up to this index.
  public var appliedIndex: UInt64
  /// The manager that answered.
  public var answeredBy: String
  /// As in `ClusterStatus`. Older managers omit it.
  public var isCurrent: Bool?
  /// The time since this state was last confirmed; near zero while a leader is heard.
  public var unconfirmedMilliseconds: Int
  /// In the log's order.
  public var records: [Record]

  package init(
    appliedIndex: UInt64, answeredBy: String, isCurrent: Bool? = nil, unconfirmedMilliseconds: Int,
    records: [Record]
  ) {
    self.appliedIndex = appliedIndex
    self.answeredBy = answeredBy
    self.isCurrent = isCurrent
    self.unconfirmedMilliseconds = unconfirmedMilliseconds
    self.records = records
  }

  public struct Record: Hashable, Codable, Sendable {
    public var index: UInt64
    /// Milliseconds since 1970 by the clock of the manager that took the intent.
    public var wallClockMilliseconds: Int64
    /// Such as `operator/ana`, `door/a` or `controller/c`.
    public var origin: String
    /// In words, without secrets, such as `scale example/web to 4`.
    public var summary: String
    public var outcome: IntentReply.Outcome
    /// Why it was refused.
    public var reason: String?

    package init(
      index: UInt64, wallClockMilliseconds: Int64, origin: String, summary: String,
      outcome: IntentReply.Outcome, reason: String? = nil
    ) {
      self.index = index
      self.wallClockMilliseconds = wallClockMilliseconds
      self.origin = origin
      self.summary = summary
      self.outcome = outcome
      self.reason = reason
    }
  }

  /// The name of the event on the stream.
  package static let eventName = "record"
}
