package import Cluster
package import Logging
package import NIOCore
import Raft
import Support

/// A Varnish with a site's own VCL, driven through HTTP `PURGE` alone.
///
/// A page that is being fetched survives its purge, and such a VCL cannot report fetches, so every request is repeated
/// later. The actor guards the repeats that are waiting.
package actor HTTPCache {
  private struct Repeat {
    var requests: [PurgeRequest]
    var due: ContinuousClock.Instant
    /// The cache is settled only up to here while this waits.
    var after: Index
  }

  /// Beyond this, new purges wait in the log, which folds and bounds them.
  private static let maximumWaitingBytes = 32 << 20

  private let name: String
  private let sites: [String]
  private let client: HTTPPurgeClient
  private let delays: [Swift.Duration]
  private let logger: Logger
  private var isProbed = false
  private var isClosed = false
  private var carriedThrough: Index = 0
  private var repeats: [Repeat] = []
  private var waitingBytes = 0
  private var repeating: Task<Void, Never>?

  /// - Parameter delays: when each request is repeated.
  package init(
    _ endpoint: CacheEndpoint, delays: [Swift.Duration] = [.seconds(5), .seconds(60)],
    group: any EventLoopGroup, logger: Logger
  ) {
    let address = Endpoint(host: endpoint.host, port: endpoint.port)
    name = endpoint.cache
    sites = endpoint.sites ?? []
    client = HTTPPurgeClient(endpoint: address, site: sites.first ?? "\(address)", group: group)
    self.delays = delays
    self.logger = logger
  }

  /// - Returns: why the whole cache was flushed in place of a refused purge; nil if it was not.
  /// - Throws: `mayBeStale` when everything possible was done and a retry would not help.
  @discardableResult
  package func carryOut(_ step: CacheAction.Step) async throws(VarnishError) -> String? {
    guard waitingBytes < Self.maximumWaitingBytes else { throw .tooManyRepeats }
    if !isProbed { try await client.probe() }
    isProbed = true
    let plan = HTTPPurgePlan(step, hosts: sites.isEmpty ? [client.site] : sites)
    let refused = try await client.purge(plan.requests)
    // The log holds the purges of all stacks, and a VCL may reject hosts that it does not serve.
    let refusal = refused.first { sites.isEmpty || sites.contains($0.host.lowercased()) }
      .map { "Varnish refused PURGE \($0.path.prefix(80))" }
    let gap = refusal ?? plan.inexpressible.map { "HTTP PURGE cannot express \($0)" }
    let isFlushed = gap == nil ? false : try await client.flush()
    scheduleRepeats(of: isFlushed ? [client.flushRequest] : Array(Set(plan.requests).subtracting(refused)))
    switch step {
    case .purge(_, let through), .flush(let through): carriedThrough = max(carriedThrough, through)
    }
    if let gap, !isFlushed { throw .mayBeStale(gap) }
    return refusal
  }

  /// HTTP does not show a restart of Varnish. `instance` changes with the settings instead, as a new driver is made then.
  package func observe() async -> CacheObservation {
    guard await client.isReachable() else { return CacheObservation(cache: name, isReachable: false) }
    return CacheObservation(
      cache: name, isReachable: true, instance: "\(client.endpoint) \(sites)",
      settledThrough: repeats.reduce(carriedThrough) { min($0, $1.after) })
  }

  package func close() async {
    isClosed = true
    repeating?.cancel()
    await repeating?.value
  }

  // MARK: Repeats

  private func scheduleRepeats(of requests: [PurgeRequest]) {
    guard !requests.isEmpty, !isClosed else { return }
    for delay in delays { add(Repeat(requests: requests, due: .now + delay, after: carriedThrough)) }
    if repeating == nil { repeating = Task { await repeatUntilSettled() } }
  }

  private func add(_ waiting: Repeat) {
    repeats.append(waiting)
    waitingBytes += Self.bytes(of: waiting.requests)
  }

  private func repeatUntilSettled() async {
    while !repeats.isEmpty, await pause(for: .milliseconds(250)) {
      await sendDueRepeats()
    }
    repeating = nil
  }

  private func sendDueRepeats() async {
    let now = ContinuousClock.now
    let due = repeats.filter { $0.due < now }
    guard let after = due.map(\.after).min() else { return }
    let requests = due.flatMap(\.requests)
    var left = Array(Set(requests))
    do throws(VarnishError) {
      left = try await client.purge(left)
    } catch {
      logger.debug("purges were not repeated", metadata: ["cache": "\(name)", "reason": "\(error)"])
    }
    repeats.removeAll { $0.due < now }
    waitingBytes -= Self.bytes(of: requests)
    if !left.isEmpty { add(Repeat(requests: left, due: .now + .seconds(2), after: after)) }
  }

  private static func bytes(of requests: [PurgeRequest]) -> Int {
    requests.reduce(0) { $0 + MemoryLayout<PurgeRequest>.stride + $1.host.utf8.count + $1.path.utf8.count }
  }
}
