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

  /// The requests of one call of `send`, by Varnish's answer.
  private struct Sent {
    var done: [PurgeRequest]
    /// The addresses of the sites that the cache refuses while it accepts others.
    var refused: [PurgeRequest]
    /// The addresses in `done` that have purged nothing, because the VCL expects headers.
    var lackingHeaders: [PurgeRequest]
  }

  /// Beyond this, new purges wait in the log, which folds and bounds them.
  private static let maximumWaitingBytes = 32 << 20

  /// A larger step leaves the other schemes to its repeats. Many VCLs add a ban for each request, and a cache that is
  /// catching up must not get three times as many at once.
  private static let largeStep = 500
  private static let maximumOwed = 10_000
  /// The optional rule in `deploy/varnish/purger-flush.vcl` answers a flush with this; any other VCL takes it for a page.
  private static let flushed = 220

  private let name: String
  private let sites: [String]
  /// The sites, or else the cache's address.
  private let hosts: [String]
  private let client: HTTPPurgeClient
  private let delays: [Swift.Duration]
  private let logger: Logger
  /// The probed sites, by host; empty until the first step.
  private var probed: [String: HTTPSite] = [:]
  /// When the sites that refuse purges are asked again.
  private var nextProbe = ContinuousClock.now
  /// The earliest time at which all sites are asked again.
  private var nextFullProbe = ContinuousClock.now
  /// Varnish has been sent purges, or has been unreachable, since all sites were asked.
  private var needsFullProbe = false
  /// No site accepted the last step. Its error says so, and its retries probe the sites.
  private var isStepRefused = false
  /// The purges of sites that refuse all, while other sites go on. They are sent once their site accepts purges.
  /// Each has the index up to which the cache is settled meanwhile, so that a restarted manager replays it from the log.
  private var owed: [PurgeRequest: Index] = [:]
  /// The same index for the purges that did not fit; nil if all did.
  private var lostAfter: Index?
  private var findings = Findings()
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
    hosts = sites.isEmpty ? ["\(address)"] : sites
    client = HTTPPurgeClient(endpoint: address, group: group)
    self.delays = delays
    self.logger = logger
  }

  /// - Returns: why the whole cache was flushed in place of a refused purge; nil if it was not.
  /// - Throws: `mayBeStale` or `urlRefused` when everything possible was done and a retry would not help.
  @discardableResult
  package func carryOut(_ step: CacheAction.Step) async throws(VarnishError) -> String? {
    do {
      let reason = try await apply(step)
      isStepRefused = false
      return reason
    } catch {
      isStepRefused = if case .rulesRefusePurges = error { true } else { false }
      throw error
    }
  }

  private func apply(_ step: CacheAction.Step) async throws(VarnishError) -> String? {
    guard waitingBytes < Self.maximumWaitingBytes else { throw .tooManyRepeats }
    try await probe(refusing.count == hosts.count ? hosts : hosts.filter { probed[$0] == nil })
    let plan = HTTPPurgePlan(step, hosts: hosts)
    let sent = try await send(plan.requests + plan.forwarded, after: carriedThrough)
    let unpurged = sent.lackingHeaders.filter { !plan.isAccompanied($0) }
    // An address without a host may be any stack's, so it is only noted.
    let refused = sent.refused + unpurged.filter(plan.namesHost)
    let refusal = refused.first.map { "Varnish refused PURGE \($0.path.prefix(80))" }
    let byKey = try await purge(plan.keys, besides: sent.done)
    let gap = plan.inexpressible.map { "HTTP PURGE cannot express \($0)" } ?? byKey.loss
    let flush = gap == nil && refusal == nil ? nil : try await flush()
    let isFlushed = flush != nil
    if isFlushed { lostAfter = nil } else { note(unpurged) }
    scheduleRepeats(of: flush.map { [$0] } ?? sent.done + byKey.done, after: carriedThrough)
    switch step {
    case .purge(_, let through), .flush(let through): carriedThrough = max(carriedThrough, through)
    }
    if let gap, !isFlushed { throw .mayBeStale(gap) }
    if let refusal, !isFlushed { throw .urlRefused(refusal) }
    return refusal
  }

  /// HTTP does not show a restart of Varnish. `instance` changes with the settings instead, as a new driver is made then.
  package func observe() async -> CacheObservation {
    guard await client.isReachable() else {
      // The cache may come back with another VCL.
      needsFullProbe = !probed.isEmpty
      return CacheObservation(cache: name, isReachable: false)
    }
    let unsettled = repeats.map(\.after) + owed.values
    var seen = CacheObservation(
      cache: name, isReachable: true, instance: "\(client.endpoint) \(sites)",
      settledThrough: unsettled.reduce(lostAfter ?? carriedThrough, min))
    if !isStepRefused || !owed.isEmpty {
      seen.findings = refusing.prefix(5).compactMap { $0.refusal(at: client.endpoint) }.map { "\($0)" }
    }
    // While the site refuses purges, an emptied cache would soon be stale again.
    seen.hasLostPurges = lostAfter != nil && refusing.isEmpty
    seen.findings += findings.texts
    return seen
  }

  /// HTTP does not show a change of the VCL, and the answer to a purge shows only a change for its own site and scheme.
  /// So all sites are probed again while purges are sent, and those that refuse purges also while none are.
  package func verify() async {
    let isFull = needsFullProbe && nextFullProbe < .now
    let isWaiting = (!refusing.isEmpty || !owed.isEmpty) && nextProbe < .now
    guard !isStepRefused, isFull || isWaiting else { return }
    do throws(VarnishError) {
      nextProbe = .now + .seconds(5)
      if isFull {
        // At most 50 s for the 100 sites of a purger, so the last repeat of a purge follows a probe that is newer.
        nextFullProbe = .now + max(.seconds(5), .milliseconds(500 * hosts.count))
        needsFullProbe = false
      }
      try await probe(isFull ? hosts : refusing.map(\.host))
      let due = owed.filter { !isRefusing($0.key.host) }
      guard let after = due.values.min() else { return }
      let done = try await send(Array(due.keys), after: after).done
      for request in due.keys where !isRefusing(request.host) { owed[request] = nil }
      scheduleRepeats(of: done, after: after)
    } catch {
      if isFull { needsFullProbe = true }
      logger.debug("the sites were not probed", metadata: ["cache": "\(name)", "reason": "\(error)"])
    }
  }

  package func close() async {
    isClosed = true
    repeating?.cancel()
    await repeating?.value
  }

  // MARK: Sites

  private var refusing: [HTTPSite] { hosts.filter(isRefusing).compactMap { probed[$0] } }

  private func isRefusing(_ host: String) -> Bool {
    probed[host.lowercased()]?.refusal(at: client.endpoint) != nil
  }

  /// - Throws: if no site accepts purges. They then stay pending in the log.
  private func probe(_ asked: [String]) async throws(VarnishError) {
    for host in asked { probed[host] = try await HTTPSite(probing: host, with: client) }
    if refusing.count == hosts.count, let refusal = refusing[0].refusal(at: client.endpoint) { throw refusal }
  }

  private func note(_ unpurged: [PurgeRequest]) {
    for host in Set(unpurged.map(\.host)) {
      findings.note(
        "the VCL answers 400 to a PURGE of a URL on \(host), so that page stays; add a rule for it")
    }
  }

  // MARK: Keys

  /// Purges the keys that the accepted requests have not purged, as far as the VCL has rules for keys.
  ///
  /// - Returns: the further requests that Varnish has accepted, and why a key may not have been purged.
  private func purge(_ keys: Set<Purge>, besides done: [PurgeRequest]) async throws(VarnishError) -> (
    done: [PurgeRequest], loss: String?
  ) {
    guard !keys.isEmpty else { return ([], nil) }
    var left = keys
    var unread = "xkey or /@@purgebyid/"
    for request in done {
      for header in request.headers where header.namesKeys {
        if try await has(.header(header.name), on: request.host) {
          left.subtract(PurgeHeaders.keys(in: header).map { Purge.key(name: $0.name, soft: $0.isSoft) })
        } else {
          unread = header.name
        }
      }
    }
    let (requests, isComplete) = try await requests(forKeys: left)
    let accepted = try await send(requests, after: carriedThrough).done
    let noRule = "the VCL gives no sign that it reads \(unread): answer such a PURGE with a reason of its own"
    guard isComplete else { return (accepted, noRule) }
    return (accepted, accepted.count == requests.count ? nil : "Varnish refused a PURGE by key")
  }

  /// The requests are complete if every site has a rule for every key.
  private func requests(forKeys keys: Set<Purge>) async throws(VarnishError) -> (
    requests: [PurgeRequest], isComplete: Bool
  ) {
    var requests: [PurgeRequest] = []
    var isComplete = true
    for case .key(let key, let isSoft) in keys {
      for host in hosts {
        let rules = try await rules(forSoftKey: isSoft, on: host)
        let own = rules.compactMap { $0.request(for: key, host: host) }
        if own.isEmpty { isComplete = false }
        requests += own
      }
    }
    return (requests, isComplete)
  }

  /// A VCL without a rule for soft keys removes their pages at once.
  private func rules(forSoftKey isSoft: Bool, on host: String) async throws(VarnishError) -> [KeyRule] {
    if isSoft, try await has(.soft, on: host) { return [.soft] }
    var found: [KeyRule] = []
    for rule in KeyRule.hard where try await has(rule, on: host) { found.append(rule) }
    return found
  }

  private func has(_ rule: KeyRule, on host: String) async throws(VarnishError) -> Bool {
    guard let site = probed[host] else { return false }
    if let known = site.keyRules[rule] { return known }
    let isFound = try await site.probe(rule, with: client)
    probed[host]?.keyRules[rule] = isFound
    return isFound
  }

  // MARK: Requests

  /// - Parameter after: the index up to which the cache is settled without these requests.
  /// - Throws: when Varnish is unreachable or refuses every `PURGE`.
  private func send(_ all: [PurgeRequest], after: Index, isRepeat: Bool = false) async throws(VarnishError)
    -> Sent
  {
    if !all.isEmpty { needsFullProbe = true }
    // A site may pass its probe while the answers are awaited.
    owe(all.filter { isRefusing($0.host) }, after: after)
    let answers = try await client.answers(to: all.filter { !isRefusing($0.host) })
    // Only the probe tells an odd URL from a site that has stopped purging. The log holds the purges of all stacks, and a
    // VCL may reject hosts that it does not serve.
    let odd = answers.filter { isOdd($0.status, for: $0.request) }
    let doubted = Set(odd.map { $0.request.host.lowercased() })
    if !odd.isEmpty { try await probe(hosts.filter { sites.isEmpty || doubted.contains($0) }) }
    owe(all.filter { isRefusing($0.host) }, after: after)

    var done = answers.filter { SiteAnswer.leavesNoPage($0.status, after: $0.request) }.map(\.request)
    var refused: [PurgeRequest] = []
    for (request, first) in odd
    where !SiteAnswer.leavesNoPage(first, after: request) && !isRefusing(request.host) {
      // A refusal has lasting effects, so a passing fault must not count as one.
      let status = try await client.status(of: request)
      if SiteAnswer.leavesNoPage(status, after: request) {
        done.append(request)
      } else if request.headers.isEmpty {
        refused.append(request)
      } else {
        findings.noteRefusal(of: request, status: status)
      }
    }
    if !refused.isEmpty { try await probe(hosts.filter { sites.isEmpty || doubted.contains($0) }) }
    if isRepeat || done.count <= Self.largeStep {
      _ = try await client.answers(to: done.flatMap(otherSchemes))
    }
    let lacking = answers.filter { lacksHeaders($0.request, status: $0.status) }.map(\.request)
    return Sent(done: done, refused: refused, lackingHeaders: lacking)
  }

  /// The request's site, or nil for a host that is none of the cache's sites.
  private func site(of request: PurgeRequest) -> HTTPSite? {
    probed[sites.isEmpty ? hosts[0] : request.host.lowercased()]
  }

  /// Whether the probe of the request's site does not explain the answer.
  private func isOdd(_ status: Int, for request: PurgeRequest) -> Bool {
    !SiteAnswer.isPurged(status) && site(of: request) != nil && !lacksHeaders(request, status: status)
  }

  /// On a site that accepts its probe, a 400 means instead that Varnish cannot parse the URL, and has no page for it.
  private func lacksHeaders(_ request: PurgeRequest, status: Int) -> Bool {
    status == 400 && request.headers.isEmpty && site(of: request)?.acceptance == .withHeaders
  }

  private func otherSchemes(of request: PurgeRequest) -> [PurgeRequest] {
    (site(of: request)?.schemes ?? []).map(request.by).filter { $0 != request }
  }

  private func owe(_ requests: [PurgeRequest], after: Index) {
    for request in requests where owed[request] == nil {
      if owed.count < Self.maximumOwed {
        owed[request] = after
      } else {
        lostAfter = min(lostAfter ?? after, after)
      }
    }
  }

  /// Empties the cache. Returns the request that did; nil if the VCL has no rule for that.
  private func flush() async throws(VarnishError) -> PurgeRequest? {
    let host = hosts.first { !isRefusing($0) } ?? hosts[0]
    let request = PurgeRequest(host: host, path: "/.tercet/flush")
    if try await client.status(of: request) == Self.flushed { return request }
    try await probe([host])
    return try await client.status(of: request) == Self.flushed ? request : nil
  }

  // MARK: Repeats

  private func scheduleRepeats(of requests: [PurgeRequest], after: Index) {
    guard !requests.isEmpty, !isClosed else { return }
    for delay in delays { add(Repeat(requests: requests, due: .now + delay, after: after)) }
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
      left = try await send(left, after: after, isRepeat: true).refused
    } catch {
      logger.debug("purges were not repeated", metadata: ["cache": "\(name)", "reason": "\(error)"])
    }
    repeats.removeAll { $0.due < now }
    waitingBytes -= Self.bytes(of: requests)
    if !left.isEmpty { add(Repeat(requests: left, due: .now + .seconds(2), after: after)) }
  }

  private static func bytes(of requests: [PurgeRequest]) -> Int {
    requests.reduce(0) { $0 + MemoryLayout<PurgeRequest>.stride + $1.byteCount }
  }
}
