import Cluster
import Raft

/// What the node's actions are tried for and how that went: at most one at a time for each thing, a few at a time of
/// each lane, and what failed again after a while.
struct Attempts: Sendable {
  /// Actions that wait for others of their kind only: a pull may take minutes, and must not hold up what is there already.
  enum ConcurrencyLimit: Hashable, Sendable {
    case pull, launch
    /// Pulls ahead of an update, which nobody waits for as for a task that has to start.
    case fetch

    /// How many at the same time.
    static let width = 4
    /// What takes longer holds up no other: a start on a network disk that is gone, or a pull from a registry that is.
    static let startTime = Duration.seconds(10)
  }

  private struct Started: Hashable, Sendable {
    var action: Action
    var limit: ConcurrencyLimit?
    var at: Instant

    func takesRoom(in limit: ConcurrencyLimit, at now: Instant) -> Bool {
      self.limit == limit && (limit == .fetch || now - at < ConcurrencyLimit.startTime)
    }
  }

  /// Attempts that failed one after another, and when the next is due.
  private struct Failure: Hashable, Sendable {
    var count: Int
    var retryAt: Instant
    /// What was done but for a part, which only the same action can still do; nil if nothing was.
    var doneInPart: Action?

    func holdsBack(_ action: Action) -> Bool { doneInPart.map { $0 == action } ?? true }
  }

  private var underWay = SortedMap<ActionID, Started>()
  /// The newest action under way for each thing.
  private var newest = SortedMap<Action.Target, ActionID>()
  private var failures = SortedMap<Action.RetryKey, Failure>()
  /// How the last attempt at each thing failed, if it did.
  private(set) var diagnostics = SortedMap<Action.Target, String>()
  var notices = Notices()

  /// Whether anything is remembered to have failed.
  var hasFailures: Bool { !failures.isEmpty || !diagnostics.isEmpty }

  // MARK: Beginning

  /// Takes an action up under a number; returns false if it has to wait for others.
  mutating func begin(
    _ action: Action, as number: ActionID, in limit: ConcurrencyLimit?, supersedes: (Action, Action) -> Bool,
    at now: Instant
  ) -> Bool {
    let target = action.retryKey.target
    if let present = self.action(on: target), !supersedes(action, present) { return false }
    if let limit, underWay.values.count(where: { $0.takesRoom(in: limit, at: now) }) >= ConcurrencyLimit.width
    {
      return false
    }
    underWay[number] = Started(action: action, limit: limit, at: now)
    newest[target] = number
    return true
  }

  /// When an action may be tried again that failed; nil if nothing holds it back.
  func retryTime(of action: Action) -> Instant? {
    failures.isEmpty ? nil : failures[action.retryKey].flatMap { $0.holdsBack(action) ? $0.retryAt : nil }
  }

  /// Likewise, whatever the action.
  func retryTime(of retryKey: Action.RetryKey) -> Instant? { failures[retryKey]?.retryAt }

  /// How often in a row what the action is for has failed.
  func failureCount(of action: Action) -> Int { failures[action.retryKey]?.count ?? 0 }

  /// Whether something is being done to it.
  func isUnderWay(_ target: Action.Target) -> Bool { newest[target] != nil }

  /// The newest action under way on it.
  func action(on target: Action.Target) -> Action? { newest[target].flatMap { underWay[$0]?.action } }

  /// A part of each action under way.
  func compactMapUnderWay<Part>(_ part: (Action) -> Part?) -> [Part] {
    underWay.values.compactMap { part($0.action) }
  }

  // MARK: Ending

  /// An action has ended. Returns it, and what there is to complain of that was not known before; nil if it was not
  /// under way.
  mutating func end(
    _ number: ActionID, _ result: ActionResult, at now: Instant
  ) -> (action: Action, event: ClusterEvent?)? {
    guard let action = underWay[number]?.action else { return nil }
    underWay[number] = nil
    let target = action.retryKey.target
    if case .replaced(let message) = result { notices.add(message, to: target, at: now) }
    // Another took its place: how this one ended says nothing of that.
    guard newest[target] == number else { return (action, nil) }
    newest[target] = nil
    let known = diagnostics[target]
    switch result {
    case .done, .replaced:
      failures[action.retryKey] = nil
      diagnostics[target] = nil
    case .partial(let message):
      noteFailure(of: action, message, isDoneInPart: true, at: now)
    case .failed(let message), .refused(let message):
      noteFailure(of: action, message, isDoneInPart: false, at: now)
    }
    let event = diagnostics[target].flatMap {
      $0 == known ? nil : ClusterEvent(.actionFailed, target, reason: $0)
    }
    return (action, event)
  }

  private mutating func noteFailure(
    of action: Action, _ message: String, isDoneInPart: Bool, at now: Instant
  ) {
    let count = failureCount(of: action) + 1
    // 100 ms, 200 ms … 6.4 s, and 10 s from then on; a load balancer that may send visitors to what is gone is told soon.
    let doubled = count > 7 ? Duration.seconds(10) : Duration.milliseconds(50 << count)
    let wait = isDoneInPart ? doubled : min(doubled, action.retryKey.longestRetryDelay ?? doubled)
    failures[action.retryKey] = Failure(
      count: count, retryAt: now + wait, doneInPart: isDoneInPart ? action : nil)
    diagnostics[action.retryKey.target] = message
  }

  // MARK: Forgetting

  /// What comes next is not held up by what failed before.
  mutating func forgetFailures(of target: Action.Target) {
    failures.removeAll { retryKey, _ in retryKey.target == target }
    diagnostics[target] = nil
  }

  mutating func forgetFailures(where isGone: (Action.Target) -> Bool) {
    failures.removeAll { retryKey, _ in isGone(retryKey.target) }
    diagnostics.removeAll { target, _ in isGone(target) }
  }
}

// MARK: What an action is for

extension Action {
  /// What an action works on.
  typealias Target = ResourceID

  /// What failed holds back only what is tried for the same end: a server whose parameters cannot be changed while it
  /// runs is to be started at once when it has died.
  struct RetryKey: Hashable, Comparable, Sendable {
    var target: Target
    var word: String
    /// Caps the backoff after a failure; nil for the usual 10 s.
    var longestRetryDelay: Duration?

    static func < (left: Self, right: Self) -> Bool { (left.target, left.word) < (right.target, right.word) }
  }
}
