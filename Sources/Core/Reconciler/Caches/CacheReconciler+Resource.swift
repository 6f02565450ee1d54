import Cluster
import Timing

extension CacheReconciler: ResourceReconciler {
  mutating func take(_ observation: Observation, at now: Instant) -> Bool {
    switch observation {
    case .cache(let seen):
      return observe(seen)
    case .unavailable(.cache, let reason):
      loseCaches()
      outages.begin(.cache, reason: reason)
      return true
    default:
      return false
    }
  }

  mutating func plan(_ pass: Pass, _ state: State, _ desired: inout [Action]) {
    purge(state, at: pass.now, &desired)
  }

  mutating func didEnd(_ action: Action, _ result: ActionResult, at now: Instant) {
    guard case .cache(let action) = action else {
      preconditionFailure("the cache reconciler started another resource's action")
    }
    switch result {
    case .done, .replaced: didFinish(action)
    case .partial(let reason): noteGap(in: action, reason, isRefusal: false, at: now)
    // The step is not repeated: the VCL would refuse the URL again.
    case .refused(let reason): noteGap(in: action, reason, isRefusal: true, at: now)
    case .lacksImage: preconditionFailure("a purge needs no image")
    case .failed: break
    }
  }
}

extension Action {
  /// Purges and flushes share a key: if one fails, so would the other.
  static func retryKey(ofCache name: String) -> RetryKey { RetryKey(target: .cache(name), word: "purge") }
}
