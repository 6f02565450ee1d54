import APIDocuments
import Cluster

/// The sites and stacks that purges name.
struct PurgeScope {
  private var hosts: Set<String> = []
  private var stacks: Set<String> = []
  /// A purge names neither a site nor a stack.
  private var isUnlimited = false
  private var hasBanOrKey = false
  /// The hosts that bans test for.
  private var bannedHosts: Set<String> = []
  private var hasOnlyBansOfHosts = true

  init(_ purges: [Purge]) {
    for purge in purges {
      if case .flush(let stack) = purge {
        stacks.insert(stack)
      } else if let host = purge.site {
        hosts.insert(host)
      } else {
        isUnlimited = true
      }
      if case .ban = purge, let host = purge.site {
        bannedHosts.insert(host)
      } else {
        hasOnlyBansOfHosts = false
      }
      switch purge {
      case .ban, .key: hasBanOrKey = true
      case .address, .request, .flush: break
      }
    }
  }

  /// Whether the cache may hold a page that is purged. Only a purger tells a cache's sites.
  func concerns(_ cache: CacheStatus) -> Bool {
    guard !isUnlimited, let stack = cache.stack else { return true }
    if stacks.contains(stack) { return true }
    guard let sites = cache.sites else { return !hosts.isEmpty }
    return sites.contains { hosts.contains(Purge.site(ofHost: $0)) }
  }

  /// Whether the cache gets none of the purges.
  func skips(_ cache: CacheStatus) -> Bool {
    hasOnlyBansOfHosts && !bannedHosts.contains(where: cache.getsBans(for:))
  }

  /// The host of a ban that all caches skip; nil if there is none. Without any cache, no page can stay.
  func bannedHost(missing caches: [CacheStatus]) -> String? {
    guard !caches.isEmpty else { return nil }
    return bannedHosts.sorted().first { host in !caches.contains { $0.getsBans(for: host) } }
  }

  func mayReplaceCaches(of stack: String) -> Bool { hasBanOrKey || stacks.contains(stack) }
}

extension CacheStatus {
  /// `PurgerWork` makes this choice on the cache's node.
  fileprivate func getsBans(for host: String) -> Bool {
    httpOnly != true || (sites ?? []).map(Purge.site(ofHost:)).contains(host)
  }
}
