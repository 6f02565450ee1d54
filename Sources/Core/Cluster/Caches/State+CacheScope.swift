// Which caches a purge, a flush or a restore concerns.

extension State {
  /// The cache's stack, or nil for a node's own cache.
  public func stack(of cache: Cache) -> String? { cache.task.flatMap { tasks[$0]?.service.stack } }

  /// The purges that a cache has to apply, with `Purge.everything` in place of a flush of its stack.
  public func purges(_ all: [Purge], for cache: Cache) -> [Purge] {
    let own = stack(of: cache)
    return all.compactMap { purge in
      switch purge {
      case .address, .ban, .key: purge
      case .flush(let stack): own == nil || own == stack ? .everything : nil
      case .request(let request): request.stack == own || isForSite(request, of: cache) ? purge : nil
      }
    }
  }

  /// Whether a zone endpoint's request is for one of the sites of a stack's cache, and that cache can take it.
  private func isForSite(_ request: ForwardedPurge, of cache: Cache) -> Bool {
    guard let purger = stack(of: cache).flatMap({ purgers[$0] }), purger.isConcerned(by: request) else {
      return false
    }
    return httpPurger(of: cache) != nil || purger.allowsFlush(by: request.headers)
  }

  /// Flushes the caches that may hold pages of a stack whose data was replaced.
  ///
  /// - Parameter source: the stack that the data was copied from, whose pages are unchanged.
  mutating func flushCaches(afterRestoring stack: String, from source: String? = nil) {
    let concerned = featureLevel >= .flushesStacks ? stacksThatMayCache(stack) : nil
    flushCaches { own in
      guard let own else { return true }
      return own != source && concerned?.contains(own) ?? true
    }
  }

  /// - Parameter isConcerned: gets a cache's stack, or nil for a node's own cache.
  mutating func flushCaches(where isConcerned: (String?) -> Bool = { _ in true }) {
    for (name, cache) in caches where isConcerned(stack(of: cache)) {
      caches.update(name) { $0.beginFlush(at: appliedIndex) }
    }
  }

  /// The stacks whose caches may hold pages of a stack, sorted.
  ///
  /// The state does not show a cache's backends, so another stack is spared only on evidence that it is a site of its
  /// own. Two facts speak for that: it has its own database, and `origin` has its own caches, which must not be chained.
  /// Stacks that share a network, as with a common proxy, need both facts.
  func stacksThatMayCache(_ origin: String) -> [String] {
    let caching = Set(services.keys.filter(isCache).map(\.stack))
    let originNetworks = networks(ofStack: origin)
    return caching.sorted().filter { stack in
      if stack == origin || usesData(of: origin, in: stack) { return true }
      let hasDatabase = databases.values.contains { $0.stack == stack }
      let isCachedElsewhere = caching.contains(origin)
      let isSeparate =
        networks(ofStack: stack).isDisjoint(with: originNetworks)
        ? hasDatabase || isCachedElsewhere : hasDatabase && isCachedElsewhere
      return !isSeparate
    }
  }

  /// Whether a service of `stack` is on a network of one of the origin's databases, or mounts one of its volumes.
  private func usesData(of origin: String, in stack: String) -> Bool {
    let databaseNetworks = databases.values.filter { $0.stack == origin }
      .flatMap { $0.specification.service?.networks ?? [] }
    let sources =
      volumes.values.filter { $0.stack == origin }.map(\.specification.source)
      + sharedVolumes.values.filter { $0.stack == origin }.map(\.source)
    return !networks(ofStack: stack).isDisjoint(with: databaseNetworks)
      || services.users(of: sources).contains { $0.stack == stack }
  }

  private func networks(ofStack stack: String) -> Set<String> {
    Set(
      services.filter { $0.0.stack == stack }.flatMap { $0.1.specification.template.networks(inStack: stack) }
    )
  }
}
