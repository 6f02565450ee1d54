import APIDocuments

/// The reachable caches of some stacks have been flushed or replaced after an update.
struct UpdateFlushGoal: Goal {
  /// Updates that began before this entry are not waited for.
  let index: UInt64
  /// The updated services, as `stack/service`.
  let services: [String]

  private func isOwn(stack: String) -> Bool { services.contains { $0.hasPrefix(stack + "/") } }

  private func pending(in report: ProgressReport) -> [CacheStatus] {
    report.caches.filter { cache in
      guard let stack = cache.stack, let update = cache.pendingUpdate else { return false }
      return update >= index && isOwn(stack: stack)
    }
  }

  func progress(in report: ProgressReport) -> Progress {
    let reachable = pending(in: report).filter(\.reachable)
    guard !reachable.isEmpty else {
      return (report.stacksStoppingCaches ?? []).contains(where: isOwn(stack:)) ? .moving : .done
    }
    if let hold = hold(in: report) { return hold }
    let progress = reachable.map { [$0].progress(towards: $0.pendingUpdate ?? index) }
    return progress.first { $0 != .moving } ?? .moving
  }

  /// The progress, or nil unless a flush is held. The backend that holds it may be about to serve again, so
  /// the goal is only halted.
  func hold(in report: ProgressReport) -> Progress? {
    let reasons = pending(in: report).filter(\.reachable).compactMap(\.heldFlush)
    return reasons.isEmpty ? nil : .halted(reasons.joined(separator: "\n"))
  }

  func warnings(in report: ProgressReport) -> [String] {
    pending(in: report).map { "cache \($0.name) is \(PurgeGoal.unreachable)" }
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    pending(in: report).map {
      .init(name: "cache \($0.name)", text: $0.gap == nil ? "to be flushed" : $0.replacementText)
    }
  }
}
