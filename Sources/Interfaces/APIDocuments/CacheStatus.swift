public import Cluster

/// A cache and its purge position. Property names are the JSON keys.
public struct CacheStatus: Hashable, Codable, Sendable {
  public var name: String
  public var node: String
  /// Missing when the node is not known any more.
  public var zone: String?
  /// Whether its node reports and reaches it.
  public var reachable: Bool
  /// Purges up to this index are applied there.
  public var position: UInt64
  /// The number of pending purges; missing if the cache missed so many that it needs a flush.
  public var lag: Int?
  /// When the oldest purge it lacks was accepted, milliseconds since 1970: how stale it may be.
  public var staleSinceMilliseconds: Int64?
  /// For how long it may have been stale: since the oldest purge that it lacks was accepted, or since its node last
  /// heard of the cluster, if that is longer ago. 0 when it is fresh; missing when that is not known.
  public var staleMilliseconds: Int?
  /// Bans on its list; missing while its node does not report.
  public var bans: Int?
  /// Objects, hits and misses since Varnish started; missing if they are not reported.
  public var counts: CacheCounts?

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
