import APIDocuments
package import Cluster
import Foundation

extension PurgeTarget {
  /// The purges for a request to a stack's purger. The caller's host is the purger's own name and is ignored.
  ///
  /// These are the zone endpoint's purges plus those of kitconcept/cluster-purger, which forwards the path to each site
  /// whatever it means, percent-decoded and without its query.
  package static func purges(target: String, forPurgerOf sites: [String]) throws(Refusal) -> [Purge] {
    guard let path = path(of: target) else { throw .notAnAddress }
    let sites = PurgeSites(all: sites)
    let bare = String(decoding: path.utf8.prefix { $0 != UInt8(ascii: "?") }, as: UTF8.self)
    let decoded = (bare.removingPercentEncoding ?? bare).asRequested
    var all = try purges(target: path, host: nil, names: EndpointNames([], port: 0), sites: sites)
    for spelling in [path, bare, decoded] where spelling.utf8.count <= Purge.maximumPathBytes {
      all += sites.hosts(for: nil).map { .address(host: $0, path: spelling) }
    }
    var known = Set<Purge>()
    return all.filter { known.insert($0).inserted }
  }
}
