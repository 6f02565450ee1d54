public import Raft

public struct CacheObservation: Hashable, Sendable {
  public var cache: String
  public var isReachable: Bool
  /// A value that changes when the cache loses its content.
  public var instance: String
  public var bans: Int
  /// The cache's counts, or nil if the driver does not report them.
  public var counts: CacheCounts?
  /// The log index up to which the driver has applied all purges and their repeats. A repeat is needed
  /// because a fetch that overlaps a purge may store a stale object after it. Nil if the driver does not
  /// report it.
  public var settledThrough: Index?
  /// The reasons why purges leave their pages in this cache, each with its remedy.
  public var findings: [String] = []
  /// The driver has had to drop purges that it could send now, so only a flush makes up for them.
  public var hasLostPurges = false

  public init(
    cache: String, isReachable: Bool, instance: String = "", bans: Int = 0, counts: CacheCounts? = nil,
    settledThrough: Index? = nil
  ) {
    self.settledThrough = settledThrough
    self.cache = cache
    self.isReachable = isReachable
    self.instance = instance
    self.bans = bans
    self.counts = counts
  }
}

/// A cache's counters since it started.
public struct CacheCounts: Hashable, Codable, Sendable {
  /// Objects it holds now.
  public var objects: UInt64
  public var hits: UInt64
  public var misses: UInt64

  public init(objects: UInt64, hits: UInt64, misses: UInt64) {
    self.objects = objects
    self.hits = hits
    self.misses = misses
  }
}

/// A cache as its node sees it; `position` may run ahead of what is committed.
public struct CacheReport: Hashable, Sendable {
  public var cache: String
  public var isReachable: Bool
  /// The position is 0 until a new cache has been flushed.
  public var position: Index
  /// The index up to which no purge has to be repeated, at most `position`; nil if the node does not report
  /// it.
  public var settled: Index?
  public var bans: Int
  public var counts: CacheCounts?
  /// The gap, set while `position` stays before a purge that the cache could not carry out.
  public var gap: CacheGap?

  public init(
    cache: String, isReachable: Bool, position: Index, settled: Index? = nil, bans: Int,
    counts: CacheCounts? = nil
  ) {
    self.settled = settled
    self.cache = cache
    self.isReachable = isReachable
    self.position = position
    self.bans = bans
    self.counts = counts
  }
}

/// Purges that a cache could not carry out, while later ones go on.
public struct CacheGap: Hashable, Sendable {
  /// No later purge was missed.
  public var missedThrough: Index
  /// The cache has been sent all purges up to this index.
  public var sentThrough: Index
  /// True if the cache has missed a flush, a ban or a key, so its task is to be replaced. A refused URL is no
  /// reason for that.
  public var needsReplacement: Bool

  public init(missedThrough: Index, sentThrough: Index, needsReplacement: Bool) {
    self.missedThrough = missedThrough
    self.sentThrough = sentThrough
    self.needsReplacement = needsReplacement
  }
}
