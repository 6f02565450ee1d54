import Cluster
import Timing

/// The headers that this node's zone endpoint and purger have dropped in the last hour.
struct DroppedHeaders: Sendable {
  private var recent: [(header: DroppedHeader, until: Instant)] = []

  private static let shownFor = Duration.seconds(3_600)
  /// Clients choose the names, so the oldest make room.
  private static let capacity = 10

  /// Returns whether it is new.
  mutating func note(_ header: DroppedHeader, at now: Instant) -> Bool {
    if let place = recent.firstIndex(where: { $0.header == header }) {
      recent[place].until = now + Self.shownFor
      return false
    }
    recent = recent.suffix(Self.capacity - 1) + [(header, now + Self.shownFor)]
    return true
  }

  /// Forgets old headers and those that a deploy has listed since.
  mutating func prune(_ state: State, at now: Instant) {
    recent.removeAll { header, until in
      guard until > now else { return true }
      guard let stack = header.stack else { return false }
      guard let purger = state.purgers[stack] else { return true }
      return header.reason == .unlisted && (purger.headers ?? []).contains(header.name.lowercased())
    }
  }

  func problems(on node: String) -> [Problem] {
    recent.map { header, _ in
      let purge =
        "a purge at " + (header.stack.map { "the purger of \($0)" } ?? "the zone endpoint of \(node)")
      let key = header.stack == nil ? "purge.headers in tercetd.yaml" : "`headers` in x-purger"
      return switch header.reason {
      case .unlisted:
        Problem(
          .purgeHeaderUnlisted,
          "\(purge) had the header \(header.name), which was dropped; if the VCL needs it, add it to \(key)",
          subject: header.name)
      case .unfit:
        Problem(
          .purgeIneffective,
          "\(purge) lost its header \(header.name), so its pages may stay; send at most "
            + "\(PurgeHeaders.maximumBytes) bytes of UTF-8 text in the listed headers",
          subject: header.name)
      }
    }
  }
}
