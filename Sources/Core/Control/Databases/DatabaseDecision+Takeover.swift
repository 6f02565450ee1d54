import Cluster
import Timing

// The states that only an operator can end, because every way out may lose commits. These rules change no role. They name
// the command, and commit the condition `failed`, with which the log accepts it although the primary's node is reachable.

extension DatabaseDecision {
  /// The copy that has, or should have, every commit, when it does not serve.
  private struct Outage {
    let node: String
    /// The log has marked the node as lost, or no longer has it.
    let isLost: Bool
    /// The other member; nil during a promotion.
    let partner: String?
    /// The data's obstacle, set if the node's report shows that its data lacks commits.
    let ownLack: CopyObstacle?
    /// The partner's obstacle, set if its report shows that its data lacks commits.
    let partnersLack: CopyObstacle?
  }

  /// Names the command that chooses a copy, when the only one that may have every commit is lost or does not serve. A
  /// server without a report does not serve, and is not offered either.
  mutating func offerTakeover() {
    guard let node = database.members.first, database.systemIdentifier != nil else { return }
    guard !isMarkedReady(node) || database.condition == .failed || !copies.serves(on: node) else { return }
    noteVanishedData(on: node)
    noteReplacedData(on: node)
    let partner = database.mode.isPromotion ? nil : database.members.dropFirst().first
    let outage = Outage(
      node: node, isLost: !isMarkedReady(node), partner: partner, ownLack: copies.lack(of: node),
      partnersLack: partner.flatMap { copies.lack(of: $0, as: .successor) })
    guard needsOperator(outage) else {
      if database.condition == .failed { propose(.recovered) }
      return
    }
    guard let candidate = candidate(in: outage) else { return }
    guard outage.isLost || database.condition == .failed else { return recordFailure(outage) }
    noteTakeover(by: candidate, in: outage)
  }

  private func needsOperator(_ outage: Outage) -> Bool {
    let isOnlyCopy =
      database.completeCopies == [outage.node] || outage.ownLack != nil || outage.partnersLack != nil
    guard isOnlyCopy else { return false }
    return outage.isLost || !copies.serves(on: outage.node) && !isStoppedByOperator(outage)
  }

  /// An operator may stop the server of a paused database.
  private func isStoppedByOperator(_ outage: Outage) -> Bool { database.isPaused && outage.ownLack == nil }

  /// The intact copy with the most WAL. If the node's own data lacks commits, it may be that one.
  private func candidate(in outage: Outage) -> String? {
    // In `syncing`, the rule `awaitLostPrimary` has already named the takeover.
    if outage.isLost, case .syncing = database.mode { return nil }
    guard !isStoppedByOperator(outage) else { return nil }
    return copies.best(besides: outage.ownLack == nil ? outage.node : nil)
  }

  /// A server gets `switchoverWithin` to serve again, unless its data lacks commits and no secondary may yet take over.
  private mutating func recordFailure(_ outage: Outage) {
    let mayFailOver = outage.partner.map(copies.mayYetSucceed) ?? false
    let isFinal = outage.ownLack != nil && !mayFailOver
    if isFinal || hasHeld(.onlyCopyFailing(database: name, node: outage.node), for: settings.switchoverWithin)
    {
      propose(.failed(epoch: database.epoch))
    }
  }

  private mutating func noteTakeover(by candidate: String, in outage: Outage) {
    let node = outage.node
    let fate = outage.isLost ? "is lost" : "does not serve"
    let remedy = "for good: \(copies.takeover(on: candidate))"
    if let lack = outage.ownLack {
      let awaited = outage.partner.flatMap { copies[$0] == nil ? $0 : nil } ?? "the missing data"
      note(
        .databaseCopyBehind, on: node,
        ": \(node) cannot serve: \(lack.description), as after a return to a snapshot. It waits for \(awaited). "
          + "If that is lost \(remedy)")
    } else if let partner = outage.partner, let lack = outage.partnersLack, database.completeCopies.count > 1
    {
      note(
        .databaseCopyBehind, on: node,
        ": \(partner) is not promoted: \(lack.description). It waits for \(node), which \(fate). If that is \(remedy)"
      )
    } else {
      note(
        .databasePrimaryLost, on: node,
        ": its only complete copy is on \(node), which \(fate). If that is \(remedy)")
    }
  }

  private mutating func noteVanishedData(on node: String) {
    guard copies[node]?.data == .absent, copies.holders.isEmpty,
      hasHeld(.onlyCopyFailing(database: name, node: node), for: settings.databaseRestartWithin)
    else { return }
    note(
      .databasePrimaryLost, on: node,
      ": its data is gone from \(node), and no reachable node has a copy. Put it back, or run "
        + "`tercet backup restore \(name) --in-place`")
  }

  /// A member without a report may still have the database's data, so this waits for all.
  private mutating func noteReplacedData(on node: String) {
    guard database.isInDoubt, copies[node]?.contents != nil, copies.holders.isEmpty,
      database.members.allSatisfy({ copies[$0] != nil })
    else { return }
    note(
      .databasePrimaryLost, on: node,
      ": its data on \(node) was replaced, as by a restore or copy that the recovery has lost. "
        + "Repeat that, which sets the present data aside: `tercet backup restore \(name) --in-place` or "
        + "`tercet db copy`")
  }
}
