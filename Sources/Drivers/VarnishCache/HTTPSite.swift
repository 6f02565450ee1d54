import Cluster

/// How a site's own VCL answers a `PURGE` for one host. Only "purged" and "not cached" show that purging works: a
/// redirect of the probe means that the VCL redirects every purge.
struct HTTPSite: Sendable {
  enum Acceptance: Equatable {
    case always
    /// The site answers 400 to a purge without the headers that it expects, as Magento's VCL does.
    case withHeaders
    case refused(status: Int)
  }

  let host: String
  let acceptance: Acceptance
  /// The schemes with which the VCL accepts a purge too. It may cache a page for each.
  private(set) var schemes: [String] = []
  /// Whether the VCL has a rule for keys; missing until it was needed.
  var keyRules: [KeyRule: Bool] = [:]

  private static let probePath = "/.tercet/probe"

  init(probing host: String, with client: HTTPPurgeClient) async throws(VarnishError) {
    self.host = host
    let probe = PurgeRequest(host: host, path: Self.probePath)
    let status = try await client.status(of: probe)
    if SiteAnswer.isPurged(status) {
      acceptance = .always
      for case let scheme? in PurgeRequest.schemes
      where SiteAnswer.isPurged(try await client.status(of: probe.by(scheme))) {
        schemes.append(scheme)
      }
      return
    }
    acceptance = status == 400 ? .withHeaders : .refused(status: status)
  }

  /// Whether the VCL has a rule for keys. A VCL without such a rule purges the URL and answers 200 too, so only
  /// another status or reason phrase is evidence, such as "Invalidated 0 objects" in the example of vmod xkey.
  func probe(_ rule: KeyRule, with client: HTTPPurgeClient) async throws(VarnishError) -> Bool {
    var probe = PurgeRequest(host: host, path: Self.probePath)
    let bare = try await client.answer(to: probe)
    switch rule {
    case .header(let name): probe.headers = [Setting(name, "tercet-probe")]
    case .purgeByID:
      // The answer is no evidence if it changes with any path, as when the reason repeats the URL.
      probe.path = "/@@tercet/tercet-probe"
      guard try await client.answer(to: probe) == bare else { return false }
      probe.path = "/@@purgebyid/tercet-probe"
    }
    let tagged = try await client.answer(to: probe)
    return SiteAnswer.isPurged(tagged.status) && tagged != bare
  }

  /// The refusal, or nil if the VCL accepts purges.
  func refusal(at endpoint: Endpoint) -> VarnishError? {
    guard case .refused(let status) = acceptance else { return nil }
    return .rulesRefusePurges(endpoint, site: host, status: status)
  }
}
