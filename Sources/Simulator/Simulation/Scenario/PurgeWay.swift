/// A purge that concerns only some of the caches.
public enum PurgeWay: String, CaseIterable, Hashable, Sendable {
  /// A request at a zone endpoint whose header names the page. The nodes' caches get it.
  case header
  /// The same at the example stack's purger. That stack's caches get it.
  case stackHeader = "stack-header"
  /// A flush of the example stack, which its caches and the nodes' caches get.
  case flush
}
