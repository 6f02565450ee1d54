import Cluster

/// One Varnish, driven through its command line or through HTTP `PURGE` alone.
protocol CacheDriver: Actor {
  /// - Returns: why the whole cache was flushed in place of a purge; nil if it was not.
  func carryOut(_ step: CacheAction.Step) async throws(VarnishError) -> String?
  func observe() async -> CacheObservation
  /// Finds out whether purges work, if that is due. The next observation has the findings.
  func verify() async
  func close() async
}

extension VarnishCache: CacheDriver {}
extension HTTPCache: CacheDriver {}
