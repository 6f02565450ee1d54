/// `GET /v1/purges`: the last purges, with their URLs and keys. Property names are the JSON keys. While following, each
/// record is an event of its own.
public struct PurgeLog: Hashable, Codable, Sendable, ViewDocument {
  /// The manager that answered.
  public var answeredBy: String
  /// The list covers the entries up to this index.
  public var appliedIndex: UInt64
  /// Whether the answer is current, as in `ClusterStatus`.
  public var isCurrent: Bool
  public var unconfirmedMilliseconds: Int
  /// The records, in the log's order.
  public var records: [Record]

  package init(
    answeredBy: String, appliedIndex: UInt64, isCurrent: Bool, unconfirmedMilliseconds: Int, records: [Record]
  ) {
    self.answeredBy = answeredBy
    self.appliedIndex = appliedIndex
    self.isCurrent = isCurrent
    self.unconfirmedMilliseconds = unconfirmedMilliseconds
    self.records = records
  }

  /// One entry of the log. It holds one request, or several that one sender got at the same time.
  public struct Record: Hashable, Codable, Sendable {
    public var index: UInt64
    /// Milliseconds since 1970 by the clock of the manager that took the purges.
    public var wallClockMilliseconds: Int64
    /// The sender: `operator/NAME`, `purger/STACK`, or `door/NODE` for a zone endpoint.
    public var origin: String
    /// The purges; missing if the log no longer has the entry.
    public var purges: [Item]?
    /// A summary, such as `purge 2 addresses`; present only in place of `purges`.
    public var summary: String?
    /// True if purges just before this record may have left the history unseen; otherwise missing.
    public var followsGap: Bool?

    package init(
      index: UInt64, wallClockMilliseconds: Int64, origin: String, purges: [Item]? = nil,
      summary: String? = nil
    ) {
      self.index = index
      self.wallClockMilliseconds = wallClockMilliseconds
      self.origin = origin
      self.purges = purges
      self.summary = summary
    }
  }

  public struct Item: Hashable, Codable, Sendable {
    /// `url`, `key`, `softKey`, `ban`, `flush`, or `request` for a URL that the VCL gets with headers.
    public var kind: String
    /// The host and path, the key, the expression, or the stack. A flush of all caches has `all`.
    public var value: String
    /// The names of a request's headers. Their values may be secret, and are never shown.
    public var headers: [String]?

    package init(kind: String, value: String, headers: [String]? = nil) {
      self.kind = kind
      self.value = value
      self.headers = headers
    }
  }

  /// The name of the event on the stream.
  package static let eventName = "record"
}
