import Cluster
import Manager
import Raft
import WireFormat

/// The rules about managers and their replicated state, checked after every step of a manager at a cost that does not
/// grow with the log.
struct Invariants: Sendable {
  private var raft = RaftInvariants()
  private var requests = RequestRule()
  private var epochs = EpochRule()
  private var levels = LevelRule()
  private(set) var replicas = ReplicaRule()
  private(set) var changes = ChangeLedger()
  /// The rule for teams, or nil unless the scenario has deployers.
  var teams: TeamRule?
  /// The entries that these rules have seen.
  private var written: Set<Position> = []
  private var states: EqualStatesRule
  private var lastApplied: [Index]
  /// The newest report of each node that each machine's manager has, by the node's name.
  private var reports: [SmallMap<String, (process: UInt64, sequence: UInt64)>]
  /// How many tasks of the example's service must at least serve, newest last, with the time since when.
  private(set) var required: [(count: Int, since: Instant)] = []
  /// The highest index that any manager ever applied.
  private(set) var appliedAnywhere: Index = 0

  /// States are compared at every index for one seed in eight and for scenario files, otherwise at every
  /// sixteenth, because comparing a state costs as much as a step.
  var comparisonInterval: Index

  init(machines: [Machine], chance: Chance) {
    comparisonInterval = chance.below(8, .comparison) == 0 ? 1 : 16
    states = EqualStatesRule(machines: machines.count)
    lastApplied = Array(repeating: 0, count: machines.count)
    reports = Array(repeating: SmallMap(), count: machines.count)
    for machine in machines {
      if let founding = machine.disk.open() { raft.exists(machine.id, store: founding) }
    }
  }

  /// The first violation.
  var violation: Violation? { raft.violation }
  /// This is read after every step; `violation == nil` would copy the violation.
  var isSound: Bool { if case .none = raft.violation { true } else { false } }

  mutating func started(_ machine: Int, _ manager: Manager, from restored: Restored) {
    raft.started(manager.raft, from: restored)
    lastApplied[machine] = manager.state.appliedIndex
    reports[machine] = SmallMap()
    states.started(machine)
  }

  mutating func ended(_ node: NodeID, keeping kept: Int) { raft.crashed(node, survivingWrites: kept) }

  mutating func wiped(_ node: NodeID) { raft.wiped(node) }

  mutating func reverted(_ node: NodeID, to log: Restored) { raft.reverted(node, to: log) }

  /// Returns whether committed entries were lost. Their indices are then reused, and their requests may be
  /// applied again.
  mutating func recovered(_ node: NodeID, log: Restored) -> Bool {
    let before = raft.committedIndex
    raft.recovered(node, store: log)
    appliedAnywhere = min(appliedAnywhere, raft.committedIndex)
    requests.forget(after: raft.committedIndex)
    epochs.forget()
    replicas.forget()
    levels.forget(after: raft.committedIndex)
    teams?.loseEntries()
    states.forget(after: raft.committedIndex)
    return raft.committedIndex < before
  }

  mutating func stored(_ node: NodeID, _ write: Write) { raft.stored(through: write.id, by: node) }

  mutating func stepped(
    _ machine: Int, _ manager: Manager, _ effects: [Manager.Effect], bringsReport: Bool,
    at now: Instant
  ) {
    let id = manager.raft.id
    for effect in effects {
      switch effect {
      case .write(let write):
        raft.wrote(write, by: id)
        noteProposals(in: write.entries)
      case .send(_, let frame):
        guard PeerMessage.Kind(of: frame) == .raft else { continue }
        if case .raft(let message)? = try? PeerMessage(decoding: frame) { raft.sent(message) }
      default: break
      }
    }
    raft.stepped(manager.raft)
    if let broken = manager.brokenQueueBound { raft.fail(.queueBounds, "\(id) \(broken)", [id]) }
    if let text = LevelRule.check(effects, in: manager.state) {
      raft.fail(.noActionBelowMinimumLevel, "\(id) \(text)", [id])
    }
    if bringsReport { checkReports(machine, manager) }
    let applied = manager.state.appliedIndex
    if applied != lastApplied[machine] {
      lastApplied[machine] = applied
      if applied > appliedAnywhere {
        checkRequests(after: appliedAnywhere, manager.state, at: id)
        teams?.follow(manager.state)
        appliedAnywhere = applied
        note(manager.state, at: now)
      }
      if applied > 0, applied % comparisonInterval == 0, !states.agrees(manager.state, on: machine) {
        raft.failEqualStates(applied, at: id)
      }
    }
  }

  private mutating func noteProposals(in entries: [Entry]) {
    for entry in entries where written.insert(entry.position).inserted {
      guard case .command(let command) = entry.payload, let proposal = try? Proposal(decoding: command) else {
        continue
      }
      requests.wrote(proposal, at: entry.position)
      epochs.wrote(proposal, at: entry.position)
      replicas.wrote(proposal, at: entry.position)
      levels.wrote(proposal, at: entry.position)
      changes.wrote(proposal, at: entry.position.index)
      teams?.wrote(proposal, at: entry.position)
    }
  }

  private mutating func checkReports(_ machine: Int, _ manager: Manager) {
    for (name, report) in manager.reporting.reports {
      let known = reports[machine][name]
      if let known, known.process == report.process, report.sequence <= known.sequence {
        guard report.sequence < known.sequence else { continue }
        raft.fail(
          .reportsInOrder,
          "\(manager.raft.id) takes report \(report.sequence) of \(name) for newer than \(known.sequence)",
          [manager.raft.id])
      }
      reports[machine][name] = (report.process, report.sequence)
    }
  }

  private mutating func checkRequests(after index: Index, _ state: State, at node: NodeID) {
    let newest = min(state.appliedIndex, raft.committedIndex)
    guard index < newest else { return }
    for index in index + 1...newest {
      let position = Position(index: index, term: raft.committed[Int(index) - 1])
      if let text = levels.applied(position) {
        raft.fail(.noActionBelowMinimumLevel, "\(node): \(text)", [node], index)
      }
      if let text = epochs.applied(position, state) {
        raft.fail(.oneStepPerEpoch, "\(node): \(text)", [node], index)
      }
      if let broken = teams?.applied(position) { raft.fail(broken.invariant, broken.text, [node], index) }
      if let text = requests.applied(position, state) {
        raft.fail(.appliedOnce, "\(node): \(text)", [node], index)
      }
      replicas.applied(position, state)
    }
    if newest < state.appliedIndex {
      replicas.forget()
    } else if let text = replicas.check(state) {
      raft.fail(.manualScalesStay, "\(node): \(text)", [node], newest)
    }
  }

  private mutating func note(_ state: State, at now: Instant) {
    guard let count = state.services[ExampleStack.web].map({ state.desiredTasks(of: $0) - $0.replaceable })
    else {
      return
    }
    if required.last?.count != count { required.append((count, now)) }
  }

  /// The fewest tasks that had to serve at any time since.
  func fewestRequired(since instant: Instant) -> Int {
    let before = required.last { $0.since <= instant }?.count ?? 0
    return required.filter { $0.since > instant }.reduce(before) { min($0, $1.count) }
  }
}

extension ServiceState {
  /// How many of its tasks a rollout may stop before their replacements serve.
  fileprivate var replaceable: Int {
    let isRollingBack = if case .rollingBack? = rollout?.phase { true } else { false }
    let policy = isRollingBack ? specification.rollback : specification.update
    return policy.order == .startFirst ? 0 : max(1, policy.parallelism)
  }
}
