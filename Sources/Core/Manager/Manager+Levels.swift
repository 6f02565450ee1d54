import Cluster
import Control
import Raft

/// The feature level that a manager supports, and when it last announced it.
struct UnderstoodLevel: Hashable, Sendable {
  var level: FeatureLevel
  var lastHeard: Instant
}

// MARK: Mixed versions

extension Manager {
  /// The leader raises the cluster's feature level to what all managers understand.
  mutating func raiseFeatureLevel(at now: Instant, into effects: inout [Effect]) {
    guard configuration.featureLevel > state.featureLevel, raft.isCurrent, raft.isMembershipSettled,
      !isAwaitingDecision, now >= leaderBackoff.decideAfter
    else { return }
    let understood = understoodByAll(at: now)
    guard understood > state.featureLevel else { return }
    if state.featureLevel == .first, understood >= .storesSettings,
      let tolerance = configuration.initialTolerance,
      tolerance != state.settings.tolerance
    {
      return decide(.settings(.initialize(tolerance)), at: now, into: &effects)
    }
    decide(.raise(understood), at: now, into: &effects)
  }

  /// A manager that was not heard recently may have been downgraded.
  private func understoodByAll(at now: Instant) -> FeatureLevel {
    let levels = raft.membership.members.map { understood(by: $0, at: now) ?? .first }
    return levels.min() ?? .first
  }

  /// Nil if it was not heard recently. A program that predates feature levels announces none.
  private func understood(by id: NodeID, at now: Instant) -> FeatureLevel? {
    if id == configuration.id { return configuration.featureLevel }
    guard let name = manager(id)?.name, wasHeard(name, at: now) else { return nil }
    guard let said = contact.levels[id], now - said.lastHeard < configuration.control.nodeLostAfter else {
      return .first
    }
    return said.level
  }

  /// Which managers keep the cluster at its level while others would understand more; nil when none does.
  func levelProblem(at now: Instant) -> String? {
    let present = state.featureLevel
    guard
      configuration.featureLevel > present || contact.levels.values.contains(where: { $0.level > present })
    else {
      return nil
    }
    let levels = raft.membership.members.map { (id: $0, level: understood(by: $0, at: now)) }
    guard let newest = levels.compactMap(\.level).max(), newest > state.featureLevel else { return nil }
    func names(_ isMeant: (FeatureLevel?) -> Bool) -> String {
      levels.filter { isMeant($0.level) }.map { manager($0.id)?.name ?? "\($0.id)" }.joined(
        separator: " and ")
    }
    let older = names { $0.map { $0 < newest } ?? false }
    let silent = names { $0 == nil }
    let reasons = [
      older.isEmpty ? nil : "an older version runs on \(older): upgrade it",
      silent.isEmpty ? nil : "not heard: \(silent): start, replace or remove it",
    ].compactMap(\.self)
    guard !reasons.isEmpty else { return nil }
    return "the cluster stays at feature level \(state.featureLevel.rawValue) until all managers understand "
      + "\(newest.rawValue): " + reasons.joined(separator: "; ")
  }

  /// Why the feature level does not allow an intent yet; nil if it does.
  func diagnosticForLevel(_ intent: Intent) -> String? {
    guard intent.requiredLevel > state.featureLevel else { return nil }
    return
      "\(intent.summary): not before all managers are heard and understand feature level "
      + "\(intent.requiredLevel.rawValue); `tercet status` shows which managers it waits for"
  }

  /// Why this program cannot handle an entry or a state of that level; nil if it can.
  func diagnostic(aboutLevel level: FeatureLevel) -> String? {
    guard level > configuration.featureLevel else { return nil }
    return "the cluster is at feature level \(level.rawValue), and this program understands up to "
      + "\(configuration.featureLevel.rawValue): upgrade this manager"
  }
}
