import Cluster

// Keeps visitors' purges away from the tasks. Every request reaches a task from the cluster network, so a cache that
// allows purges from private addresses would take anybody's.

extension Rendering {
  /// VCL in the field also knows `PURGEKEYS`, `SOFTPURGE`, `FULLBAN` and `REFRESH`. No registered method has these words.
  private static let isPurge = "{ method -i -m sub PURGE BAN REFRESH }"
  private static let purgeRefusal =
    "return \(page(405, "This site takes no purges from visitors.")) "
    + "hdr allow 'GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS'"

  /// The rules that refuse purges for a published port.
  @Lines func refusePurges(at frontend: Balancing.Frontend) -> [String] {
    if !frontend.allowsPurges { respond(Self.purgeRefusal, if: Self.isPurge) }
  }

  /// The rules that refuse purges for the routes by host name, after `chooseRoute`.
  @Lines var refuseRoutedPurges: [String] {
    let allowing = balancing.routed.filter(\.allowsPurges).map { Route($0).id }
    acl("allows_purges var(txn.route) -m str", allowing)
    respond(Self.purgeRefusal, if: Self.isPurge + (allowing.isEmpty ? "" : " !allows_purges"))
  }
}
