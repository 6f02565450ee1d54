import Cluster
import Raft
import WireFormat

// MARK: Disk identity

extension Manager {
  /// The handshake intervals: urgent while this manager is not admitted, idle while it only lacks a peer's
  /// disk.
  private static let urgentInterval = Duration.milliseconds(200)
  private static let idleInterval = Duration.seconds(5)

  /// The disk by which a manager is known; a frame from another one is not taken.
  func knownDisk(of manager: NodeID) -> Incarnation? {
    (state.managers.joined[manager]?.disk) ?? raft.admission?[manager]
      ?? managers.acquaintances.introduced[manager]?.disk
  }

  func isTaken(_ disk: Incarnation, of manager: NodeID) -> Bool {
    knownDisk(of: manager).map { $0 == disk } ?? true
  }

  /// Handles a manager that connects from a disk other than its recorded one.
  mutating func meet(
    unrecognized disk: Incarnation, of peer: Peer, at now: Instant, into effects: inout [Effect]
  ) {
    if managers.acquaintances.unrecognized[peer.id]?.disk != disk {
      effects.append(.event(.diskReplaced, .manager(peer.name), Self.diagnostic(about: peer.name)))
      changes.needsPass = true
    }
    managers.acquaintances.unrecognized[peer.id] = .init(disk: disk, lastHeard: now)
    introduce(to: peer.id, wantsAnswer: false, into: &effects)
  }

  mutating func take(
    _ identity: Identity, from peer: Peer, disk: Incarnation, at now: Instant, into effects: inout [Effect]
  ) {
    if identity.isExclusion {
      withdraw(because: peer.id, at: now, into: &effects)
      return
    }
    if let last = identity.lastReport { compareOwnReports(with: last) }
    managers.acquaintances.disks[peer.id] = disk
    managers.acquaintances.unrecognized[peer.id] = nil
    if var admission = raft.admission {
      if identity.isAdmitted, admission[peer.id] == nil {
        admission[peer.id] = disk
        stepRaft(.admit(admission), at: now, into: &effects)
      }
    } else {
      consider(identity, from: peer, disk: disk, at: now, into: &effects)
    }
    if identity.wantsAnswer {
      let lacksConsent = !raft.isAdmitted && managers.acquaintances.consents[peer.id] == nil
      introduce(to: peer.id, wantsAnswer: lacksConsent, into: &effects)
    }
  }

  /// Handles a peer's handshake while this manager's disk is not admitted.
  private mutating func consider(
    _ identity: Identity, from peer: Peer, disk: Incarnation, at now: Instant, into effects: inout [Effect]
  ) {
    managers.acquaintances.consents[peer.id] = identity.known == self.disk ? disk : nil
    managers.acquaintances.unaware.removeAll { $0 == peer.id }
    if identity.isAdmitted, identity.known == nil { managers.acquaintances.unaware.append(peer.id) }
    if identity.isAdmitted, let known = identity.known, known != self.disk {
      quarantine(
        because:
          "manager \(peer.name) knows \(configuration.node.name) by disk \(known), and this is disk \(self.disk): "
          + Self.diagnostic(about: configuration.node.name), into: &effects)
    } else {
      beAdmittedIfAllAgree(at: now, into: &effects)
    }
  }

  /// A cluster starts only when all its managers have met: a majority could not tell a first start from the
  /// return of a manager with a replaced disk.
  mutating func beAdmittedIfAllAgree(at now: Instant, into effects: inout [Effect]) {
    guard !raft.isAdmitted, !configuration.isJoining,
      others.allSatisfy({ managers.acquaintances.consents[$0.id] != nil })
    else { return }
    stepRaft(.admit(managers.acquaintances.consents), at: now, into: &effects)
    effects.append(
      .event(
        .managerAdmitted, .manager(configuration.node.name),
        "all managers know this one's disk: it takes part"))
    changes.needsPass = true
  }

  mutating func quarantine(because reason: String, into effects: inout [Effect]) {
    managers.acquaintances.refusal = reason
    clients.dismissAll(because: reason, into: &effects)
    effects.append(.event(.managerQuarantined, .manager(configuration.node.name), reason))
    configureDrivers(into: &effects)
    effects.append(.changed)
  }

  static func diagnostic(about manager: String) -> String {
    "its disk was replaced, so its votes and log entries are gone; it takes no part. "
      + "Bring the old disk back, or replace the manager: `tercet manager replace \(manager)`"
  }

  /// Why a manager does not participate; nil if there is no known problem.
  func diagnostic(about manager: Peer, at now: Instant) -> String? {
    if manager.id == configuration.id { return ownDiagnostic }
    if isExcluded(manager.id) { return Self.exclusionReason(to: manager.name) }
    guard let unrecognized = managers.acquaintances.unrecognized[manager.id],
      now - unrecognized.lastHeard < Self.idleInterval * 2
    else { return nil }
    return Self.diagnostic(about: manager.name)
  }

  private var ownDiagnostic: String? {
    if let refusal = managers.acquaintances.refusal { return refusal }
    if state.managers.removed.contains(configuration.id) { return "it was removed from the cluster: stop it" }
    guard !raft.isAdmitted else { return nil }
    guard !configuration.isJoining else { return "it joins, and the cluster has not taken it in yet" }
    let unaware = others.filter { managers.acquaintances.unaware.contains($0.id) }.map(\.name)
    guard unaware.isEmpty else {
      return
        "\(unaware.joined(separator: " and ")) belongs to a cluster that does not know this manager's disk yet. "
        + "If its disk was replaced, replace the manager: `tercet manager replace \(configuration.node.name)`"
    }
    let missing = others.filter { managers.acquaintances.consents[$0.id] == nil }.map(\.name)
    return
      "it waits for \(missing.joined(separator: " and ")): a new cluster begins when all its managers have met"
  }

  // MARK: Sending handshakes

  /// When the next handshake is due.
  var nextHandshake: Instant {
    needsHandshake ? managers.acquaintances.nextHandshake : .never
  }

  @inline(never)  // See `anchor`.
  private var needsHandshake: Bool {
    // This runs twice in each step, so it calls and copies nothing.
    let excludesAny = !state.managers.excluded.isEmpty || raft.admission?.excluded.isEmpty == false
    for place in managers.roster.indices where managers.roster[place].id != configuration.id {
      let id = managers.roster[place].id
      if raft.admission?.others.contains(where: { $0.node == id }) != true { return true }
      if excludesAny, isExcluded(id) { return true }
    }
    return false
  }

  mutating func sendHandshakes(at now: Instant, into effects: inout [Effect]) {
    guard now >= managers.acquaintances.nextHandshake, needsHandshake else { return }
    // An excluded manager must be told before it elects a leader with other excluded ones.
    let isUrgent =
      managers.acquaintances.refusal == nil && (!raft.isAdmitted || others.contains { isExcluded($0.id) })
    managers.acquaintances.nextHandshake = now + (isUrgent ? Self.urgentInterval : Self.idleInterval)
    for peer in others where raft.admission?[peer.id] == nil || isExcluded(peer.id) {
      introduce(to: peer.id, wantsAnswer: true, into: &effects)
    }
  }

  func introduce(
    to peer: NodeID, wantsAnswer: Bool, lastReport: Identity.LastReport? = nil, into effects: inout [Effect]
  ) {
    let known = raft.isAdmitted ? knownDisk(of: peer) : managers.acquaintances.disks[peer]
    var identity = Identity(
      isAdmitted: raft.isAdmitted, known: known, wantsAnswer: wantsAnswer, isExclusion: isExcluded(peer))
    identity.lastReport = lastReport
    effects.append(.send(to: peer, PeerMessage.identity(identity).encoded()))
  }
}
