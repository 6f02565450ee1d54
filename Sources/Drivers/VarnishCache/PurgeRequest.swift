import Cluster

/// One address to purge. The host must be the one under which it is cached.
struct PurgeRequest: Hashable, Sendable {
  var host: String
  var path: String

  /// Compares bytes, as `Purge` does.
  static func == (one: PurgeRequest, other: PurgeRequest) -> Bool {
    one.path.hasBytes(of: other.path) && one.host.hasBytes(of: other.host)
  }

  var head: PurgeText { PurgeText(path: path, headers: [("Host", host)]) }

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
