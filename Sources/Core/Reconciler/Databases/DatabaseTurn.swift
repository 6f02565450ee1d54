import Cluster
import Timing

/// Chooses the next step of one database's server on this node.
struct DatabaseTurn {
  private static let nearlyThereBytes: UInt64 = 16 << 20
  /// A failover comes first, if one is possible.
  private static let restartHungAfter = Duration.seconds(5)
  /// The least time between two corrections of a server's settings.
  private static let reconfigureAfter = Duration.seconds(1)
  /// This limit is as long as the leader waits before it chooses an unproven secondary.
  private static let oldPrimaryWithin = Duration.seconds(5)

  let node: String
  let copies: DatabaseCopies
  /// The recent reports of other nodes.
  let others: [Report]
  let seen: DatabaseObservation
  let memory: DatabaseMemory
  let nodes: SortedMap<String, Node>
  let now: Instant
  let assignment: DatabaseAssignment

  var duty: Database.Duty { assignment.duty }
  private var database: Database { copies.database }

  /// The operator's request, if it is this node's turn.
  var request: DatabaseRequest? {
    database.request.flatMap {
      $0.nodes.first == node && $0.id != seen.completedRequest && database.primary != nil ? $0 : nil
    }
  }

  /// The reasons to stop a server whatever its duty, the strongest first.
  enum Stop {
    /// Another node is the primary, or the data lacks commits or was given up. Nothing delays this.
    case unentitled
    /// The server's promotion is being abandoned, and it has not stopped under that epoch yet.
    case withdrawn
    case hung
    case restart
  }

  var stop: Stop? {
    // A server may be too hung or too busy to say that it is a primary.
    let actsAsPrimary = seen.isPrimary || seen.isBusy && seen.contents?.role == .primary
    if actsAsPrimary, database.mode != .waiting, !database.mayServe(on: node) { return .unentitled }
    if seen.isPrimary, case .wait(.behind) = copies.verdict(on: node, as: .primary) {
      return .unentitled
    }
    if seen.server != .stopped, copies.mustYield(node, seen) { return .unentitled }
    if duty == .withdraw, !seen.isPrimary,
      seen.server != .stopped || seen.epoch < database.epoch
    {
      return .withdrawn
    }
    if let since = memory.hungSince, now - since >= Self.restartHungAfter, !database.isPaused { return .hung }
    // A restart is completed by a stop, even of a stopped server.
    return request?.kind == .restart ? .restart : nil
  }

  /// The step when there is no reason to stop.
  var step: DatabaseAction.Step? {
    switch duty {
    case .none, .withdraw:
      return nil
    case .idle:
      // A standby without a part keeps running if it may rejoin.
      return seen.server != .stopped && isExcluded ? .stop : nil
    case .initialize:
      guard seen.server == .stopped else { return nil }
      if seen.data == .absent { return .initialize }
      // The data is from an unconfirmed attempt in this epoch. Any other data must be left alone.
      return seen.epoch == database.epoch ? .startPrimary(synchronousStandby: nil) : nil
    case .lead(synchronousTo: let standby):
      return asPrimary(synchronousTo: standby) ?? releasing ?? configuring(following: nil)
    case .admit(let standby):
      return admitting(standby) ?? configuring(following: nil)
    case .follow(let primary, let mayCopy):
      return asSecondary(of: primary, mayCopy: mayCopy)
    case .takeOver:
      guard !awaitsOldPrimary else { return nil }
      return seen.primary == nil && mayServe ? .promote : nil
    case .handOver(let target):
      if refusesSwitchover(target), seen.isPrimary { return nil }
      return seen.server == .stopped ? nil : .stop
    case .standDown:
      return seen.server == .stopped ? nil : .stop
    }
  }

  var verdictAsSecondary: DatabaseCopies.Verdict {
    copies.verdict(on: node, as: .secondary(needsCopy: memory.joining.needsCopy || request?.kind == .reinit))
  }

  /// The unheard source: see `Joining.unheardSource`.
  var unheardSource: String? {
    guard case .follow(let primary, mayCopy: true) = duty, memory.joining.isLongApart(at: now),
      nodes[primary]?.health == .ready, verdictAsSecondary == .wait(.sourceUnproven)
    else { return nil }
    return primary
  }

  /// Whether the log says that this node can hold no copy: it is outside the database's zones, or its manager was
  /// removed. An unregistered node is not excluded, so its standby keeps running and may rejoin.
  private var isExcluded: Bool {
    guard let own = nodes[node] else { return false }
    return !database.belongs(on: own)
  }

  /// Whether the target of a switchover reports that it cannot take over, or reports no server and so would not promote
  /// it. The leader abandons the switchover when it sees that report, so the primary keeps running.
  ///
  /// A silent target does not refuse: the leader may hear it although this node does not. A needless stop interrupts
  /// clients until the leader finishes or abandons the switchover, but loses no commit.
  private func refusesSwitchover(_ target: String) -> Bool {
    guard let theirs = copies[target] else { return others.contains { $0.description.name == target } }
    return !theirs.allowsSwitchover
  }

  /// Whether a secondary that was interrupted after the log chose it still gives the old primary time to show its WAL.
  private var awaitsOldPrimary: Bool {
    guard case .promoting(_, let from) = database.mode, copies.acknowledged != nil,
      copies[from]?.position == nil,
      let since = memory.unprovenSince
    else { return false }
    return now - since < Self.oldPrimaryWithin
  }

  private var mayServe: Bool {
    switch copies.verdict(on: node, as: .primary) {
    // The driver refuses another database's data, and names its directory.
    case .serve, .wait(.foreignData): true
    default: false
    }
  }

  private func asPrimary(synchronousTo standby: String?) -> DatabaseAction.Step? {
    guard let server = seen.primary else {
      guard mayServe else { return nil }
      // An interrupted promotion, or a restart in the middle of one, leaves the data marked as a standby's.
      if seen.isMarkedAsStandby || seen.server != .stopped { return .promote }
      return .startPrimary(synchronousStandby: standby)
    }
    if server.synchronousStandby == standby, standby == nil || memory.synchrony.isOn(for: standby) {
      return nil
    }
    return .synchronize(standby: standby)
  }

  private var releasing: DatabaseAction.Step? {
    guard case .solo = database.mode, let server = seen.primary, server.hasSlot else { return nil }
    // A pair that the first release formed is in no history.
    let reason = database.transitions.last?.reason
    let isReleased =
      reason == .zonesChanged || reason == .nodeRemoved || database.releasedNode(among: nodes) != nil
    // A recovery may have lost the deploy that added a zone.
    let isUnknown = database.isInDoubt && database.specification.zones == [nodes[node]?.zone ?? ""]
    return isReleased || isUnknown ? .admit(standby: nil) : nil
  }

  private func admitting(_ standby: String) -> DatabaseAction.Step? {
    guard let server = seen.primary else {
      return asPrimary(synchronousTo: memory.synchrony.standby == standby ? standby : nil)
    }
    if memory.admitted != standby || server.hasLostSlot { return .admit(standby: standby) }
    if server.synchronousStandby == standby, memory.synchrony.isOn(for: standby) { return nil }
    guard let follower = server.follower(standby) else { return nil }
    // Commits wait for the standby from here on, so it must have nearly caught up.
    let missing = server.position.rawValue - min(server.position.rawValue, follower.flushed.rawValue)
    return missing < Self.nearlyThereBytes ? .synchronize(standby: standby) : nil
  }

  private func asSecondary(of primary: String, mayCopy: Bool) -> DatabaseAction.Step? {
    guard let address = nodes[primary]?.description.address else { return nil }
    let upstream = DatabaseAction.Upstream(
      address: address, port: database.specification.port, standbyName: assignment.standbyName)
    switch verdictAsSecondary {
    case .wait(.conflict): return nil
    case .wait where mayCopy: return nil
    case .replace where mayCopy:
      if let failed = memory.joining.failedCopies, now < failed.at + failed.delay { return nil }
      return seen.server == .stopped ? .clone(from: upstream) : .stop
    default: break
    }
    // The real secondary's data records a step of this incarnation. Other data, such as that of a disk
    // which was unmounted meanwhile, may lack commits and must not count.
    guard mayCopy || seen.epoch >= database.incarnation && seen.data != .absent else { return nil }
    guard seen.follower?.name == upstream.standbyName, seen.follower?.upstream == address,
      !mayCopy || !memory.joining.progress.isStalled
    else { return .follow(upstream) }
    return database.primary == nil ? nil : configuring(following: upstream)
  }

  /// When nothing else is to be done: the specification may have changed since the server was last told.
  private func configuring(following upstream: DatabaseAction.Upstream?) -> DatabaseAction.Step? {
    guard upstream != nil || seen.isPrimary else { return nil }
    if let last = memory.configured, last.fulfills(assignment),
      last.isPrimary == (upstream == nil), !seen.needsConfiguration || now - last.at < Self.reconfigureAfter
    {
      return nil
    }
    return .configure(following: upstream)
  }
}

extension DatabaseObservation {
  var isPrimary: Bool { if case .primary = server { true } else { false } }
}
