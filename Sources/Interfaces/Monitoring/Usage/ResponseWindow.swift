package import APIDocuments
package import Cluster

/// The latest responses of one service's tasks on this node.
package struct ResponseWindow: Sendable {
  private static let shortMilliseconds: Int64 = 9_000
  private static let longMilliseconds: Int64 = 60_000
  /// Shorter than the alert's delay, so that one burst of errors alerts nobody.
  private static let idleMilliseconds: Int64 = 20_000
  private static let enoughResponses: UInt64 = 10

  private var samples: [(at: Int64, count: UInt64, errors: UInt64)] = []
  private var revisions: Set<UInt64>?
  /// The revision in which each service of the stack was last ready. An entry outlasts a failure, so that a service
  /// that keeps crashing starts the count again only once.
  private var lastReady: [ServiceName: UInt64] = [:]

  package init() {}

  /// - Parameters:
  ///   - count: of the responses since the last call.
  ///   - errors: how many of those responses were server errors.
  ///   - revisions: of the service's tasks. A change starts the count again, so that a version is not blamed for its
  ///     predecessor's errors.
  ///   - ready: the stack's `ViewReader.readyRevisions`. A version that becomes ready starts the count again, so that
  ///     a proxy is not blamed for the time before its backend was ready.
  ///   - now: in milliseconds.
  package mutating func add(
    count: UInt64, errors: UInt64, revisions: Set<UInt64>, ready: [ServiceName: UInt64] = [:], at now: Int64
  ) {
    defer {
      self.revisions = revisions
      lastReady.merge(ready) { $1 }
    }
    if let former = self.revisions, former != revisions || ready.contains(where: { lastReady[$0] != $1 }) {
      return samples.removeAll()
    }
    samples.removeAll { abs(now - $0.at) > Self.longMilliseconds }
    if count > 0 { samples.append((now, count, errors)) }
  }

  /// The last seconds with traffic; the last minute if those have errors, but too few responses to judge.
  package func responses(of service: String, at now: Int64) -> NodeMonitoring.Responses? {
    guard let newest = samples.last?.at, abs(now - newest) <= Self.idleMilliseconds else { return nil }
    func total(within limit: Int64) -> NodeMonitoring.Responses {
      let counted = samples.filter { newest - $0.at <= limit }
      return .init(
        service: service, count: counted.map(\.count).reduce(0, &+),
        errors: counted.map(\.errors).reduce(0, &+),
        ageMilliseconds: now - newest)
    }
    let latest = total(within: Self.shortMilliseconds)
    return latest.errors > 0 && latest.count < Self.enoughResponses
      ? total(within: Self.longMilliseconds) : latest
  }
}
