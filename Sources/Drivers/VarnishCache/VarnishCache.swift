/// VarnishCache: sends purges and bans to a node's Varnish servers, and observes them.

public import Cluster
public import Logging
public import NIOCore
import Raft

/// One Varnish of this node. The actor guards the connections to its command line (bans, observation) and its
/// purge address. Callers share them, and a lost one is reopened.
public actor VarnishCache {
  /// The addresses and the secret of one Varnish.
  public struct Configuration: Sendable {
    /// The cache's name in the cluster.
    public var name: String
    /// Varnish's command line (`varnishd -T`).
    public var commandLine: Endpoint
    /// The file that Varnish was given with `-S`.
    public var secretFile: String
    /// The address at which Varnish accepts purges (`varnishd -a tercet=…`, see `deploy/varnish/tercet.vcl`).
    /// Nil if there is none that only this manager can reach; all purges are then bans on the command line.
    public var purges: Endpoint?
    /// The hosts for which purging is proved in advance. Any other host is proved at its first purge.
    public var sites: [String] = []
    /// Enables `varnishstat`, with the instance's directory (`varnishd -n`) if it is not the default.
    public var statistics: Statistics?
    /// The longest a connection may take to open, in milliseconds.
    public var connectTimeoutMilliseconds = 1_000
    /// The longest Varnish may be silent while an answer is due, in milliseconds.
    public var replyTimeoutMilliseconds = 5_000
    /// The timeout in milliseconds for purges that Varnish answers at once unless the page is being fetched.
    /// Unanswered ones are purged in another way.
    public var atOnceMilliseconds = 25
    /// The longest the backend may take for a page, in milliseconds. Pages that were being fetched during a
    /// purge are purged again when they arrive.
    public var fetchTimeoutMilliseconds = 60_000
    /// The delay in milliseconds before bans and purges by tag are repeated; nearly all fetches have ended by
    /// then. They are repeated once more after the fetch timeout.
    public var repetitionMilliseconds = 5_000
    /// The maximum number of bans that wait to be repeated; 1,500 bytes of tags or headers count as one. Beyond it,
    /// everything cached before them is flushed instead.
    public var repetitionsWaiting = 20_000

    public init(name: String, commandLine: Endpoint, secretFile: String, purges: Endpoint?) {
      self.name = name
      self.commandLine = commandLine
      self.secretFile = secretFile
      self.purges = purges
    }
  }

  public struct Statistics: Hashable, Sendable {
    public var directory: String?
    public init(directory: String? = nil) { self.directory = directory }
  }

  let configuration: Configuration
  nonisolated var name: String { configuration.name }
  let connector: Connector
  let logger: Logger
  private var commandLine: CommandLine?
  private var purges: PurgeLine?
  /// The connection for purges that are answered only once their page is not being fetched.
  var purgesAtOnce: PurgeLine?
  let secondPass: SecondPass
  var rules = KnownRules()
  /// The configured sites, and those of the cache's purger.
  var namedSites: [String]
  /// The hosts that purges have named, in lower case. Purging is proved for them again when the VCL changes.
  var purgedHosts = Set<String>()
  /// The last step that was carried out.
  private(set) var carriedThrough: Index = 0
  private let statistics: StatisticsReader?
  private var fetchClock: FetchClock
  private lazy var repetition = Repetition(
    delay: .milliseconds(configuration.repetitionMilliseconds), capacity: configuration.repetitionsWaiting
  ) {
    [weak self] in await self?.repeatWork($0, sparing: $1, isLast: false) ?? true
  }
  private lazy var lastRepetition = Repetition(
    delay: longestFetch, capacity: configuration.repetitionsWaiting
  ) {
    [weak self] in await self?.repeatWork($0, sparing: $1, isLast: true) ?? true
  }
  /// The fetch timeout plus the time that Varnish needs to store the page.
  private var longestFetch: Swift.Duration { .milliseconds(configuration.fetchTimeoutMilliseconds + 500) }

  /// Does not connect until first use.
  public init(configuration: Configuration, group: any EventLoopGroup, logger: Logger) {
    self.configuration = configuration
    self.connector = Connector(configuration: configuration, group: group)
    self.logger = logger
    namedSites = configuration.sites
    secondPass = SecondPass(connector: connector, logger: logger)
    statistics = configuration.statistics.map { StatisticsReader(directory: $0.directory) }
    fetchClock = FetchClock(patience: .milliseconds(configuration.fetchTimeoutMilliseconds + 1_000))
  }

  /// Carries out one step. It is idempotent.
  ///
  /// A purge that Varnish will never accept is replaced by a broader one, so that its pages do not stay and
  /// it does not block later purges.
  ///
  /// - Returns: why the whole cache was flushed in place of a purge; nil if it was not.
  @discardableResult
  public func carryOut(_ step: CacheAction.Step) async throws(VarnishError) -> String? {
    switch step {
    case .flush(let through):
      try await flush()
      // A flush also covers all earlier steps.
      await doAgain(.flush, behind: 0)
      carriedThrough = max(carriedThrough, through)
      return nil
    case .purge(let purges, let through):
      var work = Work(purges, sites: sites)
      for refusal in work.refusals {
        logger.error(
          "flushing the cache in place of a ban that cannot be sent to Varnish",
          metadata: ["cache": "\(configuration.name)", "reason": "\(refusal)"])
      }
      try await refreshRules()
      let bansAddresses = try await bansAddresses()
      if bansAddresses { work.bans += try await bansOfRewritten(work) }
      if bansAddresses, configuration.purges != nil { work.addBansOfAddresses() }
      let lackOfRequests = configuration.purges == nil ? work.doWithoutRequests() : nil
      // Without `tercet.vcl` objects cannot be matched by address, so ban all of those rather than none.
      var rulesError: VarnishError?
      if work.needsNames, !work.isFlush {
        rulesError = await checkRules()
        if rulesError != nil || bansAddresses { work.bans.append(Ban(expression: .nameless)) }
      }
      if configuration.purges != nil, rulesError == nil {
        // A ban finds a path only as the site's rules have rewritten it.
        work.exact += namedSites.flatMap { site in
          work.paths.map { PurgeRequest(host: site, path: $0) }
        }
      }
      let reasons = [
        rulesError.map { "\($0)" }, work.refusals.first.map { "\($0)" }, lackOfRequests,
        try await forget(work),
        try await purgeExactly(try await throughSiteRules(work.exact + work.forwarded)),
        await doAgain(work, behind: carriedThrough),
      ]
      carriedThrough = max(carriedThrough, through)
      return reasons.lazy.compactMap(\.self).first
    }
  }

  /// Applies everything but the exact purges. Returns why the whole cache was flushed, if it was.
  @discardableResult
  private func forget(_ work: Work) async throws(VarnishError) -> String? {
    let reasons = [
      try await carryOut(work.bans), try await purge(keys: work.keys, soft: false),
      try await purge(keys: work.softKeys, soft: true),
    ]
    try await forward(work.forwarded)
    return reasons.lazy.compactMap(\.self).first
  }

  /// The reason to suspect that `tercet.vcl` is missing. It is checked whenever the purge connection is
  /// opened, and cannot be checked without a purge address.
  private func checkRules() async -> VarnishError? {
    guard configuration.purges != nil else { return nil }
    do throws(VarnishError) {
      _ = try await send([] as [PurgeText])
      return nil
    } catch {
      logger.warning(
        "banning all objects cached without tercet.vcl, which may be missing",
        metadata: ["cache": "\(configuration.name)", "reason": "\(error)"])
      return error
    }
  }

  /// - Parameter previous: the step before the work's; nil if the log does not ask for the work.
  /// - Returns: why the whole cache will be flushed in place of the repeats; nil if it will not.
  @discardableResult
  func doAgain(_ work: Work, behind previous: Index?) async -> String? {
    let previous = previous ?? .max
    let mark = fetchClock.markOfNext()
    var hasRoom = await repetition.add(work, sparing: mark, behind: previous)
    // Flushing the whole cache again a minute later would cost more than the slowest page is worth.
    if !work.isFlush || mark != nil {
      hasRoom = await lastRepetition.add(work, sparing: mark, behind: previous) && hasRoom
    }
    if hasRoom { return nil }
    let reason = "too many bans wait to be repeated: everything cached before them will be flushed instead"
    logger.warning("\(reason)", metadata: ["cache": "\(configuration.name)"])
    return reason
  }

  private func repeatWork(_ work: Work, sparing mark: Int?, isLast: Bool) async -> Bool {
    do throws(VarnishError) {
      if let mark {
        try await repeatSparingly(work, from: mark, isLast: isLast)
      } else {
        try await forget(work)
      }
      return true
    } catch {
      logger.debug(
        "bans were not repeated", metadata: ["cache": "\(configuration.name)", "reason": "\(error)"])
      return false
    }
  }

  /// Only bans can spare newer pages. The first repeat still purges tags through `xkey` if possible, which
  /// adds no bans and covers every header that it knows. So does the last while very many wait: their bans could
  /// exceed `ban_cutoff`, which empties the cache.
  private func repeatSparingly(_ work: Work, from mark: Int, isLast: Bool) async throws(VarnishError) {
    let purgesKeys = configuration.purges != nil
    var bans = work.bans
    let bansKeys = await lastRepetition.isCrowded ? false : isLast
    if !purgesKeys || bansKeys { bans += Ban.keys(work.keys) }
    if !purgesKeys { bans += Ban.keys(work.softKeys) }
    do throws(VarnishError) {
      try await send(bans: bans.flatMap { $0.expression.sparing(from: mark) })
    } catch .expressionRefused {
      // Fall back on the bans without the mark's condition.
      _ = try await carryOut(bans)
    }
    guard purgesKeys else { return }
    try await forward(work.forwarded)
    if !bansKeys { _ = try await purge(keys: work.keys, soft: false) }
    _ = try await purge(keys: work.softKeys, soft: true)
  }

  /// The last log step up to which all purges and their repeats are done.
  private func settledThrough() async -> Index {
    // This is read first, so that a step carried out meanwhile counts only next time.
    let carried = carriedThrough
    let places = [
      await secondPass.settledThrough, await repetition.settledThrough, await lastRepetition.settledThrough,
    ]
    return places.reduce(carried) { min($0, $1 ?? carried) }
  }

  /// Purges addresses with all their variants.
  ///
  /// An exact purge hits only the host under which the object is cached. Without a host the object is banned by
  /// its address, whatever its host; this needs the header `x-url` that `tercet.vcl` puts on objects. An address
  /// that no request can carry (a space, a control character) is in no cache and counts as purged.
  public func purge(_ items: [(host: String?, path: String)]) async throws(VarnishError) {
    try await carryOut(.purge(items.map { .address(host: $0.host, path: $0.path) }, through: 0))
  }

  /// Bans every object that matches, see `BanExpression`.
  public func ban(_ text: String) async throws(VarnishError) {
    let expression: BanExpression
    do { expression = try BanExpression(parsing: text) } catch {
      throw .expressionRefused(text, reason: error.reason)
    }
    try await send(bans: [expression])
  }

  /// Bans every object there is.
  public func flush() async throws(VarnishError) { try await send(bans: [.everything]) }

  /// The cache's current state. It never fails: a cache that cannot be queried is reported as unreachable.
  ///
  /// `instance` holds the process IDs of Varnish's manager and worker. A new worker starts empty, so a
  /// changed `instance` proves that nothing stale is left. The reverse does not hold, since IDs are reused,
  /// above all in containers; that is harmless, as is purging an empty cache. `bans` counts those not yet
  /// tested against all objects, up to the capacity of one reply (about 800).
  public func observe() async -> CacheObservation {
    fetchClock.sample()
    do {
      let replies = try await send([.status, .processes, .bans, .rules])
      let worker = replies[1].number(after: "Worker:")
      guard replies[0].text.contains("Child in state running"), let worker else {
        return CacheObservation(cache: configuration.name, isReachable: false)
      }
      let manager = replies[1].number(after: "Master:") ?? 0
      await noteRules(processes: replies[1], list: replies[3])
      var seen = CacheObservation(
        cache: configuration.name, isReachable: true, instance: "\(manager).\(worker)",
        bans: replies[2].pendingBans, counts: await statistics?.counts(),
        settledThrough: await settledThrough())
      seen.findings = rules.allFindings
      return seen
    } catch {
      logger.debug("cannot observe", metadata: ["cache": "\(configuration.name)", "error": "\(error)"])
      return CacheObservation(cache: configuration.name, isReachable: false)
    }
  }

  /// Closes all connections. A later request opens them again.
  public func close() async {
    await secondPass.close()
    await repetition.close()
    await lastRepetition.close()
    await commandLine?.close()
    commandLine = nil
    await closePurgeLines()
  }

  func closePurgeLines() async {
    let lines = [purges.take(), purgesAtOnce.take()]
    for line in lines { await line?.close() }
  }
}

// MARK: - Requests

extension VarnishCache {
  /// Sends commands in one batch and collects the replies. If the connection turns out to be dead, as after a
  /// restart of Varnish, they are sent again on a new one.
  func send(_ commands: [Command]) async throws(VarnishError) -> [CommandReply] {
    if let line = commandLine, line.isActive {
      do { return try await line.send(commands) } catch .connectionLost { await line.close() }
    }
    let line = await keep(try await connector.openCommandLine(), or: commandLine)
    commandLine = line
    try await limitBans(line)
    return try await line.send(commands)
  }

  /// Sends purges as `send` does commands. Varnish closes this connection after a few idle seconds
  /// (`timeout_idle`).
  private func send(_ requests: [PurgeText]) async throws(VarnishError) -> [Int] {
    if let line = purges, line.isActive {
      do { return try await line.send(requests) } catch .connectionLost { await line.close() }
    }
    let line = await keep(
      try await connector.openPurgeLine(timeoutMilliseconds: configuration.replyTimeoutMilliseconds),
      or: purges)
    purges = line
    return try await line.send(requests)
  }

  /// Whether Varnish accepts any purges, given that it has refused some.
  func takesOthers(beside statuses: [Int]) async throws(VarnishError) -> Bool {
    if statuses.contains(200) { return true }
    return try await send([PurgeRequest.probe.head]) == [200]
  }

  /// Varnish's status for each request. After a malformed request Varnish closes the connection and drops
  /// those behind it; they are then sent one by one.
  func statuses(of requests: [PurgeText]) async throws(VarnishError) -> [Int] {
    guard !requests.isEmpty else { return [] }
    do {
      return try await send(requests)
    } catch .connectionLost {
      var statuses: [Int] = []
      for request in requests { statuses.append(try await status(of: request)) }
      return statuses
    }
  }

  /// Returns 0 for a request above `http_req_size`, on which Varnish closes the connection without answering.
  private func status(of request: PurgeText) async throws(VarnishError) -> Int {
    do {
      return try await send([request])[0]
    } catch .connectionLost(let endpoint, let reason) {
      guard try await takesOthers(beside: []) else {
        throw .connectionLost(endpoint, reason: reason)
      }
      return 0
    }
  }

  /// Purges by tag through `xkey`. Without `xkey`, and for tags that Varnish refuses, it bans the tagged
  /// objects, which is never soft.
  private func purge(keys: [String], soft: Bool) async throws(VarnishError) -> String? {
    guard !keys.isEmpty else { return nil }
    guard let endpoint = configuration.purges else { return try await carryOut(Ban.keys(keys)) }
    let groups = PurgeRequest.groups(of: keys)
    let statuses = try await statuses(of: groups.map { PurgeRequest.keys($0, soft: soft) })
    let refused = zip(groups, statuses).filter { $0.1 != 200 }
    if let (keys, status) = refused.first(where: { $0.1 != PurgeRequest.withoutKeys }) {
      guard try await takesOthers(beside: statuses) else {
        throw .purgeRefused(endpoint, path: "/ by keys", status: status)
      }
      logger.warning(
        "banned the objects tagged with keys that Varnish does not purge",
        metadata: [
          "cache": "\(configuration.name)", "keys": "\(keys.joined(separator: " ").prefix(200))",
          "status": "\(status)",
        ])
    }
    return try await carryOut(Ban.keys(refused.flatMap(\.0)))
  }

  /// If two callers have opened a connection at the same time, closes the later one.
  func keep<Request: LineRequest, Reply>(
    _ new: Line<Request, Reply>, or current: Line<Request, Reply>?
  ) async -> Line<Request, Reply> {
    guard let current, current.isActive else { return new }
    await new.close()
    return current
  }
}
