public import Cluster

/// Why Varnish could not be driven. No case holds the secret.
public enum VarnishError: QuotingError, Hashable {
  case unreachable(Endpoint, reason: String)
  case secretUnreadable(path: String)
  case secretRefused(Endpoint, path: String)
  case connectionLost(Endpoint, reason: String)
  case timedOut(Endpoint, milliseconds: Int)
  case unexpectedReply(Endpoint, status: Int)
  case takesNoPurges(Endpoint, status: Int)
  case purgeRefused(Endpoint, path: String, status: Int)
  case expressionRefused(String, reason: String)
  case unknownCache(String, hasSecret: Bool)
  /// A site's own VCL handles no `PURGE`. The status is 0 when Varnish itself did not answer.
  case rulesRefusePurges(Endpoint, site: String, status: Int)
  /// The step was carried out except for a part that this cache can never do.
  case mayBeStale(String)
  /// The step was carried out except for a URL whose purge the VCL refuses.
  case urlRefused(String)
  case tooManyRepeats

  public var text: FailureText {
    switch self {
    case .rulesRefusePurges(let endpoint, let site, PurgeReplyDecoder.notFromVarnish):
      "PURGE for \(site) at \(endpoint) is not answered by Varnish itself; check the purger's port, handle PURGE in vcl_recv with "
        + "return (purge) or a ban and synth(200), and keep X-Varnish in that response"
    case .rulesRefusePurges(let endpoint, let site, let status) where (300..<400).contains(status):
      "Varnish at \(endpoint) redirects PURGE for \(site) with \(status), so its pages stay; handle PURGE in vcl_recv "
        + "before the redirect, or remove the site from x-purger if it has no pages"
    case .rulesRefusePurges(let endpoint, let site, let status):
      // Visitors come from the cluster network too, so an ACL of its range would admit them.
      "Varnish at \(endpoint) answers \(status) to PURGE for \(site); give varnishd a listener that visitors cannot reach "
        + "(-a internal=:8081), accept PURGE only if local.socket == \"internal\", and set `port: 8081` in x-purger"
    case .mayBeStale(let reason), .urlRefused(let reason): FailureText(reason)
    case .tooManyRepeats: "32 MiB of purges are waiting to be repeated; newer ones follow within a minute"
    case .unreachable(let endpoint, let reason):
      "Varnish cannot be reached at \(endpoint): \(reason); check that it runs and listens there"
    case .secretUnreadable(let path):
      "the secret of Varnish's command line cannot be read from \(path); check the path and its mode"
    case .secretRefused(let endpoint, let path):
      "Varnish's command line at \(endpoint) refuses the secret in \(path); name the file given to varnishd -S"
    case .connectionLost(let endpoint, let reason):
      "the connection to Varnish at \(endpoint) was lost: \(reason)"
    case .timedOut(let endpoint, let milliseconds):
      "Varnish at \(endpoint) did not answer for \(milliseconds) ms"
    case .unexpectedReply(let endpoint, let status):
      "the server at \(endpoint) answers \(status), unlike Varnish's command line; check varnishd -T"
    case .takesNoPurges(let endpoint, let status):
      "the server at \(endpoint) is not a Varnish that accepts purges (it answers \(status) to a probe): include "
        + "tercet.vcl before other rules and start varnishd with -a tercet=\(endpoint)"
    case .purgeRefused(let endpoint, let path, let status):
      "Varnish at \(endpoint) answered \(status) to PURGE \(path); include tercet.vcl and start varnishd with "
        + "-a tercet=\(endpoint)"
    case .unknownCache(let name, let hasSecret):
      hasSecret
        ? "there is no cache \(name) on this node at present"
        : "cache \(name) runs in a container, and this node has no secret for it; set caches.secret in tercetd.yaml"
    case .expressionRefused(let expression, let reason):
      "Varnish rejects the ban '\(expression)': \(quoting: reason)"
    }
  }
}
