import Cluster
import Raft

/// Checks `Invariant.deployersGainNothing` and `Invariant.deployersSpareOtherStacks`.
///
/// It applies the committed entries to a state of its own, because a manager may apply several in one step. It never asks
/// `Policy`: it compares the services before and after each entry, and tries the other stack's commands on both states.
struct TeamRule: Sendable {
  /// A privilege, or a gap in a protection, that only an admin may give to a stack.
  private enum Gain: Hashable {
    /// A capability belongs to the program that it was given to.
    case capability(TaskTemplate)
    case portBesideProtection(Int)
    case openRoute
  }

  private struct Ledger {
    /// All that the service may have, while its version is the result of a deployer's command; nil after an admin's.
    var limit: Set<Gain>?
    /// The admin's last stack file has a capability, so the next deploy of it will have one too.
    var isPrivilegedInAdminsFile = false
  }

  /// The state after the last committed entry that any manager has applied.
  private(set) var state: State
  /// The map is looked up, never iterated.
  private var proposals: [Position: Proposal] = [:]
  private var ledgers: [Team: Ledger] = [:]
  private var hasLostEntries = false

  init(cluster: String) { state = State(cluster: cluster) }

  mutating func wrote(_ proposal: Proposal, at position: Position) { proposals[position] = proposal }

  mutating func loseEntries() { hasLostEntries = true }

  /// Begins again from a manager's state, if a recovery has taken the log back.
  mutating func follow(_ newest: State) {
    guard hasLostEntries || state.appliedIndex != newest.appliedIndex else { return }
    state = newest
    ledgers = [:]
    hasLostEntries = false
  }

  /// The entry at a position was applied for the first time on any node.
  mutating func applied(_ position: Position) -> (invariant: Invariant, text: String)? {
    guard !hasLostEntries, position.index == state.appliedIndex + 1 else { return nil }
    guard let proposal = proposals[position] else {
      state.skip(position.index)
      return nil
    }
    guard let team = proposal.intent.team else {
      _ = state.apply(proposal, at: position.index)
      return nil
    }
    let before = state
    let applied = state.apply(proposal, at: position.index)
    guard !applied.outcome.isRefused, !applied.isRepeated else { return nil }
    record(proposal, of: team, in: before)
    guard let limit = ledgers[team]?.limit else { return nil }
    let cause = "after a command of \(team.deployer), `\(proposal.intent.summary)`"
    if let gain = Self.gains(of: team, in: state).subtracting(limit).map(Self.text).min() {
      return (.deployersGainNothing, "\(cause) gives \(team.service) \(gain)")
    }
    return harm(by: team, since: before).map { (.deployersSpareOtherStacks, "\(cause) \($0)") }
  }

  // MARK: Privileges and protections

  private mutating func record(_ proposal: Proposal, of team: Team, in before: State) {
    let isDeployers = proposal.origin == "operator/\(team.deployer)"
    switch proposal.intent {
    case .deploy(let stack) where !isDeployers:
      let isPrivileged = stack.services.contains { !$0.template.addedCapabilities.isEmpty }
      ledgers[team] = Ledger(limit: nil, isPrivilegedInAdminsFile: isPrivileged)
    // The update that was running would have rolled back in the same way.
    case .restart where before.services[team.service]?.rollout?.phase == .updating: break
    case .deploy, .rollBack, .restart:
      ledgers[team, default: Ledger()].limit = Self.gains(of: team, in: before)
    default: break
    }
  }

  private static func gains(of team: Team, in state: State) -> Set<Gain> {
    guard let service = state.services[team.service]?.specification else { return [] }
    var gains: Set<Gain> = service.template.addedCapabilities.isEmpty ? [] : [.capability(service.template)]
    guard !service.routes.isEmpty else { return gains }
    if service.routeOptions?.allowedNetworks == nil { gains.insert(.openRoute) }
    return gains.union(service.template.ports.map { .portBesideProtection($0.published) })
  }

  private static func text(of gain: Gain) -> String {
    switch gain {
    case .capability: "a capability"
    case .portBesideProtection(let port): "port \(port) beside its protected route"
    case .openRoute: "a route without its allowed networks"
    }
  }

  /// How a program that is pushed now would get a capability; nil if it would not.
  func privilegedUse(ofImageOf team: Team) -> String? {
    if ledgers[team]?.isPrivilegedInAdminsFile ?? false { return "the admin's file runs with a capability" }
    guard let service = state.services[team.service] else { return nil }
    let revisions = [service.revision] + state.tasks(of: team.service).map(\.revision)
    let templates = revisions.compactMap(service.template(of:))
    return templates.contains { !$0.addedCapabilities.isEmpty } ? "a task starts with a capability" : nil
  }

  // MARK: Other stacks

  private func harm(by team: Team, since before: State) -> String? {
    for (name, old) in before.services where name.stack != team.rawValue {
      let new = state.services[name]
      if new?.specification != old.specification || new?.rollout != old.rollout
        || state.tasks(of: name) != before.tasks(of: name)
      {
        return "changes \(name)"
      }
    }
    for trial in Trial.allCases where trial.refusal(for: team.other, in: before) == nil {
      guard let reason = trial.refusal(for: team.other, in: state) else { continue }
      return "blocks \(trial.rawValue) of \(team.other.service): \(reason)"
    }
    return nil
  }

  /// A next step of a team, which is tried on a copy of the state.
  private enum Trial: String, CaseIterable {
    case rollback = "the rollback"
    case runningUpdate = "the automatic rollback"
    case nextUpdate = "the next update, or its automatic rollback,"

    func refusal(for team: Team, in original: State) -> String? {
      var state = original
      func perform(_ intent: Intent) -> String? {
        let proposal = Proposal(request: nil, origin: "", wallClockMilliseconds: 0, intent: intent)
        let outcome = state.apply(proposal, at: state.appliedIndex + 1).outcome
        return outcome.refusalText
      }
      func failUpdate() -> String? {
        let revision = state.services[team.service]?.revision ?? 0
        return perform(.rollout(team.service, revision: revision, .rollBack(reason: "it has failed")))
      }
      switch self {
      case .rollback: return perform(.rollBack(team.service))
      case .runningUpdate: return failUpdate()
      case .nextUpdate:
        guard var service = state.services[team.service]?.specification else { return "it is not deployed" }
        service.template.environment = []
        return perform(.deploy(Stack(name: team.rawValue, services: [service]))) ?? failUpdate()
      }
    }
  }
}

extension Intent {
  /// The team whose version the intent may change: by a command, or by the failure of an update.
  fileprivate var team: Team? {
    switch self {
    case .deploy(let stack): Team(rawValue: stack.name)
    case .rollBack(let service), .restart(let service), .rollout(let service, _, _):
      Team(rawValue: service.stack)
    default: nil
    }
  }
}
