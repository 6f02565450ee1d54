import Cluster

/// One address to purge. The host must be the one under which it is cached.
struct PurgeRequest: Hashable, Sendable {
  /// How the purge meets the site's `vcl_recv`; the values of `X-Tercet-As` in `tercet.vcl`.
  enum Role: String {
    /// The request skips the site's rules. Without `tercet.vcl` it is an ordinary `PURGE`.
    case literal
    /// The request removes the page that a visitor with these headers would get.
    case visitor
    /// The request acts like a visitor by HTTPS, but the answer is `rewritten` unless the address is looked
    /// up as it is written.
    case unchanged
    /// The site's own `PURGE` rule gets it.
    case purge
    /// The request purges nothing, and asks what the site's rules make of the address.
    case locate
  }

  var host: String
  var path: String
  var role = Role.literal
  var headers: [Setting] = []

  /// Compares bytes, as `Purge` does.
  static func == (one: PurgeRequest, other: PurgeRequest) -> Bool {
    one.path.hasBytes(of: other.path) && one.host.hasBytes(of: other.host) && one.role == other.role
      && one.headers.hasBytes(of: other.headers)
  }

  var head: PurgeText {
    var text = PurgeText(path: path, headers: [("Host", host)])
    if role != .literal { text.headers.append(("X-Tercet-As", role.rawValue)) }
    if role == .unchanged { text.headers.append((Self.schemeHeader, "https")) }
    for header in headers { text.headers.append((header.name, header.value)) }
    return text
  }

  var byteCount: Int { host.utf8.count + path.utf8.count + headers.byteCount }

  func `as`(_ role: Role) -> PurgeRequest {
    PurgeRequest(host: host, path: path, role: role, headers: headers)
  }

  // MARK: Schemes

  /// The values of a proxy's `X-Forwarded-Proto` header; nil if there is no proxy. A purge does not name the
  /// scheme, and many sites cache a page for each.
  static let schemes: [String?] = [nil, "https", "http"]
  private static let schemeHeader = "x-forwarded-proto"

  /// A scheme that the client has named stays.
  func by(_ scheme: String?) -> PurgeRequest {
    guard let scheme, headers[Self.schemeHeader] == nil else { return self }
    return PurgeRequest(
      host: host, path: path, role: role, headers: headers + [Setting(Self.schemeHeader, scheme)])
  }

  /// The purges that remove the page for visitors by any scheme.
  var visitors: [PurgeRequest] { Self.schemes.map(self.as(.visitor).by).withoutRepeats }

  /// The purges that remove the page whatever the site's rules make of its address and scheme.
  var thorough: [PurgeRequest] { [self.as(.literal)] + visitors }

  /// The answer to an `unchanged` purge that needs the `thorough` ones.
  static let rewritten = 412

  /// Succeeds like any other purge if `tercet.vcl` is included before the site's own rules.
  static let probe = PurgeRequest(host: "tercet", path: "/")

  /// The answer of a Varnish that has no `xkey`.
  static let withoutKeys = 501

  /// One request that purges a group of keys.
  static func keys(_ keys: [String], soft: Bool) -> PurgeText {
    let name = soft ? "xkey-softpurge" : "xkey-purge"
    return PurgeText(path: "/", headers: [("Host", "tercet"), (name, keys.joined(separator: " "))])
  }

  /// Splits keys into groups that each fit in one request.
  static func groups(of keys: [String]) -> [[String]] {
    var groups: [[String]] = []
    var bytes = longestKeys
    for key in keys {
      if bytes + key.utf8.count > longestKeys {
        groups.append([])
        bytes = 0
      }
      groups[groups.count - 1].append(key)
      bytes += key.utf8.count + 1
    }
    return groups
  }

  /// The bytes in one header: half of Varnish's limit (`http_req_hdr_len`).
  private static let longestKeys = 4_000
}

extension ForwardedPurge {
  /// One request for each of the purge's hosts; none if no request can carry the purge.
  func requests(sites: [String]) -> [PurgeRequest] {
    guard isAddress(path), headerDiagnostic == nil else { return [] }
    return (host.map { [$0] } ?? sites).filter(isPrintable).map {
      PurgeRequest(host: $0, path: path, headers: headers)
    }
  }
}

extension [PurgeRequest] {
  /// The requests, in the order of their first occurrence.
  var withoutRepeats: [PurgeRequest] {
    var known = Set<PurgeRequest>()
    return filter { known.insert($0).inserted }
  }
}

/// The meaning of the status with which a site's own VCL answers a `PURGE`.
enum SiteAnswer {
  /// Older VCL answers 404 for a page that is not cached.
  static func isPurged(_ status: Int) -> Bool { (200..<300).contains(status) || status == 404 }

  /// Varnish caches nothing under an address that it redirects, declares gone or cannot parse.
  /// A 400 to a request with headers is more likely the VCL's refusal of those.
  static func leavesNoPage(_ status: Int, after request: PurgeRequest) -> Bool {
    if status == 400 { return request.headers.isEmpty }
    return isPurged(status) || (300..<400).contains(status) || status == 410 || status == 414
  }
}
