import APIDocuments
import Cluster
import Manager
import Raft
import ServerSupport
import Timing

/// The plans that `Invariant.plansComeTrue` compares with what then happens. It draws nothing.
struct PlanRule: Sendable {
  /// Plans are made this far apart, because each costs as much as some hundred steps.
  static let interval = Duration.seconds(1)

  /// A deploy that was planned right before it was submitted.
  struct Plan: Sendable {
    let token: UInt64
    /// The last entry that the plan has seen.
    let index: Index
    var forecast: PlacementForecast
    /// The services that the cluster had.
    let services: [ServiceName]
    /// Whether all tasks served, and no incident has happened since.
    var isUndisturbed: Bool
  }

  /// How many comparisons were carried through.
  struct Tally: Hashable, Sendable {
    var outcomes = 0
    var updates = 0
    var zoneLosses = 0
  }

  var pending: Plan?
  var nextPlan = Instant.origin
  var update: PlannedUpdate?
  var zoneLoss: PlannedZoneLoss?
  /// The lost nodes of the newest state.
  var lostNodes: [String] = []
  var tally = Tally()

  /// Ends the comparisons that hold only for a cluster without faults.
  mutating func disturb() {
    pending?.isUndisturbed = false
    update = nil
  }
}

/// The entries that may make a plan outdated, as far as they were written anywhere.
struct ChangeLedger: Sendable {
  /// The set is looked up, never iterated.
  private var changes: Set<Index> = []
  /// The last change that no controller has proposed.
  private(set) var lastRequest: Index = 0

  mutating func wrote(_ proposal: Proposal, at index: Index) {
    switch proposal.intent {
    case .purge, .cachePositions, .elapsed, .databaseChange(_, .acknowledged): return
    default: changes.insert(index)
    }
    if !proposal.origin.hasPrefix("controller/") { lastRequest = max(lastRequest, index) }
  }

  func hasChange(after first: Index, before last: Index) -> Bool {
    first < last && (first + 1..<last).contains(where: changes.contains)
  }
}

// MARK: Refusals and updates

extension ClusterSimulation {
  /// Asks a manager for the plan of a deploy that it is about to get.
  mutating func plan(_ intent: Intent, token: UInt64, at index: Int, origin: String) {
    guard case .deploy(let stack) = intent, now >= plans.nextPlan, isAwake(index), let view = view(at: index),
      view.isCurrent
    else { return }
    plans.nextPlan = now + PlanRule.interval
    plans.pending = PlanRule.Plan(
      token: token, index: view.state.appliedIndex,
      forecast: ViewReader(view).forecast(for: stack, origin: origin), services: view.state.services.keys,
      isUndisturbed: runsUndisturbed(view.state) && isSteady(view))
  }

  func view(at index: Int) -> ClusterView? {
    let local = machines[index].clock.local(at: now)
    return machines[index].process?.read { $0.view(at: local) }
  }

  /// Compares a deploy's answer with its plan, unless another change came between the two.
  mutating func checkPlan(against answer: Manager.Answer, for token: UInt64, at index: Int) {
    guard let plan = plans.pending, plan.token == token else { return }
    plans.pending = nil
    guard case .applied(let applied) = answer, !applied.isRepeated,
      let state = machines[index].process?.read({ $0.state })
    else { return }
    guard !invariants.changes.hasChange(after: plan.index, before: applied.index) else { return }
    plans.tally.outcomes += 1
    guard plan.forecast.refusal == applied.outcome.refusalText else {
      return violate(
        .plansComeTrue,
        "the plan's refusal is `\(plan.forecast.refusal ?? "none")`, and the deploy's "
          + "`\(applied.outcome.refusalText ?? "none")`")
    }
    guard !applied.outcome.isRefused, state.appliedIndex == applied.index else { return }
    let updated = plan.services.filter { name in
      guard let service = state.services[name] else { return false }
      return !service.isJob && service.revision == applied.index
    }
    guard updated.map(\.description) == plan.forecast.updates ?? [] else {
      return violate(
        .plansComeTrue, "the plan updates \(plan.forecast.updates ?? []), and the deploy \(updated)")
    }
    if plan.isUndisturbed { watchUpdate(of: updated, in: state, plan.forecast) }
  }

  /// An entry has been applied for the first time.
  mutating func followPlans(in state: State) {
    if plans.update != nil { followUpdate(in: state) }
    followZoneLoss(in: state)
  }
}

extension State {
  /// Whether an operation may stop, start or move tasks. A forecast does not look ahead to its end.
  ///
  /// - Parameter besides: kinds that do not count.
  func hasOperationOnTasks(besides: [ClusterOperation.Kind] = []) -> Bool {
    let harmless: [ClusterOperation.Kind] =
      besides + [.failover, .switchover, .jobRun, .parameterCheck, .ingressMove, .certificateOrder]
    return operations.contains { $0.stopsServices || !($0.kind.isRoutine || harmless.contains($0.kind)) }
  }
}
