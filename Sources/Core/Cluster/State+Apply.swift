public import Raft

/// The result of applying one entry.
public struct Applied: Hashable, Sendable {
  public var index: Index
  public var outcome: Outcome
  /// The request had been applied before, at `index`.
  public var isRepeated: Bool

  public init(index: Index, outcome: Outcome, isRepeated: Bool = false) {
    self.index = index
    self.outcome = outcome
    self.isRepeated = isRepeated
  }
}

extension State {
  /// Advances past an entry without an intent: a leader's first entry or a membership entry.
  public mutating func skip(_ index: Index) {
    precondition(index == appliedIndex + 1, "entries are applied in order, each once")
    appliedIndex = index
  }

  /// Applies the intent at `index`, which follows the last applied one.
  public mutating func apply(_ proposal: Proposal, at index: Index) -> Applied {
    precondition(index == appliedIndex + 1, "entries are applied in order, each once")
    appliedIndex = index
    if let request = proposal.request, let answer = requests[request] {
      return Applied(index: answer.index, outcome: answer.outcome, isRepeated: true)
    }
    let oldObjects = proposal.intent.mayChangeObjects && featureLevel >= .recordsObjects ? objects : nil
    let oldRoutes = proposal.intent.mayChangeRoutes && featureLevel >= .handsOverRoutes ? tls : nil
    let oldExport = proposal.intent.mayChangeExport && clusterBackup.isActive ? ExportedParts(self) : nil
    let formerLevel = featureLevel
    let outcome = refusal(ofAuthorOf: proposal).map { Outcome.refused($0) } ?? perform(proposal)
    if !proposal.intent.isPurge {
      let isRaise = if case .raise = proposal.intent { !outcome.isRefused } else { false }
      let raise = isRaise ? Raise(former: formerLevel, new: featureLevel) : nil
      runPasses(after: proposal, outcome, since: oldObjects, oldRoutes, oldExport, migrating: raise)
    }
    if let request = proposal.request, !proposal.isShared {
      requests.record(request, RequestLedger.Answer(index: index, outcome: outcome))
    }
    record(proposal, outcome)
    return Applied(index: index, outcome: outcome)
  }

  mutating func perform(_ proposal: Proposal) -> Outcome {
    let conflict =
      featureLevel >= .listsOperations ? obstacle(to: proposal.intent) : releasedConflict(of: proposal.intent)
    if let conflict { return .refused(reason: conflict) }
    guard featureLevel >= .pinsReplicas, proposal.intent.isCheckedForSplits else {
      return proposal.intent.rule.apply(&self, proposal)
    }
    let former = self
    let outcome = proposal.intent.rule.apply(&self, proposal)
    guard !outcome.isRefused, let reason = splitRefusal(of: proposal.intent, after: former) else {
      return outcome
    }
    self = former
    return .refused(reason)
  }

  /// Takes a step for each item. If one is refused, none has an effect, and the controller decides again.
  mutating func performAtomically<Item>(_ items: [Item], _ step: (inout State, Item) -> Outcome) -> Outcome {
    let former = self
    var result = Outcome.unchanged
    for item in items {
      let outcome = step(&self, item)
      if outcome.isRefused {
        self = former
        return outcome
      }
      if outcome == .accepted { result = .accepted }
    }
    return result
  }

  /// Positions of caches and databases, marks and places of volumes, searches that found nothing, elapsed times and
  /// released addresses stay out of the history.
  private mutating func record(_ proposal: Proposal, _ outcome: Outcome) {
    if case .cachePositions = proposal.intent { return }
    if case .elapsed = proposal.intent { return }
    if case .databaseChange(_, .acknowledged) = proposal.intent { return }
    if case .network(.release) = proposal.intent { return }
    if case .volume(.confirm) = proposal.intent { return }
    if case .volume(.endSearches(let results)) = proposal.intent, results.allSatisfy({ $0.node == nil }) {
      return
    }
    if case .slotData = proposal.intent { return }
    if case .oneOff(.end) = proposal.intent { return }
    if case .job(_, let change) = proposal.intent, !change.isRequest { return }
    if case .advanceJobs = proposal.intent { return }
    // An export follows every change, and would triple the history.
    if case .clusterBackup = proposal.intent, proposal.isFromController { return }
    let note = proposal.intent.isPurge ? "" : noteOnReturnedJobs
    history.append(
      HistoryRecord(
        index: appliedIndex, wallClockMilliseconds: proposal.wallClockMilliseconds, origin: proposal.origin,
        summary: proposal.intent.summary + note, outcome: outcome),
      isPurge: proposal.intent.isPurge)
  }
}
