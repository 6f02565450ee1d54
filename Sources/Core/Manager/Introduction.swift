public import Cluster
internal import Control
public import Raft
public import WireFormat

/// A joined manager's description of itself, for a manager that missed the entry which added it. Only the
/// leader could send that entry, and the leader may be the unknown manager. A server accepts entries from a
/// leader that is not in its own membership (Raft thesis 4.1).
public struct Introduction: Hashable, Sendable {
  public var member: ManagerMember
  /// The last entry that the sender has applied.
  public var applied: Position

  public init(member: ManagerMember, applied: Position) {
    self.member = member
    self.applied = applied
  }
}

extension Introduction: WireRecord {
  public static let blank = Self(member: .blank, applied: .zero)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &member, required: "the manager of an introduction")
    coder.field(2, &applied.index)
    coder.field(3, &applied.term)
    coder.skipUnknownFields()
  }
}

// MARK: Managers that are not in the local log yet

extension Manager {
  private static let introductionInterval = Duration.seconds(1)

  /// When the next introduction to a silent manager is due.
  var nextIntroduction: Instant {
    guard state.managers.joined[configuration.id]?.disk == disk, raft.isAdmitted else { return .never }
    var silent = Instant.never
    for peer in others { silent = min(silent, lastKnown(by: peer)) }
    return max(managers.acquaintances.nextIntroduction, silent + configuration.control.nodeLostAfter)
  }

  /// When a peer last showed that it knows this manager. A reverted one also asks voters that it has only heard of.
  private func lastKnown(by peer: Peer) -> Instant {
    raft.revert(of: peer.id) == nil ? contact.heard[peer.name] ?? .origin : .origin
  }

  /// A silent manager may be ignoring this one because it does not know it.
  mutating func introduceItself(at now: Instant, into effects: inout [Effect]) {
    guard now >= nextIntroduction, let ownEntry = state.managers.joined[configuration.id]?.member else {
      return
    }
    managers.acquaintances.nextIntroduction = now + Self.introductionInterval
    let introduction = Introduction(member: ownEntry, applied: appliedPosition)
    let frame = PeerMessage.introduction(introduction).encoded()
    for peer in others where now - lastKnown(by: peer) >= configuration.control.nodeLostAfter {
      effects.append(.send(to: peer.id, frame))
    }
  }

  /// Handles frames from a manager that neither the configuration nor the log names. They are ignored until
  /// it has introduced itself.
  mutating func receive(
    _ frames: [[UInt8]], fromUnknown peer: NodeID, disk: Incarnation, at now: Instant,
    into effects: inout [Effect]
  ) {
    let introductions = frames.lazy.compactMap { frame -> Introduction? in
      guard PeerMessage.Kind(of: frame) == .introduction,
        case .introduction(let introduction) = try? PeerMessage(decoding: frame)
      else { return nil }
      return introduction
    }
    if let theirs = introductions.first?.applied, isForgottenBy(peer, whoHasApplied: theirs) {
      quarantine(
        because: "manager \(peer) belongs to a cluster that this disk knows nothing of: "
          + Self.diagnostic(about: configuration.node.name), into: &effects)
      return
    }
    let doubt = introductions.first.map { self.doubt($0, from: peer) } ?? "it has not introduced itself"
    guard let introduction = introductions.first, doubt == nil else {
      if let doubt, managers.acquaintances.ignored[peer] != doubt {
        managers.acquaintances.ignored[peer] = doubt
        effects.append(
          .event(
            .unknownManagerIgnored, .manager("\(peer)"),
            "messages from unknown manager \(peer) are ignored: \(doubt)"))
      }
      return
    }
    managers.acquaintances.introduced[peer] = .init(member: introduction.member, disk: disk)
    effects.append(
      .event(
        .managerIntroduced, .manager(introduction.member.name),
        "manager \(introduction.member.name) (\(peer)) joined while this one was away"))
    adoptRoster(into: &effects)
    changes.needsPass = true
  }

  /// Whether this manager founded the cluster alone, added others, and has since lost its disk or returned
  /// to a snapshot from before, so that it would run a second cluster. Otherwise no peer could be ahead of a sole
  /// voter, or be unknown to one that has applied its log.
  private func isForgottenBy(_ peer: NodeID, whoHasApplied theirs: Position) -> Bool {
    decidesAlone(without: peer) && raft.admission?.excluded.isEmpty ?? true
      && state.managers.excluded.isEmpty && !state.managers.removed.contains(peer)
      && (raft.isCurrent || (theirs.term, theirs.index) > (appliedPosition.term, appliedPosition.index))
  }

  /// After a restart, a learner's join may be in the log and not applied yet.
  private func decidesAlone(without peer: NodeID) -> Bool {
    raft.membership.voters == [configuration.id] && !raft.membership.isMember(peer)
  }

  /// Why the introduction is rejected; nil if it is plausible.
  private func doubt(_ introduction: Introduction, from peer: NodeID) -> String? {
    let member = introduction.member
    let theirs = introduction.applied
    let own = appliedPosition
    if let diagnostic = member.diagnostic { return diagnostic }
    if member.node != peer { return "it speaks of \(member.node)" }
    if state.managers.removed.contains(peer) { return "it was removed" }
    if !raft.isAdmitted, !configuration.isJoining { return "this manager takes no part yet" }
    // A sole voter knows of every join. After a lost majority it continues alone, and the excluded managers
    // may contact it before it has applied its own first entries (`LostMajority`).
    if decidesAlone(without: peer) {
      return "this manager decides alone and knows whom it took in"
    }
    // A manager that has applied no more than this one belongs to a history that such a recovery ended.
    if (theirs.term, theirs.index) <= (own.term, own.index) { return "it has applied less than this manager" }
    return nil
  }

  private var appliedPosition: Position {
    let index = state.appliedIndex
    return Position(index: index, term: raft.termOfEntry(at: index) ?? 0)
  }
}
