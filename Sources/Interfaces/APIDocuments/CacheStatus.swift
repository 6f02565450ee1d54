public import Cluster

/// A cache and its purge position. Property names are the JSON keys.
public struct CacheStatus: Hashable, Codable, Sendable {
  public var name: String
  public var node: String
  /// The cache's zone; missing when the node is not known any more.
  public var zone: String?
  /// Whether the cache's node reports and reaches it.
  public var reachable: Bool
  /// Purges up to this index are applied there.
  public var position: UInt64
  /// The number of pending purges; missing if the cache missed so many that it needs a flush.
  public var lag: Int?
  /// When the oldest purge it lacks was accepted, milliseconds since 1970: how stale it may be.
  public var staleSinceMilliseconds: Int64?
  /// For how long the cache may have been stale: since the oldest purge that it lacks was accepted, or since
  /// its node last heard of the cluster, if that is longer ago. 0 when it is fresh; missing when that is not
  /// known.
  public var staleMilliseconds: Int?
  /// Bans on its list; missing while its node does not report.
  public var bans: Int?
  /// Objects, hits and misses since Varnish started; missing if they are not reported.
  public var counts: CacheCounts?
  /// The stack whose task the cache is; missing for a node's own cache.
  public var stack: String?
  /// The sites of the purger that names the cache; missing if there is none.
  public var sites: [String]?
  /// True if the cache takes only HTTP `PURGE`, and so gets no ban for a host outside `sites`; otherwise
  /// missing.
  public var httpOnly: Bool?
  /// The entry that began an update after which the cache has yet to be flushed; missing if there is none.
  public var pendingUpdate: UInt64?
  /// Why the leader does not begin that flush, as the status shows it; missing unless the flush is held.
  public var heldFlush: String?
  /// The gap, missing unless `position` stays before a purge that the cache could not carry out.
  public var gap: Gap?
  /// The problem that keeps the cache from catching up, as the status shows it; missing if there is none.
  public var obstacle: Obstacle?
  /// The messages of the cache's `purge_ineffective` problems; missing if it has none.
  public var findings: [String]?

  public struct Gap: Hashable, Codable, Sendable {
    /// The cache has carried out the purges after this index, up to `sentThrough`.
    public var missedThrough: UInt64
    public var sentThrough: UInt64

    package init(missedThrough: UInt64, sentThrough: UInt64) {
      self.missedThrough = missedThrough
      self.sentThrough = sentThrough
    }
  }

  public struct Obstacle: Hashable, Codable, Sendable {
    /// `cache_stale`, or `purge_failed` while its node tries again.
    public var code: ProblemCode
    public var message: String

    package init(code: ProblemCode, message: String) {
      self.code = code
      self.message = message
    }
  }

  package init(
    name: String, node: String, zone: String? = nil, reachable: Bool, position: UInt64, lag: Int? = nil,
    staleSinceMilliseconds: Int64? = nil, staleMilliseconds: Int? = nil, bans: Int? = nil,
    counts: CacheCounts? = nil
  ) {
    self.name = name
    self.node = node
    self.zone = zone
    self.reachable = reachable
    self.position = position
    self.lag = lag
    self.staleSinceMilliseconds = staleSinceMilliseconds
    self.staleMilliseconds = staleMilliseconds
    self.bans = bans
    self.counts = counts
  }
}
