import Cluster
import Control
import Raft
import WireFormat

/// The feature level that a manager supports, and when it last announced it.
struct UnderstoodLevel: Hashable, Sendable {
  var level: FeatureLevel
  var lastHeard: Instant
}

// MARK: Raising the level

extension Manager {
  /// The leader raises the cluster's feature level as far as the managers allow.
  mutating func raiseFeatureLevel(at now: Instant, into effects: inout [Effect]) {
    guard configuration.featureLevel > state.featureLevel, raft.isCurrent, raft.isMembershipSettled,
      !isAwaitingDecision, now >= leaderBackoff.decideAfter
    else { return }
    guard let level = state.isOperable ? understoodByAll(at: now) : firstOperableLevel(at: now) else {
      if !state.isOperable { handOverToOlderManager(at: now, into: &effects) }
      return
    }
    guard level > state.featureLevel else { return }
    if state.featureLevel == .first, let tolerance = configuration.initialTolerance,
      tolerance != state.settings.tolerance
    {
      return decide(.settings(.initialize(tolerance)), at: now, into: &effects)
    }
    decide(.raise(level), at: now, into: &effects)
  }

  /// The level that all managers understand, or nil if a manager was not heard recently: it may have been
  /// downgraded.
  private func understoodByAll(at now: Instant) -> FeatureLevel? {
    let members = raft.membership.members
    let levels = members.compactMap { understood(by: $0, at: now) }
    return levels.count == members.count ? levels.min() : nil
  }

  /// The first operable level, or nil until a majority of the voters supports the minimum. The other managers
  /// exit when they apply the raise.
  ///
  /// An upgraded cluster stops at the minimum, because a missing manager may return with the previous release. A new
  /// cluster has no such past, and begins at the highest level that its managers have announced.
  private func firstOperableLevel(at now: Instant) -> FeatureLevel? {
    let voters = raft.membership.voters
    let levels = voters.filter { isHeard($0, at: now) }.compactMap { understood(by: $0, at: now) }
      .filter { $0 >= .minimum }
    guard levels.count * 2 > voters.count else { return nil }
    return state.nodes.isEmpty ? levels.min() : .minimum
  }

  /// Whether to ignore a message of an older leader, so that the leadership is where it is of use.
  func declines(_ message: Message, at now: Instant) -> Bool {
    guard let level = understood(by: message.from, at: now), level < .minimum else { return false }
    let canRaise =
      firstOperableLevel(at: now) != nil && !raft.membership.isJoint
      && raft.revert(of: configuration.id) == nil
    return switch message.body {
    // That leader would never raise the level. The upgraded majority stops following it, and elects its own.
    case .append: canRaise
    // This manager would hand the leadership back at once, and each change resets the controllers' timers.
    case .timeoutNow: !canRaise
    default: false
    }
  }

  /// This leader can decide nothing, but an older manager can still operate the older nodes.
  private mutating func handOverToOlderManager(at now: Instant, into effects: inout [Effect]) {
    let older = raft.members.filter { member in
      guard raft.membership.isVoter(member.id), let level = understood(by: member.id, at: now) else {
        return false
      }
      return level < .minimum
    }
    guard !raft.isTransferring, let heir = older.max(by: { $0.matched < $1.matched }) else { return }
    stepRaft(.transfer(to: heir.id), at: now, into: &effects)
  }

  /// The level that the manager understands, or nil unless the manager has announced its level recently.
  private func understood(by id: NodeID, at now: Instant) -> FeatureLevel? {
    if id == configuration.id { return configuration.featureLevel }
    guard let said = contact.levels[id], now - said.lastHeard < configuration.control.nodeLostAfter else {
      return nil
    }
    return said.level
  }

  /// Tells the other managers this program's level. The interval is shorter than that of periodic reports, so that
  /// each of those is followed by an announcement.
  mutating func announceLevel(at now: Instant, into effects: inout [Effect]) {
    guard now >= reporting.nextLevelAnnouncement else { return }
    reporting.nextLevelAnnouncement =
      now + Duration(nanoseconds: configuration.reportInterval.nanoseconds / 2)
    let frame = PeerMessage.understands(configuration.featureLevel).encoded()
    for peer in others { effects.append(.send(to: peer.id, frame)) }
  }
}

// MARK: Diagnostics

extension Manager {
  /// Why the cluster stays at its level, as this manager reports it; nil if nothing holds the level.
  func levelProblem(at now: Instant) -> String? {
    guard state.isOperable else { return belowMinimumDiagnostic(at: now) }
    let present = state.featureLevel
    guard raft.isLeader,
      configuration.featureLevel > present || contact.levels.values.contains(where: { $0.level > present }),
      let newest = raft.membership.members.compactMap({ understood(by: $0, at: now) }).max(),
      newest > present, let obstacles = obstacles(toLevel: newest, at: now)
    else { return nil }
    return "the cluster stays at feature level \(present.rawValue) until all managers understand "
      + "\(newest.rawValue): \(obstacles)"
  }

  /// Why this manager does nothing; nil if it is operable, or cannot know the cluster's level without a leader.
  func belowMinimumDiagnostic(at now: Instant) -> String? {
    guard !state.isOperable, raft.isCurrent, raft.leader != nil else { return nil }
    let obstacles = obstacles(toLevel: .minimum, at: now).map { ": \($0)" } ?? ""
    return "the cluster is at feature level \(state.featureLevel.rawValue), and manager "
      + "\(configuration.node.name) takes no action below level \(FeatureLevel.minimum.rawValue)\(obstacles)"
  }

  /// The managers that are not known to support a level, with the remedies; nil if all do.
  private func obstacles(toLevel level: FeatureLevel, at now: Instant) -> String? {
    var older: [String] = []
    var silent: [String] = []
    for id in raft.membership.members {
      let name = manager(id)?.name ?? "\(id)"
      if let understood = understood(by: id, at: now) {
        if understood < level { older.append(name) }
      } else if !wasHeard(name, at: now) {
        silent.append(name)
      }
    }
    let reasons = [
      older.isEmpty ? nil : "an older version runs on \(older.joined(separator: " and ")): upgrade it",
      silent.isEmpty ? nil : "not heard: \(silent.joined(separator: " and ")): start, replace or remove it",
    ].compactMap(\.self)
    return reasons.isEmpty ? nil : reasons.joined(separator: "; ")
  }

  /// Why this program cannot handle an entry or a state of that level; nil if it can.
  func diagnostic(aboutLevel level: FeatureLevel) -> String? {
    guard level > configuration.featureLevel else { return nil }
    return "the cluster is at feature level \(level.rawValue), and this program understands up to "
      + "\(configuration.featureLevel.rawValue): upgrade this manager"
  }
}
