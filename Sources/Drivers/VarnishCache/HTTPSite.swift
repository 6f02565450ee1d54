import Cluster

/// How a site's own VCL answers a `PURGE` for one host. Only "purged" and "not cached" show that purging works: a
/// redirect of the probe means that the VCL redirects every purge.
struct HTTPSite: Sendable {
  enum Acceptance: Equatable {
    case always
    /// It answers 400 to a bare purge, and accepts one with the listed headers, as Magento's VCL does.
    case withHeaders
    case refused(status: Int)
  }

  let host: String
  let acceptance: Acceptance
  /// The schemes with which the VCL accepts a purge too. It may cache a page for each.
  private(set) var schemes: [String] = []

  init(probing host: String, listed: [String], with client: HTTPPurgeClient) async throws(VarnishError) {
    self.host = host
    var probe = PurgeRequest(host: host, path: "/.tercet/probe")
    let status = try await client.status(of: probe)
    if SiteAnswer.isPurged(status) {
      acceptance = .always
      for case let scheme? in PurgeRequest.schemes
      where SiteAnswer.isPurged(try await client.status(of: probe.by(scheme))) {
        schemes.append(scheme)
      }
      return
    }
    probe.headers = listed.map { Setting($0, "tercet-probe") }
    let needsHeaders =
      status == 400 && !listed.isEmpty ? SiteAnswer.isPurged(try await client.status(of: probe)) : false
    acceptance = needsHeaders ? .withHeaders : .refused(status: status)
  }

  /// Nil if the VCL accepts purges.
  func refusal(at endpoint: Endpoint) -> VarnishError? {
    guard case .refused(let status) = acceptance else { return nil }
    return .rulesRefusePurges(endpoint, site: host, status: status)
  }
}
