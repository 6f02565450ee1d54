import APIDocuments

/// All reachable caches have applied a purge. The others apply it when they return; `waitsForAll` waits for
/// them too.
struct PurgeGoal: Goal {
  /// The text for an unreachable cache, which may still be serving.
  static let unreachable =
    "not reachable; it is purged as soon as it is, and may serve the old page until then"

  let index: UInt64
  var waitsForAll = false

  func progress(in report: ProgressReport) -> Progress {
    report.caches.allSatisfy { $0.position >= index || !$0.reachable && !waitsForAll } ? .done : .moving
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    report.caches.map { cache in
      let text =
        cache.position >= index
        ? "purged" : cache.reachable ? "behind" : Self.unreachable
      return .init(name: cache.name, text: text)
    }
  }

  /// Caches that lack the purge.
  func behind(in report: ProgressReport) -> [String] {
    report.caches.filter { $0.position < index }.map(\.name)
  }
}
