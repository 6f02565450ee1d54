import Cluster
import Timing

/// The state machine of one resource on one node. It owns the resource's observations, memory, retries, problems and
/// part of the report, and learns of other resources only through `LocalFacts`.
protocol ResourceReconciler: Sendable {
  var attempts: Attempts { get set }
  var outages: Outages { get }
  /// Problems that neither a failed action nor an outage shows.
  var problems: [Problem] { get }

  /// Takes an observation. Returns whether anything changed; false if it belongs to another resource.
  mutating func take(_ observation: Observation, at now: Instant) -> Bool
  /// Compares desired with observed state and appends every action that is needed. `attempts` holds back those that are
  /// under way or have just failed.
  mutating func plan(_ pass: Pass, _ state: State, _ desired: inout [Action])
  /// This is called with this resource's own actions only.
  mutating func didEnd(_ action: Action, _ result: ActionResult, at now: Instant)
  mutating func fill(_ report: inout Report, _ state: State, _ facts: LocalFacts)

  // MARK: With defaults

  /// The concurrency limit that applies to the action; nil for none.
  func limit(of action: Action) -> Attempts.ConcurrencyLimit?
  /// Whether an action need not wait for the one under way on the same target.
  static func supersedes(_ action: Action, _ underWay: Action) -> Bool
  mutating func didStart(_ action: Action, at now: Instant)
}

extension ResourceReconciler {
  var outages: Outages { Outages() }
  var problems: [Problem] { [] }
  func limit(of action: Action) -> Attempts.ConcurrencyLimit? { nil }
  static func supersedes(_ action: Action, _ underWay: Action) -> Bool { false }
  mutating func didStart(_ action: Action, at now: Instant) {}

  /// Runs one reconcile pass.
  mutating func run(_ pass: Pass, _ state: State, into batch: inout ActionBatch) {
    attempts.notices.forget(at: pass.now)
    var desired: [Action] = []
    plan(pass, state, &desired)
    start(desired, at: pass.now, into: &batch)
  }

  /// Starts each action, unless it must wait for another or is in backoff.
  mutating func start(_ desired: [Action], at now: Instant, into batch: inout ActionBatch) {
    for action in desired {
      if let due = attempts.retryTime(of: action), due > now {
        batch.nextPass = min(batch.nextPass, due)
        continue
      }
      let limit = limit(of: action)
      guard attempts.begin(action, as: batch.nextID, in: limit, supersedes: Self.supersedes, at: now) else {
        continue
      }
      didStart(action, at: now)
      batch.actions.append((batch.nextID, action))
      batch.nextID += 1
    }
  }

  /// Returns nil if the action is not under way in this resource.
  mutating func finish(_ id: ActionID, _ result: ActionResult, at now: Instant) -> Reconciler.Ending? {
    guard let (action, event) = attempts.end(id, result, at: now) else { return nil }
    didEnd(action, result, at: now)
    return Reconciler.Ending(concernsCachesAlone: false, event: event)
  }

  mutating func contribute(
    to report: inout Report, _ all: inout Problems, _ state: State, _ facts: LocalFacts
  ) {
    fill(&report, state, facts)
    all.add(outages, attempts, others: problems)
  }
}

extension ActionResult {
  /// The message of an action that failed or was refused; nil if it was carried out, even in part.
  var failure: FailureText? {
    switch self {
    case .failed(let message), .refused(let message): message
    case .done, .partial, .replaced, .lacksImage: nil
    }
  }
}
