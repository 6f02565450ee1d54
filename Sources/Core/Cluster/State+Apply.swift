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
  ///
  /// The bookkeeping after it avoids writing to parts that stay the same, so that they keep sharing their storage with
  /// earlier states and compare in constant time.
  public mutating func apply(_ proposal: Proposal, at index: Index) -> Applied {
    precondition(index == appliedIndex + 1, "entries are applied in order, each once")
    appliedIndex = index
    if let request = proposal.request, let answer = requests[request] {
      return Applied(index: answer.index, outcome: answer.outcome, isRepeated: true)
    }
    let oldObjects = objects(before: proposal.intent)
    let outcome =
      refusal(ofAuthorOf: proposal).map { Outcome.refused(reason: $0) } ?? perform(proposal, at: index)
    if !outcome.isRefused { recordStacks(after: proposal.intent) }
    if !outcome.isRefused { recordWithheldSecrets(after: proposal.intent) }
    recordJobs(after: proposal)
    recordUpdateCommands(after: proposal)
    recordVolumes(after: proposal.intent, at: index)
    if case .accepted = outcome { recordBackups(after: proposal) }
    if case .accepted = outcome { recordVolumeData(after: proposal) }
    if case .accepted = outcome { recordBatches(after: proposal, at: index) }
    if case .accepted = outcome { recordTransition(after: proposal, at: index) }
    if case .accepted = outcome, !proposal.intent.isPurge {
      forgetFilledVacancies()
      forgetEndedDeadlines()
    }
    if proposal.intent.movesTasks { setServiceCaches(at: index) }
    if !proposal.intent.isPurge { forgetUnusedSecrets(time: proposal.wallClockMilliseconds) }
    if let oldObjects { recordObjects(since: oldObjects, proposal, outcome) }
    if let request = proposal.request, !proposal.isShared {
      requests.record(request, RequestLedger.Answer(index: index, outcome: outcome))
    }
    record(proposal, outcome, at: index)
    return Applied(index: index, outcome: outcome)
  }

  mutating func perform(_ proposal: Proposal, at index: Index) -> Outcome {
    let conflict =
      featureLevel >= .listsOperations ? obstacle(to: proposal.intent) : releasedConflict(of: proposal.intent)
    if let conflict { return .refused(reason: conflict) }
    return proposal.intent.rule.apply(&self, IntentRule.Entry(proposal: proposal, index: index))
  }

  /// Positions of caches and databases, marks of volumes, elapsed times and released addresses stay out of the history.
  private mutating func record(_ proposal: Proposal, _ outcome: Outcome, at index: Index) {
    if case .cachePositions = proposal.intent { return }
    if case .elapsed = proposal.intent { return }
    if case .databaseChange(_, .acknowledged) = proposal.intent { return }
    if case .network(.release) = proposal.intent { return }
    if case .volume(.confirm) = proposal.intent { return }
    if case .oneOff(.end) = proposal.intent { return }
    if case .job(_, let change) = proposal.intent, !change.isRequest { return }
    history.append(
      HistoryRecord(
        index: index, wallClockMilliseconds: proposal.wallClockMilliseconds, origin: proposal.origin,
        summary: proposal.intent.summary, outcome: outcome),
      isPurge: proposal.intent.isPurge)
  }
}

extension Intent {
  /// Whether it may change tasks or the labels of their services.
  fileprivate var movesTasks: Bool {
    switch self {
    case .deploy, .edit, .remove, .assign, .done, .failed, .job, .release: true
    default: false
    }
  }
}
