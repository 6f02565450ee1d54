import Cluster
import Control
import Raft

// MARK: Managers from a snapshot

/// Raft recognises a reverted manager and brings it back (`Raft+Reverts`). The manager switches that on,
/// distrusts its own memory afterwards, and explains the wait.
extension Manager {
  mutating func watchReverts(at now: Instant, into effects: inout [Effect]) {
    guard raft.recognizesReverts else {
      // The managers of the earliest releases cannot read the messages that follow.
      guard state.isOperable, var admission = raft.admission else { return }
      admission.recognizesReverts = true
      stepRaft(.admit(admission), at: now, into: &effects)
      return
    }
    if raft.revertCount != managers.revertCount {
      managers.revertCount = raft.revertCount
      contact.hasBeenCurrent = false
      renewProcessIdentity(salt: raft.revertCount)
    }
    guard raft.knowsOfReverts || !managers.reverted.isEmpty else { return }
    for peer in managers.roster {
      let isReverted = raft.revert(of: peer.id) != nil
      guard isReverted != managers.reverted.contains(peer.id) else { continue }
      changes.needsPass = true
      if isReverted {
        managers.reverted.append(peer.id)
        effects.append(
          .event(
            .managerReverted, .manager(peer.name),
            "manager \(peer.name) has returned from an older state of its disk: it does not vote until it is safe"
          ))
      } else {
        managers.reverted.removeAll { $0 == peer.id }
        effects.append(
          .event(.managerAdmitted, .manager(peer.name), "manager \(peer.name) has caught up: it votes again"))
      }
    }
  }

  /// A peer that knows a later report of this very process proves that it resumed from a snapshot of its memory,
  /// even if the log has not grown since.
  mutating func compareOwnReports(with last: Identity.LastReport) {
    guard last.process == clients.requests.process, last.sequence > reporting.reportSequence else { return }
    renewProcessIdentity(salt: last.sequence)
  }

  /// A process that resumed from a snapshot would repeat the numbers of its reports and requests, and they
  /// would be ignored as duplicates.
  private mutating func renewProcessIdentity(salt: UInt64) {
    var random = SplitMix64(seed: clients.requests.process ^ UInt64(bitPattern: wallClockMilliseconds))
    random = SplitMix64(seed: random.next() ^ salt)
    clients.requests.process = random.next()
    reporting.nextLevelAnnouncement = .origin
    changes.needsPass = true
  }

  /// The reason why a reverted manager waits, and the remedy; nil if it is not known to be reverted.
  func revertDiagnostic(about peer: Peer, at now: Instant) -> String? {
    guard wasHeard(peer.name, at: now) || peer.id == configuration.id else { return nil }
    let prefix = "it has returned from an older state of its disk, such as a snapshot"
    switch raft.revert(of: peer.id) {
    case nil:
      guard state.isOperable, let said = contact.levels[peer.id], said.level < .minimum else { return nil }
      return
        "it runs an older version than the cluster allows, as after a return from a snapshot, and takes no "
        + "part: upgrade it"
    case .awaitsAnswers(let voters):
      let names = voters.map { manager($0)?.name ?? "\($0)" }.joined(separator: " and ")
      let remedy =
        raft.leader == nil
        ? "`tercetd recover` on the manager with the newest log continues without it"
        : "replace or remove it"
      return "\(prefix), and does not vote until it has heard from \(names), which may hold changes that it "
        + "forgot: start \(names), or repair the link. If a manager is lost for good, \(remedy)"
    case .entriesLost(let index):
      return
        "\(prefix), and no voter still has the committed entries up to \(index). Bring back a newer disk, "
        + "or continue without them: `tercetd recover` on the manager with the newest log"
    case .catchesUp(let goal):
      return "\(prefix), and is catching up to entry \(goal.index)"
    }
  }
}
