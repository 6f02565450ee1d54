import Cluster
import Raft

// MARK: Updates to the same image

/// The state of `Invariant.groupsEndAsOne`. It finds the groups by the rollouts' revisions, not in `State.groups`.
struct GroupModel: Sendable {
  fileprivate var checkedThrough: Index = 0
  /// The updates that had no node to run on at some time. All three collections are looked up only.
  fileprivate var stranded: Set<ServiceRevision> = []
  /// The updates that an operator has rolled back.
  fileprivate var withdrawn: Set<ServiceRevision> = []
  fileprivate var watched: Set<ServiceRevision> = []
}

/// A service's last update, if that brought another image.
private struct ImageUpdate {
  let id: ServiceRevision
  let image: String
  let rollout: Rollout
  let hasBegun: Bool

  init?(_ name: ServiceName, _ service: ServiceState) {
    guard let rollout = service.rollout, service.specification.update.failureAction != .proceed,
      let new = service.template(of: max(rollout.from, rollout.to)),
      let old = service.template(of: min(rollout.from, rollout.to)), old.image != new.image
    else { return nil }
    id = ServiceRevision(service: name, number: max(rollout.from, rollout.to))
    image = new.image
    self.rollout = rollout
    hasBegun = service.gate == .open
  }

  var isInForce: Bool { rollout.to == id.number }

  var hasFailed: Bool {
    switch rollout.phase {
    case .paused: hasBegun && isInForce
    case .rollingBack(.failure), .rolledBack: true
    case .updating, .completed, .rollingBack(.requested): false
    }
  }
}

extension ClusterSimulation {
  /// Checks `Invariant.groupsEndAsOne`.
  mutating func checkGroups(in state: State) {
    let updates = state.services.filter { $0.0.stack == ExampleStack.web.stack }.compactMap(ImageUpdate.init)
    let hosts = updates.isEmpty ? [] : steadyHosts(in: state)
    groups.checkedThrough = state.appliedIndex
    for update in updates { note(update, in: state, hosts: hosts) }
    for one in updates {
      for other in updates
      where other.id != one.id && other.id.number == one.id.number && other.image == one.image {
        checkEnd(of: one, beside: other, in: state)
        checkStackRollback(of: one, beside: other, in: state)
      }
    }
  }

  /// The nodes that have taken tasks ever since the last check. A manager may apply a drain and its end in one step.
  private func steadyHosts(in state: State) -> [String] {
    let recent = state.history.intents.reversed().prefix { $0.index > groups.checkedThrough }
    let changes = recent.filter { $0.outcome == .accepted }.map(\.summary)
    return state.nodes.values.filter(\.takesTasks).map(\.name).filter { name in
      changes.isEmpty || !changes.contains(Intent.activate(node: name).summary)
    }
  }

  private mutating func note(_ update: ImageUpdate, in state: State, hosts: [String]) {
    if update.rollout.phase == .rollingBack(.requested) { groups.withdrawn.insert(update.id) }
    if update.rollout.isFinished, groups.watched.insert(update.id).inserted { counters[.watchedUpdates] += 1 }
    guard update.rollout.phase == .updating else { return }
    let home = state.pins.pinnedNode(of: update.id.service)
    if !hosts.contains(where: { $0 == home ?? $0 }) { groups.stranded.insert(update.id) }
  }

  private mutating func checkEnd(of one: ImageUpdate, beside other: ImageUpdate, in state: State) {
    guard groups.withdrawn.isDisjoint(with: [one.id, other.id]), other.isInForce, other.hasBegun else {
      return
    }
    let hasSucceeded = other.rollout.phase == .completed
    let text: String
    if one.hasFailed, hasSucceeded || other.rollout.phase == .updating {
      text = "\(other.id.service) keeps \(one.image), although the update of \(one.id.service) has failed"
    } else if hasSucceeded, one.rollout.phase == .updating, !one.rollout.isFinished {
      text = "\(other.id.service) is no longer watched, while \(one.id.service) still updates to \(one.image)"
    } else {
      return
    }
    let isMigrated = state.services.values.contains { $0.fallback?.predatesMigration ?? false }
    violate(
      .groupsEndAsOne, text,
      unless: [
        .strandedUpdate: hasSucceeded && groups.stranded.contains(one.id),
        .awaitsOperator: isMigrated && desk.passwordChanges > 0,
      ])
  }

  private mutating func checkStackRollback(of one: ImageUpdate, beside other: ImageUpdate, in state: State) {
    guard one.isInForce != other.isInForce, state.isInLastDeploy(one.id.service),
      let last = state.history.intents.last, last.index == state.appliedIndex, last.outcome == .accepted,
      last.summary == Intent.rollBackStack(one.id.service.stack).summary
    else { return }
    violate(
      .groupsEndAsOne,
      "after the stack's rollback, only one of \(one.id.service) and \(other.id.service) has \(one.image)")
  }
}
