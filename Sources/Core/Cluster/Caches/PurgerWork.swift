package import Raft

/// The next purges of a cache that takes only HTTP `PURGE`.
///
/// Such a cache has to be flushed in place of a ban or a key, and its task has to be replaced if the VCL has no rule for
/// a flush. That is too much for a purge of another stack's pages, so this decides whose purge it is.
package struct PurgerWork {
  /// The result of a ban or a key that needs a flush, on a cache that cannot be flushed.
  package enum Flush: Sendable {
    /// The purge is for this cache, so its task is replaced.
    case required
    /// A zone endpoint has received the purge, which may be any stack's. The status tells that it was left out.
    case optional
  }

  package private(set) var purges: [Purge] = []
  /// The flush, or nil without bans and keys.
  package private(set) var flush: Flush?
  package private(set) var through: Index = 0

  /// Takes the first batches. It stops before a batch that would leave open which kind of flush is missing.
  package init(_ batches: some Sequence<PurgeQueue.Batch>, for cache: Cache, in state: State) {
    let stack = state.stack(of: cache)
    let sites = (state.purger(of: cache)?.sites ?? []).map(Purge.site(ofHost:))
    for batch in batches {
      let isShared = batch.sender == PurgeQueue.Sender(stack: nil) && state.stacks.count > 1
      let isForeign = batch.sender?.stack != nil && batch.sender?.stack != stack
      var own: [Purge] = []
      var needed: Flush?
      for purge in state.purges(batch.purges, for: cache) {
        switch purge {
        case .ban, .key:
          let site = purge.site
          guard !isForeign, site.map(sites.contains) ?? true else { continue }
          needed = isShared && site == nil ? needed ?? .optional : .required
        case .address, .request, .flush: break
        }
        own.append(purge)
      }
      if let flush, let needed, flush != needed { return }
      purges += own
      flush = flush ?? needed
      through = batch.index
    }
  }
}

extension Purge {
  /// The only site whose pages an address or a ban can remove; nil if the purge names none.
  package var site: String? {
    switch self {
    case .address(let host, _): return host.map(Self.site(ofHost:))
    case .ban(let expression):
      // A ban that an earlier release has accepted may not parse any more. It then concerns every site.
      let conditions = (try? BanExpression(parsing: expression))?.conditions ?? []
      let test = conditions.first { $0.field.lowercased() == "obj.http.x-host" && $0.comparison == "==" }
      return test.map { Self.site(ofHost: $0.argument) }
    case .key, .request, .flush: return nil
    }
  }

  /// A host in lower case and without its port, either of which a VCL may normalize.
  package static func site(ofHost host: String) -> String { String(host.lowercased().prefix { $0 != ":" }) }
}
