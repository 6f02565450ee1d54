import DequeModule
public import Raft

/// Receives each invariant that is evaluated, and whether it holds.
typealias InvariantCheck = (_ holds: Bool, _ invariant: StaticString) -> Void

// The invariants are stated beside their fields, and evaluated in this directory. `apply` must keep them whatever the
// intent is. Rules that depend on a sensible proposal are the controllers' to assert.

extension State {
  /// The invariants that do not hold. It reads the whole state, so it is meant for a restored snapshot.
  public var violatedInvariants: [String] { Self.violations { checkInvariants($0) } }

  /// `apply`, followed by the invariants of the parts that the entry has changed. For tests and the simulator.
  public mutating func applyAndCheck(_ proposal: Proposal, at index: Index) -> (
    applied: Applied, violatedInvariants: [String]
  ) {
    let old = Baseline(self)
    let applied = apply(proposal, at: index)
    let isIgnored = applied.isRepeated || applied.outcome.isRefused
    let violations = Self.violations { check in
      checkInvariants(after: old, isIgnored: isIgnored, check)
      if case .refused(.coded) = applied.outcome {
        check(featureLevel >= .codesRefusals, "a refusal has a code only where every manager can read it")
      }
    }
    return (applied, violations)
  }

  /// The state before an entry.
  struct Baseline {
    /// The state, without the long lists, which the entry would otherwise have to copy before it appends to
    /// them.
    let state: State
    /// The oldest batches: see `PurgeQueue.oldestBatches`.
    let oldestBatches: [Index]

    init(_ original: consuming State) {
      oldestBatches = original.purges.oldestBatches
      original.history = History()
      original.requests = RequestLedger()
      original.purges.batches = []
      state = original
    }
  }

  func checkInvariants(_ check: InvariantCheck) {
    checkParts(ChangedParts(from: State(cluster: cluster), to: self), since: 0, check)
  }

  /// - Parameters:
  ///   - old: the baseline from before the last entry.
  ///   - isIgnored: whether that entry was refused or repeated.
  func checkInvariants(after old: Baseline, isIgnored: Bool, _ check: InvariantCheck) {
    checkTransition(from: old.state, isIgnored: isIgnored, check)
    checkPurgeTransition(from: old.state, oldestBatches: old.oldestBatches, check)
  }

  private func checkTransition(from old: State, isIgnored: Bool, _ check: InvariantCheck) {
    let changed = ChangedParts(from: old, to: self)
    checkParts(changed, since: old.appliedIndex, check)
    check(featureLevel >= old.featureLevel, "the feature level never falls")
    check(recoveries >= old.recoveries, "the number of recoveries never falls")
    if isIgnored { check(!changed.includeIntended, "a refused or repeated intent has no effect") }
    if changed.managers { managers.checkTransition(from: old.managers, check) }
    if changed.access { access.checkTransition(from: old.access, check) }
    if changed.services { checkVersionTransition(from: old, check) }
    if changed.tasks { checkTaskTransition(from: old, check) }
    if changed.jobs { jobs.forEachKept(from: old.jobs) { $0.checkTransition(from: $1, check) } }
    if changed.volumes {
      let forgotten = old.stackRecords.keys.filter { !stackRecords.has($0) }
      let removed = stackRecords.values.count { $0.removedSince != nil }
      check(
        forgotten.isEmpty
          || removed >= StackRecord.maximumRemoved && !forgotten.contains(where: stacks.contains),
        "only a removed stack's record is forgotten, and only beyond the limit")
    }
    if changed.volumes { checkSharedVolumeTransition(from: old, check) }
    if changed.databases { backups.checkTransition(from: old.backups, check) }
    if changed.network || changed.tasks { checkNetworkTransition(from: old, check) }
    if changed.ingresses {
      ingresses.forEachKept(from: old.ingresses) { $0.checkTransition(from: $1, check) }
    }
  }

  /// Each group is evaluated if a part that it reads has changed.
  private func checkParts(_ changed: ChangedParts, since index: Index, _ check: InvariantCheck) {
    if changed.managers { managers.checkInvariants(check) }
    if changed.access { access.checkInvariants(check) }
    if changed.nodes { nodes.checkInvariants(check) }
    if changed.stacks || changed.services || changed.databases || changed.ingresses || changed.secrets {
      checkStacks(check)
    }
    if changed.services { for (name, service) in services { service.checkInvariants(as: name, check) } }
    if changed.services || changed.databases { checkPorts(check) }
    if changed.tasks || changed.services || changed.nodes { checkTasks(check) }
    if changed.jobs || changed.services { workloads.checkInvariants(check) }
    if changed.volumes || changed.services || changed.nodes { storage.checkInvariants(check) }
    if changed.volumes || changed.services || changed.databases { checkSharedVolumes(check) }
    if changed.databases { backups.checkInvariants(check) }
    if changed.secrets || changed.services { tls.checkInvariants(check) }
    if changed.network || changed.nodes || changed.tasks || changed.services || changed.databases
      || changed.stacks
    {
      checkNetwork(check)
    }
    if changed.ingresses || changed.network { ingresses.checkInvariants(outside: network?.range, check) }
    if changed.cacheMembers || changed.nodes || changed.tasks || changed.services || changed.stacks {
      checkCacheMembers(check)
    }
    checkCachePositions(check)
    purges.checkInvariants(at: appliedIndex, since: index, check)
    history.checkInvariants(at: appliedIndex, since: index, check)
    requests.checkInvariants(at: appliedIndex, since: index, check)
  }

  private static func violations(_ evaluate: (InvariantCheck) -> Void) -> [String] {
    var violated: [String] = []
    evaluate { holds, invariant in
      if !holds, !violated.contains("\(invariant)") { violated.append("\(invariant)") }
    }
    return violated
  }
}

/// The parts in which two states differ. Arrays that share their storage compare in constant time, so a part that an
/// entry has not touched costs next to nothing.
private struct ChangedParts {
  let managers, access, nodes, stacks, services, tasks, jobs, volumes: Bool
  let databases, secrets, network, ingresses, cacheMembers: Bool

  init(from old: State, to new: State) {
    managers = old.managers != new.managers
    access = old.access != new.access
    nodes = old.nodes != new.nodes
    stacks =
      old.stacks != new.stacks || old.purgers != new.purgers || old.registryLogins != new.registryLogins
      || old.stackBuilds != new.stackBuilds
    services = old.services != new.services
    tasks = old.tasks != new.tasks || old.oneOffs != new.oneOffs
    jobs = old.jobs != new.jobs
    volumes =
      old.volumeRecords != new.volumeRecords || old.stackRecords != new.stackRecords
      || old.volumes != new.volumes || old.localVolumes != new.localVolumes
      || old.volumeMoves != new.volumeMoves || old.sharedVolumes != new.sharedVolumes
    databases = old.databases != new.databases || old.removedDatabases != new.removedDatabases
    secrets = old.secrets != new.secrets || old.certificates != new.certificates
    network = old.network != new.network
    ingresses = old.ingresses != new.ingresses
    cacheMembers = !old.caches.values.elementsEqual(new.caches.values) {
      $0.name == $1.name && $0.node == $1.node && $0.task == $1.task
    }
  }

  /// Leaves out the bookkeeping that follows any entry: staged secrets expire, and records catch up.
  var includeIntended: Bool {
    managers || access || nodes || stacks || services || databases || network || ingresses || tasks && !jobs
  }
}

// MARK: The history

extension History {
  fileprivate func checkInvariants(at applied: Index, since: Index, _ check: InvariantCheck) {
    check(
      intents.count <= Self.intentCapacity && purges.count <= Self.purgeCapacity,
      "the history stays within its capacity")
    let recent = Int(clamping: applied - since + 1)
    check(
      intents.suffix(recent).lazy.map(\.index).ascends(through: applied)
        && purges.suffix(recent).lazy.map(\.index).ascends(through: applied),
      "the history is in the order of the log")
  }
}

extension RequestLedger {
  fileprivate func checkInvariants(at applied: Index, since: Index, _ check: InvariantCheck) {
    // An entry adds one request at most. A missing answer counts as one from the future.
    let indices = order.suffix(Int(clamping: applied - since + 1)).lazy.map { self[$0]?.index ?? .max }
    check(
      order.count == answers.count && order.count <= Self.capacity && indices.ascends(through: applied),
      "the ledger has one answer for each of its requests, in the order of the log")
  }
}
