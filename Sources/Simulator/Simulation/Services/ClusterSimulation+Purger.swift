import Cluster

// MARK: Caches that cannot be flushed

extension ClusterSimulation {
  func addingPurger(to stack: Stack) -> Stack {
    guard hasPurger, stack.services.contains(where: { $0.name == ExampleStack.agent.service }) else {
      return stack
    }
    var stack = stack
    stack.purger = Purger(
      service: ProvidedService(name: "purger"), cache: ExampleStack.agent.service, port: 9090,
      sites: ["shop.test"])
    return stack
  }

  /// Describes a cache that is neither current nor replaced; nil if there is none.
  var cacheShortfall: String? {
    guard let state = newestState else { return "there is no state" }
    if let updated = state.services.first(where: { $0.1.leadsToFlush }) {
      return "the update of \(updated.0) has not led to a flush"
    }
    for cache in state.caches.values {
      let awaitsFlush =
        cache.awaitsFlush && !isKeptForVisitors(cache.name)
        || cache.isNew && (cache.outdatedBy != 0 || hasPurger && cache.task != nil)
      guard awaitsFlush || cache.position < state.purges.last, !mayStayStale(cache.name) else { continue }
      return "cache \(cache.name) is at \(cache.position) of \(state.purges.last)"
        + (awaitsFlush ? ", and not flushed" : "")
    }
    return nil
  }

  /// Only a cache that cannot be flushed may lack purges.
  func mayStayStale(_ cache: String) -> Bool { hasPurger && isKeptForVisitors(cache) }

  /// Whether the cache is reported as stale, and its pages are all that visitors can get: a service of its stack has no
  /// healthy container.
  private func isKeptForVisitors(_ cache: String) -> Bool {
    guard let state = newestState,
      reportedProblems.contains(where: { $0.code == .cacheStale && $0.subject == cache })
    else { return false }
    return state.services.contains { name, service in
      guard name.stack == ExampleStack.agent.stack, name != ExampleStack.work, !service.isJob,
        state.desiredTasks(of: service) > 0
      else { return false }
      return !machines.contains { $0.containers.running.contains { $0.isOf(name) && $0.isHealthy } }
    }
  }
}
