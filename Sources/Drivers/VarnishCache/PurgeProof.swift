import Cluster

/// Finds out how a site's pages have to be purged, by caching pages as visitors do and purging them.
///
/// `tercet.vcl` makes up the pages of a probe, and keeps them apart from the site's. So the site's own rewriting and
/// hashing apply, but no backend is asked and no real page is purged.
struct PurgeProof {
  enum Verdict: Hashable {
    /// This `tercet.vcl` is an earlier one, which takes no purge through the site's rules.
    case literalOnly
    /// One `unchanged` purge removes the page for every scheme, also in a bundle.
    case unchanged
    /// Only the `thorough` purges remove it, or the site caches no page of the probe.
    case thorough
    /// The page at this address was still cached after the `thorough` purges.
    case pageStays(String)
  }

  let host: String
  private let token = String(UInt64.random(in: .min ... .max))

  /// Some sites cache only pages, and others only files.
  private static let paths = ["/", "/tercet.css"]
  /// Many sites sort the query or drop its tracking parameters.
  private static let untidyPath = "/?utm_source=tercet&b=1&a=1"
  private static let notCached = 230
  private static let cached = 231
  /// The headers of a browser that sites are known to hash.
  private static let browser = [
    ("User-Agent", "Mozilla/5.0 (Linux; Android 10; K) Mobile Safari/537.36"),
    ("Accept", "text/html,*/*;q=0.8"),
    ("Accept-Language", "de-DE,de;q=0.9,en;q=0.8"), ("Accept-Encoding", "gzip, deflate, br"),
    ("X-Forwarded-For", "192.0.2.1"),
  ].map { Setting($0, $1) }

  /// `tercet.vcl` writes the host of a real visit and of a purge in lower case, but not that of a probe's visit.
  init(host: String) { self.host = host.lowercased() }

  func verdict(
    isolation: isolated (any Actor)? = #isolation, send: ([PurgeText]) async throws(VarnishError) -> [Int]
  ) async throws(VarnishError) -> Verdict {
    let pages = Self.paths.map { PurgeRequest(host: host, path: $0) }
    let visits = pages.flatMap { page in PurgeRequest.schemes.map(page.by) }
    let fetches = visits.map { request($0, visit: "fetch") }
    let looks = visits.map { request($0, visit: "look") }
    guard try await send(fetches).contains(Self.notCached) else { return .literalOnly }
    guard try await send(looks).contains(Self.cached) else { return .thorough }

    if try await bundleAccepts(pages, send: send), try await !send(looks).contains(Self.cached) {
      return try await bundleMissesRewriting(send: send) ? .thorough : .unchanged
    }

    _ = try await send(pages.flatMap(\.thorough).map { marked($0.head) })
    guard let left = try await send(looks).firstIndex(of: Self.cached) else { return .thorough }
    return .pageStays(host + visits[left].path)
  }

  /// Purges the pages behind another address: only the first of a bundle meets the site's rules without a restart.
  private func bundleAccepts(
    _ pages: [PurgeRequest], isolation: isolated (any Actor)? = #isolation,
    send: ([PurgeText]) async throws(VarnishError) -> [Int]
  ) async throws(VarnishError) -> Bool {
    let bundled = ([PurgeRequest(host: host, path: "/tercet")] + pages).map { $0.as(.unchanged) }
    let bundle = PurgeBundle.bundles(of: bundled)[0]
    return bundle.status(by: try await send([marked(bundle.request())])[0]) == 200
  }

  /// Whether a bundle accepts an untidy address and leaves its page, as when the rules tidy only before a restart.
  private func bundleMissesRewriting(
    isolation: isolated (any Actor)? = #isolation, send: ([PurgeText]) async throws(VarnishError) -> [Int]
  ) async throws(VarnishError) -> Bool {
    let page = PurgeRequest(host: host, path: Self.untidyPath)
    _ = try await send([request(page.by("https"), visit: "fetch")])
    guard try await bundleAccepts([page], send: send) else { return false }
    return try await send([request(page.by("https"), visit: "look")]) == [Self.cached]
  }

  private func request(_ page: PurgeRequest, visit: String) -> PurgeText {
    var page = page
    page.headers += Self.browser + [Setting("X-Tercet-Visit", visit)]
    var text = marked(page.head)
    text.method = "GET "
    return text
  }

  private func marked(_ text: PurgeText) -> PurgeText {
    var text = text
    text.headers.append(("X-Tercet-Probe", token))
    return text
  }
}
