import Cluster

/// One step of the log as HTTP `PURGE` requests.
struct HTTPPurgePlan {
  private(set) var requests: [PurgeRequest] = []
  /// The requests with headers for the site's VCL.
  private(set) var forwarded: [PurgeRequest] = []
  /// The purges by key that need a `KeyRule`. A header of those requests may carry them out.
  private(set) var keys = Set<Purge>()
  /// The part of the step that no `PURGE` of an address expresses, such as "a ban"; nil if there is none.
  private(set) var inexpressible: String?
  /// The `requests` whose purges have named their host.
  private var withHost = Set<PurgeRequest>()

  /// - Parameter hosts: used for an address that names no host.
  init(_ step: CacheAction.Step, hosts: [String]) {
    guard case .purge(let purges, _) = step else {
      inexpressible = "the flush after unknown or lost purges"
      return
    }
    var known = Set<PurgeRequest>()
    for case .address(let host, let path) in purges where isAddress(path) {
      let all = (host.map { [$0] } ?? hosts).filter(isPrintable).map { PurgeRequest(host: $0, path: path) }
      requests += all.filter { known.insert($0).inserted }
      if host != nil { withHost.formUnion(all) }
    }
    // The purger commits `/@@purgebyid/KEY` both as a key and as the address that a site's own VCL acts on.
    let forwardedKeys = Set(requests.compactMap { Self.key(in: $0.path) })
    for purge in purges {
      switch purge {
      case .ban: inexpressible = purge == .everything ? "a flush" : "a ban"
      case .key(let key, _) where !forwardedKeys.contains(key): keys.insert(purge)
      case .flush: inexpressible = "a flush"
      case .request(let request): forwarded += request.requests(sites: hosts)
      case .key, .address: break
      }
    }
  }

  func namesHost(_ request: PurgeRequest) -> Bool { withHost.contains(request) }

  /// Whether an address may have come with a request with headers, which then does the work. Such a request brings
  /// several forms of its path, unless the path is `/`.
  func isAccompanied(_ address: PurgeRequest) -> Bool {
    forwarded.contains { $0.host == address.host && ($0.path != "/" || address.path == "/") }
  }

  private static func key(in path: String) -> String? {
    guard path.hasByte(UInt8(ascii: "@")), let marker = path.firstRange(of: "/@@purgebyid/") else {
      return nil
    }
    return String(path[marker.upperBound...].prefix { $0 != "/" && $0 != "?" })
  }
}
