import Cluster
import Timing

extension Controllers {
  /// A cache or a container that hangs must not keep the other caches stale.
  private static let longestFlushWait = Duration.seconds(30)

  /// Flushes the caches of a stack whose update has finished. One goes at a time, so that the backends do not get the
  /// misses of all caches at once.
  mutating func decideUpdateFlushes(_ input: ControllerInput, _ pass: inout ControllerPass) {
    var decided: [String] = []
    for cache in input.state.caches.values where cache.awaitsFlush {
      guard let service = cache.task.flatMap({ input.state.tasks[$0]?.service }) else { continue }
      if let backend = input.backendThatIsDown(behind: service) {
        noteHeldFlush(of: cache, backend: backend, &pass)
        continue
      }
      let stack = service.stack
      guard !decided.contains(stack) else { continue }
      decided.append(stack)
      let mustWait = isFlushing(stack, input) || hasFormerContainers(stack, input)
      if !mustWait || timers.hasHeld(.flushIsNext(cache: cache.name), for: Self.longestFlushWait, &pass) {
        pass.propose(.flushCache(cache.name))
      }
    }
  }

  private mutating func noteHeldFlush(of cache: Cache, backend: String, _ pass: inout ControllerPass) {
    guard timers.hasHeld(.flushIsHeld(cache: cache.name), for: ControllerInput.backendPatience, &pass) else {
      return
    }
    let text =
      "cache \(cache.name) may serve pages from before an update: it is not flushed until \(backend) serves again; "
      + "see `tercet status`"
    pass.note(.cacheStale, FailureText(text), subject: cache.name, node: cache.node)
  }

  /// A cache that cannot be flushed does not count: `replaceStaleCaches` keeps its own order.
  private func isFlushing(_ stack: String, _ input: ControllerInput) -> Bool {
    input.state.caches.values.contains { cache in
      guard input.state.stack(of: cache) == stack, input.silence(of: cache.node) < settings.suspectAfter,
        let report = input.report(of: cache)
      else { return false }
      return cache.isFlushing(by: report) && report.isReachable && report.gap == nil
    }
  }

  /// A container of the former version could fill a cache again, over a connection that the cache keeps open.
  private func hasFormerContainers(_ stack: String, _ input: ControllerInput) -> Bool {
    input.index.orphans.contains { node, report in
      guard let service = report.identity?.service, service.stack == stack else { return false }
      return input.silence(of: node) < settings.suspectAfter && !input.state.isCache(service)
    }
  }
}
