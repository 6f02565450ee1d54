public import Raft

/// A step on one of this node's caches.
public struct CacheAction: Hashable, Sendable {
  public enum Step: Hashable, Sendable {
    /// Applies purges in any order; afterwards the cache's position is `through`.
    case purge([Purge], through: Index)
    /// Invalidates everything; afterwards the cache's position is `through`.
    case flush(through: Index)
  }

  public var cache: String
  public var step: Step

  public init(cache: String, _ step: Step) {
    self.cache = cache
    self.step = step
  }
}
