import Cluster
import Timing

/// Tracks the node's actions and their failures: one action at a time for each target, a few at a time under
/// each concurrency limit, and retries with backoff.
struct Attempts: Sendable {
  /// Each kind has its own limit: a pull may take minutes, and must not delay the launch of a local image.
  enum ConcurrencyLimit: Hashable, Sendable {
    case pull, launch
    /// Pulls ahead of an update, which are less urgent than those of a starting task.
    case fetch
    /// Copies from other nodes, which hanging pulls must not delay.
    case copy

    /// How many at the same time.
    static let width = 4
    /// A slower action stops counting towards the limit, such as a start on a dead network disk or a pull
    /// from a dead registry.
    static let startTime = Duration.seconds(10)
  }

  private struct Started: Hashable, Sendable {
    var action: Action
    var limit: ConcurrencyLimit?
    var at: Instant

    func takesRoom(in limit: ConcurrencyLimit, at now: Instant) -> Bool {
      self.limit == limit && (limit == .fetch || limit == .copy || now - at < ConcurrencyLimit.startTime)
    }
  }

  /// Attempts that failed one after another, and when the next is due.
  private struct Failure: Hashable, Sendable {
    var count: Int
    var retryAt: Instant
    /// The partly completed action, which only an identical one can finish; nil if it failed entirely.
    var doneInPart: Action?

    func holdsBack(_ action: Action) -> Bool {
      guard let doneInPart else { return true }
      return doneInPart == action
    }
  }

  private var underWay = SortedMap<ActionID, Started>()
  /// The newest action under way for each target.
  private var newest = SortedMap<Action.Target, ActionID>()
  private var failures = SortedMap<Action.RetryKey, Failure>()
  /// The error of the last attempt on each target, if it failed.
  private(set) var diagnostics = SortedMap<Action.Target, FailureText>()
  var notices = Notices()

  /// Whether anything is remembered to have failed.
  var hasFailures: Bool { !failures.isEmpty || !diagnostics.isEmpty }

  // MARK: Beginning

  /// Registers an action under a number. Returns false if it has to wait for others.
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

  /// When a failed action may be retried; nil if it has no backoff.
  func retryTime(of action: Action) -> Instant? {
    failures.isEmpty ? nil : failures[action.retryKey].flatMap { $0.holdsBack(action) ? $0.retryAt : nil }
  }

  /// The time of the next retry under the key, whatever the action.
  func retryTime(of retryKey: Action.RetryKey) -> Instant? { failures[retryKey]?.retryAt }

  /// The number of consecutive failures under the action's retry key.
  func failureCount(of action: Action) -> Int { failures[action.retryKey]?.count ?? 0 }

  /// Whether an action on the target is under way.
  func isUnderWay(_ target: Action.Target) -> Bool { newest.has(target) }

  /// Whether an action on the target would only wait for the one under way, so that it need not be prepared.
  func isBusy(_ target: Action.Target) -> Bool {
    isUnderWay(target) && !failures.keys.contains { $0.target == target }
  }

  /// The newest action under way on the target.
  func action(on target: Action.Target) -> Action? { newest[target].flatMap { underWay[$0]?.action } }

  /// A part of each action under way.
  func compactMapUnderWay<Part>(_ part: (Action) -> Part?) -> [Part] {
    underWay.values.compactMap { part($0.action) }
  }

  // MARK: Ending

  /// Records the end of an action. Returns it, with an event if its error is new; nil if it was not under
  /// way.
  mutating func end(
    _ number: ActionID, _ result: ActionResult, at now: Instant
  ) -> (action: Action, event: ClusterEvent?)? {
    guard let action = underWay[number]?.action else { return nil }
    underWay[number] = nil
    let retryKey = action.retryKey
    let target = retryKey.target
    if case .replaced(let message) = result { notices.add(message, to: target, at: now) }
    // The result of a superseded action says nothing about its successor.
    guard newest[target] == number else { return (action, nil) }
    newest[target] = nil
    // A failed early check is not an error, and `EarlyCheckSeries` decides about the next one.
    if case .checkTask = action { return (action, nil) }
    let known = diagnostics[target]
    switch result {
    case .done, .replaced:
      failures[retryKey] = nil
      diagnostics[target] = nil
    case .lacksImage: break
    case .partial(let message):
      noteFailure(of: action, message, isDoneInPart: true, at: now)
    case .failed(let message), .refused(let message):
      noteFailure(of: action, message, isDoneInPart: false, at: now)
      if case .refused = result, action.expectsRefusal, failureCount(of: action) == 1 {
        diagnostics[target] = nil
      }
    }
    let event = diagnostics[target].flatMap {
      $0 == known ? nil : ClusterEvent(.actionFailed, target, reason: $0)
    }
    return (action, event)
  }

  private mutating func noteFailure(
    of action: Action, _ message: FailureText, isDoneInPart: Bool, at now: Instant
  ) {
    let count = failureCount(of: action) + 1
    let delay = RetryPolicy<Duration>(first: .milliseconds(100), limit: .seconds(10)).delay(
      afterFailures: count)
    // The load balancer has a lower limit, because it may be routing to removed containers.
    let wait = isDoneInPart ? delay : min(delay, action.retryKey.longestRetryDelay ?? delay)
    failures[action.retryKey] = Failure(
      count: count, retryAt: now + wait, doneInPart: isDoneInPart ? action : nil)
    diagnostics[action.retryKey.target] = message
  }

  // MARK: Forgetting

  /// Clears the target's backoff and error.
  mutating func forgetFailures(of target: Action.Target) {
    guard hasFailures else { return }
    failures.removeAll { retryKey, _ in retryKey.target == target }
    diagnostics[target] = nil
  }

  mutating func forgetFailures(where isGone: (Action.Target) -> Bool) {
    failures.removeAll { retryKey, _ in isGone(retryKey.target) }
    diagnostics.removeAll { target, _ in isGone(target) }
  }
}

// MARK: Targets and retry keys

extension Action {
  /// The resource that an action changes.
  typealias Target = ResourceID

  /// A failure delays only actions with the same key. For example, a server whose reconfiguration keeps
  /// failing is still started at once when it dies.
  struct RetryKey: Hashable, Comparable, Sendable {
    var target: Target
    var word: String
    /// Caps the backoff after a failure; nil for the usual 10 s.
    var longestRetryDelay: Duration?

    static func < (left: Self, right: Self) -> Bool { (left.target, left.word) < (right.target, right.word) }
  }
}
