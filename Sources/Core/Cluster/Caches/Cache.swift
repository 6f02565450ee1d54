public import Raft

/// One Varnish and its progress: it has applied every purge at or before `position`.
public struct Cache: Hashable, Sendable {
  /// The configured name, or the container's name.
  public var name: String
  public var node: String
  /// Invariant: the position never falls, and is at most `State.appliedIndex`.
  public var position: Index
  /// The cache's content may have missed purges, so it begins with a flush.
  public var isNew: Bool
  /// The proposal time of the oldest purge that this cache still needs and the queue has dropped, in
  /// milliseconds since 1970, or that of its flush after an update; nil if the queue holds all of its pending purges.
  /// Invariant: set while `position` is before `PurgeQueue.droppedThrough`.
  public var lackingSinceMilliseconds: Int64?
  /// The container that the cache runs in, when it is a task of a service; nil for the node's own Varnish.
  public var task: TaskID?
  /// The entry that began the last update after which this cache had to be flushed; 0 if there was none.
  public var outdatedBy: Index = 0
  /// Whether that update has finished, and the cache waits for its turn.
  public var awaitsFlush = false

  public init(name: String, node: String, position: Index, isNew: Bool = false, task: TaskID? = nil) {
    self.name = name
    self.node = node
    self.position = position
    self.isNew = isNew
    self.task = task
  }

  /// Whether the cache's flush has begun and is not carried out yet. A lagging node reports a position from
  /// before the flush.
  public func isFlushing(by report: CacheReport?) -> Bool { isNew && (report?.position ?? 0) < position }

  /// The flush takes the place of all purges up to `index`.
  mutating func beginFlush(at index: Index) {
    position = index
    isNew = true
  }
}

/// A cache's acknowledgement.
public struct CachePosition: Hashable, Sendable {
  public var cache: String
  public var position: Index

  public init(cache: String, position: Index) {
    self.cache = cache
    self.position = position
  }
}

/// The management address of a Varnish that runs as a task of a service.
public struct CacheEndpoint: Hashable, Sendable {
  /// The cache's name.
  public var cache: String
  /// The container's address on its node.
  public var host: String
  /// Varnish's command line (`varnishd -T`).
  public var port: Int
  /// The hosts that the cache holds. They are set only for a cache that takes only HTTP `PURGE`, at `port`.
  public var sites: [String]?
  /// For a cache that is driven through its command line: the sites of its stack's purger, if that names it.
  public var purgerSites: [String] = []

  public init(cache: String, host: String, port: Int, sites: [String]? = nil) {
    self.sites = sites
    self.cache = cache
    self.host = host
    self.port = port
  }
}

extension Service {
  /// The label of a service whose tasks are caches; its value is the port of Varnish's command line in the
  /// container, or `true` for 6082.
  public static let cacheLabel = ServiceLabel.cache.rawValue

  /// The port of Varnish's command line in the service's containers; nil if they are not caches.
  public var cachePort: Int? {
    labels[Self.cacheLabel].flatMap(Self.cachePort(of:))
  }

  /// The port for a value of the label; nil if the value does not give one.
  public static func cachePort(of label: String) -> Int? {
    label == "true" ? 6_082 : Int(label).flatMap { (1...65_535).contains($0) ? $0 : nil }
  }
}

extension State {
  /// The purger that names a cache's service.
  package func purger(of cache: Cache) -> Purger? {
    guard !purgers.isEmpty, let id = cache.task, let name = tasks[id]?.service,
      let purger = purgers[name.stack], purger.cache == name.service
    else { return nil }
    return purger
  }

  /// The purger that drives a cache through HTTP. The `tercet.cache` label takes precedence: the command line can do more.
  package func httpPurger(of cache: Cache) -> Purger? {
    guard let purger = purger(of: cache), let id = cache.task, let name = tasks[id]?.service,
      let service = services[name], service.specification.cachePort == nil
    else { return nil }
    return purger
  }
}
