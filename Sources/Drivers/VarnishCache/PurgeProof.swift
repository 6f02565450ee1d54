import Cluster

/// Finds out how a site's pages have to be purged, by caching pages as visitors do and purging them.
///
/// `tercet.vcl` makes up the pages of a probe, and keeps them apart from the site's. So the site's own rewriting and
/// hashing apply, but no backend is asked and no real page is purged.
struct PurgeProof {
  enum Verdict: Hashable {
    /// The active VCL makes no test pages: it switches to a VCL label, or has an earlier `tercet.vcl`. A purge through the
    /// site's rules could reach the backend.
    case literalOnly
    /// A quick purge removes the page for every scheme.
    case quick
    /// Only a thorough purge removes the page, or the site caches no page of the probe.
    case thorough
    /// The page at this address was still cached after a thorough purge.
    case pageStays(String)
  }

  enum Effort {
    /// The site's rules meet the address once, as from a visitor by HTTPS.
    case quick
    /// They meet it once for each scheme.
    case thorough
  }

  let host: String
  private let method: StaticString
  private let token = String(UInt64.random(in: .min ... .max))

  /// Some sites cache only pages, and others only files.
  private static let paths = ["/", "/tercet.css"]
  /// Many sites sort the query or drop its tracking parameters.
  private static let untidyPath = "/?utm_source=tercet&b=1&a=1"
  private static let notCached = 230
  private static let cached = 231
  /// The headers of a browser that sites are known to hash. `tercet.vcl` adds a visitor's address.
  private static let browser = [
    ("User-Agent", "Mozilla/5.0 (Linux; Android 10; K) Mobile Safari/537.36"),
    ("Accept", "text/html,*/*;q=0.8"),
    ("Accept-Language", "de-DE,de;q=0.9,en;q=0.8"), ("Accept-Encoding", "gzip, deflate, br"),
  ].map { Setting($0, $1) }

  /// `tercet.vcl` writes the host of a real visit and of a purge in lower case, but not that of a probe's visit.
  ///
  /// - Parameter isAtPurgeAddress: whether the visits go to Varnish's address for purges, or to an ordinary port.
  init(host: String, isAtPurgeAddress: Bool) {
    self.host = host.lowercased()
    // An earlier `tercet.vcl` refuses this method there, so it neither purges nor fetches a real page.
    method = isAtPurgeAddress ? "GET " : "PURGE "
  }

  /// - Parameters:
  ///   - send: returns the status of each visit.
  ///   - purge: purges test pages as the cache's real pages are purged, and returns whether Varnish has accepted that.
  func verdict(
    isolation: isolated (any Actor)? = #isolation, send: ([PurgeText]) async throws(VarnishError) -> [Int],
    purge: ([PurgeRequest], Effort) async throws(VarnishError) -> Bool
  ) async throws(VarnishError) -> Verdict {
    let pages = Self.paths.map { PurgeRequest(host: host, path: $0) }
    let visits = pages.flatMap { page in PurgeRequest.schemes.map(page.by) + [Self.withCookie(page)] }
    let fetches = visits.map { request($0, visit: "fetch") }
    let looks = visits.map { request($0, visit: "look") }
    guard try await send(fetches).contains(Self.notCached) else { return .literalOnly }
    guard try await send(looks).contains(Self.cached) else { return .thorough }

    if try await purge(pages, .quick), try await !send(looks).contains(Self.cached) {
      // A bundle accepts an untidy address and leaves its page if the rules tidy only before a restart.
      let untidy = PurgeRequest(host: host, path: Self.untidyPath)
      _ = try await send([request(untidy.by("https"), visit: "fetch")])
      guard try await purge([untidy], .quick) else { return .quick }
      return try await send([request(untidy.by("https"), visit: "look")]) == [Self.cached]
        ? .thorough : .quick
    }

    _ = try await purge(pages, .thorough)
    guard let left = try await send(looks).firstIndex(of: Self.cached) else { return .thorough }
    return .pageStays(host + visits[left].path)
  }

  /// Purges test pages at Varnish's address for purges, and returns whether it has accepted that.
  func purge(
    _ pages: [PurgeRequest], effort: Effort, isolation: isolated (any Actor)? = #isolation,
    send: ([PurgeText]) async throws(VarnishError) -> [Int]
  ) async throws(VarnishError) -> Bool {
    guard effort == .quick else {
      return try await send(pages.flatMap(\.thorough).map { marked($0.head) }).allSatisfy { $0 == 200 }
    }
    // The pages follow another address: only the first of a bundle meets the site's rules without a restart.
    let bundled = ([PurgeRequest(host: host, path: "/tercet")] + pages).map { $0.as(.unchanged) }
    let bundle = PurgeBundle.bundles(of: bundled)[0]
    return bundle.status(by: try await send([marked(bundle.request())])[0]) == 200
  }

  /// The ban of only the test pages among those that `ban` matches.
  func restricting(_ ban: Ban) -> BanExpression {
    let own = BanExpression.Condition(field: "obj.http.x-tercet-probe", comparison: "==", argument: token)
    return BanExpression(conditions: [own] + ban.expression.conditions)
  }

  /// Other visits have no cookie, because many sites cache nothing for a visitor who has one.
  private static func withCookie(_ page: PurgeRequest) -> PurgeRequest {
    var visit = page.by("https")
    visit.headers.append(Setting("Cookie", "tercet=1"))
    return visit
  }

  private func request(_ page: PurgeRequest, visit: String) -> PurgeText {
    var page = page
    page.headers += Self.browser + [Setting("X-Tercet-Visit", visit)]
    var text = marked(page.head)
    text.method = method
    return text
  }

  private func marked(_ text: PurgeText) -> PurgeText {
    var text = text
    text.headers.append(("X-Tercet-Probe", token))
    return text
  }
}
