import Cluster
import Timing

/// Actions that succeeded in another way than requested. Operators see them for an hour.
struct Notices: Sendable {
  private struct Notice: Hashable, Sendable {
    var message: FailureText
    var count: Int
    var until: Instant
  }

  /// The latest notice for each target.
  private var notices = SortedMap<Action.Target, Notice>()

  private static let shownFor = Duration.seconds(3_600)
  /// Reports are frequent, and a message may quote user input.
  private static let longest = 300

  var isEmpty: Bool { notices.isEmpty }

  /// The problems for operators, a line each.
  var problems: [(Action.Target, FailureText)] {
    notices.map { target, notice in
      (target, notice.message + (notice.count > 1 ? " (\(notice.count) times)" : ""))
    }
  }

  mutating func add(_ message: FailureText, to target: Action.Target, at now: Instant) {
    let count = (notices[target]?.count ?? 0) + 1
    notices[target] = Notice(
      message: message.shortened(to: Self.longest), count: count, until: now + Self.shownFor)
  }

  mutating func forget(at now: Instant) {
    if notices.isEmpty { return }
    notices.removeAll { _, notice in notice.until <= now }
  }
}
