import Cluster

/// The results of probing the active VCL of a Varnish.
struct KnownRules {
  /// The identity changes with the active VCL; nil until it is read.
  var identity: String?
  /// The active VCL, and those that it can switch to by a label.
  var names: [String] = []
  /// Whether a page may have copies that its address does not lead to; nil until the sources are read.
  var hashesVisitors: Bool?
  /// Whether the pages that an earlier VCL has cached without `tercet.vcl` are banned.
  var hasBannedNameless = false
  /// The verdicts, by the host in lower case.
  var verdicts: [String: PurgeProof.Verdict] = [:]
  /// Why the last proof could not be made, and when to try again.
  var failure: (reason: String, retry: ContinuousClock.Instant)?
  var findings = Findings()
  /// The HTTP address at which Varnish tells where a page is cached; nil if it has none.
  var locator: Endpoint?
  var isLocatorKnown = false

  var isProofDue: Bool { failure.map { $0.retry <= .now } ?? true }

  mutating func noteFailure(_ error: VarnishError) { failure = ("\(error)", .now + .seconds(5)) }

  var allFindings: [String] {
    let staying = verdicts.values.compactMap { if case .pageStays(let page) = $0 { page } else { nil } }
    var texts = staying.sorted().prefix(5).map {
      "a test page at \($0) was still cached after its purge; let the VCL rewrite a URL only by the URL, the host and "
        + "X-Forwarded-Proto, and use Vary or vcl_hash for a visitor's other headers"
    }
    if isLocatorKnown, locator == nil {
      texts.append(
        "no HTTP port tells where a page is cached, so pages whose URL the VCL rewrites may stay; include this "
          + "version's tercet.vcl before the site's rules")
    }
    if locator != nil, Set(verdicts.values) == [.literalOnly] {
      texts.append(
        "purging cannot be tested: the active VCL makes no test pages; include this version's tercet.vcl in it, and "
          + "do not switch to a VCL label")
    }
    return texts + (failure.map { ["purging cannot be tested: \($0.reason)"] } ?? []) + findings.texts
  }
}

/// The site's own rules decide what a purge means.
extension VarnishCache {
  /// Proves that purging works for each site, unless that is known of the active VCL.
  public func verify() async {
    guard rules.identity != nil, rules.isProofDue else { return }
    do throws(VarnishError) {
      if configuration.purges == nil {
        guard let endpoint = try await locator() else { return }
        try await proveBans(at: endpoint)
      } else {
        try await banNamelessOnce()
        for host in unprovedHosts { _ = try await verdict(for: host) }
      }
      rules.failure = nil
    } catch {
      rules.noteFailure(error)
    }
  }

  /// Without configured sites, any host shows whether the rules work.
  var sites: [String] { namedSites.isEmpty ? ["localhost"] : namedSites }

  /// Adds to the configured sites.
  func add(sites added: [String]) { namedSites = Set(namedSites + added).sorted() }

  var unprovedHosts: [String] {
    purgedHosts.union(sites.map { $0.lowercased() }).filter { rules.verdicts[$0] == nil }.sorted()
  }

  /// Clients choose the hosts. Further ones are purged thoroughly, without a proof.
  private static let maximumHosts = 200

  /// Takes note of a purge's host. Returns whether purging is to be proved for it.
  @discardableResult
  func admit(host: String) -> Bool {
    let host = host.lowercased()
    if purgedHosts.count < Self.maximumHosts { purgedHosts.insert(host) }
    return purgedHosts.contains(host) || sites.contains { $0.lowercased() == host }
  }

  /// Takes the replies to `pid` and `vcl.list`, and forgets what was known of another VCL.
  func noteRules(processes: CommandReply, list: CommandReply) async {
    let identity = processes.text + list.loadedRules
    guard identity != rules.identity else { return }
    let isChange = rules.identity != nil
    rules = KnownRules(identity: identity, names: list.reachableRules)
    // Only a new connection asks whether `tercet.vcl` is loaded. Without it, requests would reach the backend.
    if isChange { await closePurgeLines() }
  }

  /// A step must not rely on the proof of a VCL that was replaced since the last observation.
  func refreshRules() async throws(VarnishError) {
    // Addresses can be purged without the command line, and its failure shows in the observation.
    guard let replies = try? await send([.processes, .rules]) else { return }
    await noteRules(processes: replies[0], list: replies[1])
    // A Varnish in a container gets that ban with every purge of an address.
    if configuration.purges != nil { try await banNamelessOnce() }
  }

  /// Whether addresses need bans: Varnish has no address for purges, or keeps copies that only a ban finds.
  func bansAddresses() async throws(VarnishError) -> Bool {
    guard configuration.purges != nil else { return true }
    if let known = rules.hashesVisitors { return known }
    guard !rules.names.isEmpty else { return false }
    let identity = rules.identity
    // A source beyond `cli_limit` is cut off, with the status 201.
    let hashesVisitors = try await send(rules.names.map(Command.source)).contains {
      $0.status != 200 || !VCLSource($0.text).hashesOnlyAddress
    }
    if rules.identity == identity { rules.hashesVisitors = hashesVisitors }
    return hashesVisitors
  }

  /// Pages outlive the VCL that cached them, and no ban or tag finds those that lack the headers of `tercet.vcl`.
  private func banNamelessOnce() async throws(VarnishError) {
    guard !rules.hasBannedNameless else { return }
    let identity = rules.identity
    var work = Work([])
    work.bans = [Ban(expression: .nameless)]
    _ = try await carryOut(work.bans)
    if rules.identity == identity { rules.hasBannedNameless = true }
    await doAgain(work, behind: nil)
  }

  private func verdict(for host: String) async throws(VarnishError) -> PurgeProof.Verdict {
    if let known = rules.verdicts[host] ?? rules.verdicts[host.lowercased()] { return known }
    guard admit(host: host) else { return .thorough }
    let identity = rules.identity
    let proof = PurgeProof(host: host, isAtPurgeAddress: true)
    let verdict = try await proof.verdict { requests throws(VarnishError) in
      try await statuses(of: requests)
    } purge: { pages, effort throws(VarnishError) in
      if try await bansAddresses() { try await ban(testPages: pages, of: proof, effort: effort) }
      return try await proof.purge(pages, effort: effort) { requests throws(VarnishError) in
        try await statuses(of: requests)
      }
    }
    if rules.identity == identity { rules.verdicts[host.lowercased()] = verdict }
    return verdict
  }

  /// The purges that remove the pages at these addresses under the site's rules.
  func throughSiteRules(_ addresses: [PurgeRequest]) async throws(VarnishError) -> [PurgeRequest] {
    var purges: [PurgeRequest] = []
    for address in addresses {
      switch try await verdict(for: address.host) {
      case .literalOnly: if address.headers.isEmpty { purges.append(address) }
      case _ where !address.headers.isEmpty: purges += address.visitors
      case .quick: purges.append(address.as(.unchanged))
      case .thorough, .pageStays: purges += address.thorough
      }
    }
    return purges
  }

  /// Gives requests with listed headers to the site's own `PURGE` rule.
  func forward(_ requests: [PurgeRequest]) async throws(VarnishError) {
    var accepted: [PurgeRequest] = []
    for request in requests {
      if try await verdict(for: request.host) == .literalOnly {
        rules.findings.note(
          "its tercet.vcl is too old to pass on \(request.headerNames); load the one of this version")
      } else {
        accepted.append(request.as(.purge))
      }
    }
    guard !accepted.isEmpty else { return }
    // The rules may redirect to HTTPS before they look at the method.
    let missed = zip(accepted, try await statuses(of: accepted.map(\.head))).filter {
      !SiteAnswer.isPurged($1)
    }.map(\.0)
    for (request, status) in zip(missed, try await statuses(of: missed.map { $0.by("https").head }))
    where !SiteAnswer.leavesNoPage(status, after: request) {
      rules.findings.noteRefusal(of: request, status: status)
    }
  }
}

extension CommandReply {
  /// The active VCL and the labels' targets in a reply to `vcl.list`. An arrow follows the name of a label or its target.
  fileprivate var reachableRules: [String] {
    text.split(separator: "\n").compactMap { line in
      let words = line.split(separator: " ")
      guard words.count > 4, !words.contains("->") else { return nil }
      return words[0] == "active" || words.contains("<-") ? String(words[4]) : nil
    }
  }

  /// The names in a reply to `vcl.list`, with the active one and the labels' targets. Each line has a VCL's status, state,
  /// temperature and references before its name, and all but the status change by themselves.
  fileprivate var loadedRules: String {
    text.split(separator: "\n").map { line in
      let words = line.split(separator: " ")
      return (words.prefix(1) + words.dropFirst(4)).joined(separator: " ")
    }.joined(separator: "\n")
  }
}
