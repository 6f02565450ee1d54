import Cluster
import Raft

// Names the holder of each ingress. It moves only to a node that is fitter than the holder, so never back by
// itself.

extension Controllers {
  /// Lets all nodes report on a new ingress, so that none takes an address that another machine uses.
  private static let firstHolderAfter = Duration.milliseconds(700)
  /// Longer than a returning node needs to trust its state.
  private static let takenWithin = Duration.seconds(4)
  private static let handoverWithin = Duration.seconds(30)
  /// While a drained node's tasks still run: they close their connections without a failed request.
  private static let drainedHandoverWithin = Duration.seconds(300)

  mutating func decideIngresses(_ input: ControllerInput, _ pass: inout ControllerPass) {
    for (stack, ingress) in input.state.ingresses {
      let change =
        nextHolder(of: stack, ingress, input, &pass) ?? endOfHandover(of: stack, ingress, input, &pass)
        ?? probedAddress(of: stack, ingress, input)
      guard let change else { continue }
      Self.check(change, of: stack, input.state, &pass)
      pass.propose(.ingress(stack, change))
    }
  }

  /// Asserts the invariants of a move that `State.apply` does not enforce.
  static func check(_ change: IngressChange, of stack: String, _ state: State, _ pass: inout ControllerPass) {
    guard case .assign(let node, _, _, let handover) = change else { return }
    pass.check(
      state.ingressNodes(ofStack: stack).contains { $0.name == node && $0.health == .ready },
      "an ingress moves to a ready node that serves its ports")
    pass.check(
      handover == nil || handover?.node == state.ingresses[stack]?.holder,
      "a handover is from the last holder")
  }

  private struct Candidate {
    let name: String
    let fitness: IngressFitness
    /// Among equally fit nodes, the lowest wins.
    let rank: Int
  }

  private mutating func nextHolder(
    of stack: String, _ ingress: IngressState, _ input: ControllerInput, _ pass: inout ControllerPass
  ) -> IngressChange? {
    let candidates = candidates(for: stack, besides: ingress.holder, input)
    let best = candidates.filter { $0.fitness < .unable }.min {
      ($0.fitness, $0.rank) < ($1.fitness, $1.rank)
    }
    let timer = Condition.ingressMayMove(stack: stack, generation: ingress.generation)
    guard let holder = ingress.holder else {
      guard let best, !reports(on: stack, input).contains(where: \.isInUse),
        timers.hasHeld(timer, for: Self.firstHolderAfter, &pass)
      else { return nil }
      return .assign(best.name, after: ingress.generation, reason: "", handover: nil)
    }
    let (fitness, patience) = condition(of: holder, stack, ingress, input, &pass)
    // A holder that visitors reach finishes its connections, and only one node can do so at a time.
    let isPlanned = fitness < .withoutOutside
    if fitness < .degraded, ingress.handover != nil { return nil }
    func assign(_ node: String, _ reason: String) -> IngressChange {
      let reported = input.reports[holder]?.ingress(of: stack)?.nextHops ?? []
      let nextHops = reported.prefix(Ingress.maximumAddresses).map { IPPrefix($0)?.host ?? "" }
      return .assign(
        node, after: ingress.generation, reason: reason,
        handover: isPlanned ? IngressState.Handover(node: holder, nextHops: nextHops) : nil)
    }
    if let best, best.fitness < fitness, timers.hasHeld(timer, for: patience, &pass) {
      return assign(best.name, "\(holder) \(fitness.summary)")
    }
    guard let requested = ingress.requestedHolder else { return nil }
    let offered = candidates.first { $0.name == requested }?.fitness ?? .unable
    if offered <= fitness, offered < .returning { return assign(requested, "as requested") }
    return timers.hasHeld(.ingressRequested(stack: stack), for: Self.takenWithin, &pass)
      ? .decline(reason: "\(requested) \(offered.summary)") : nil
  }

  private func candidates(for stack: String, besides holder: String?, _ input: ControllerInput) -> [Candidate]
  {
    let services = input.state.publishers(ofStack: stack).map(\.name)
    let zone = holder.flatMap { input.state.nodes[$0, \.zone] }
    return input.state.ingressNodes(ofStack: stack).filter { $0.name != holder }.map { node in
      let report = recentReport(of: node.name, input)
      let hasTasks = services.allSatisfy { report?.serves($0) == true }
      // The holder's neighbours may be about to fall silent too.
      let flaws = [node.zone == zone, !hasTasks, !node.description.isManager]
      return Candidate(
        name: node.name, fitness: input.state.fitness(of: node, forIngress: stack, report: report),
        rank: flaws.reduce(0) { $0 * 2 + ($1 ? 1 : 0) })
    }
  }

  /// The holder's fitness, and for how long another node must be fitter before it takes over.
  private func condition(
    of holder: String, _ stack: String, _ ingress: IngressState, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> (IngressFitness, Duration) {
    // Only the manager is away, as in an upgrade.
    let isHeard = reports(on: stack, input).contains { $0.hearsHolder && $0.generation == ingress.generation }
    let silence = input.silenceAsLeader(of: holder)
    guard silence < settings.databaseFailoverAfter, let node = input.state.nodes[holder] else {
      return (.lost, isHeard ? settings.databaseManagerGrace : .zero)
    }
    pass.wait(
      until: input.now
        + Duration(nanoseconds: settings.databaseFailoverAfter.nanoseconds - silence.nanoseconds))
    guard node.health == .ready, let report = input.reports[holder], let seen = report.ingress(of: stack)
    else {
      return (.returning, isHeard ? settings.databaseManagerGrace : .seconds(1))
    }
    let fitness = input.state.fitness(of: node, forIngress: stack, report: report)
    if fitness < .returning, !seen.isHeld || seen.generation != ingress.generation {
      return (.returning, Self.takenWithin)
    }
    switch fitness {
    case .fit: return seen.isSettled ? (.fit, .zero) : (.returning, settings.databaseManagerGrace)
    case .drained, .lost: return (fitness, .zero)
    case .degraded: return (fitness, .seconds(2))
    // Probes that fail everywhere do so up to one interval apart.
    case .withoutOutside: return (fitness, .milliseconds(1_100))
    case .returning, .unable: return (fitness, .seconds(1))
    }
  }

  private mutating func endOfHandover(
    of stack: String, _ ingress: IngressState, _ input: ControllerInput, _ pass: inout ControllerPass
  ) -> IngressChange? {
    guard let former = ingress.handover?.node else { return nil }
    let end = IngressChange.endHandover(generation: ingress.generation)
    guard input.state.nodes[former, \.health] == .ready else { return end }
    let report = input.reports[former]
    let seen = report?.ingress(of: stack)
    let isTaken = reports(on: stack, input).contains { $0.isHeld && $0.generation == ingress.generation }
    // Visitors may still come by a cached DNS record, and the host sees no socket for a port in host mode.
    let isObservable =
      !ingress.specification.addresses.isEmpty && !input.state.publishesPorts(.host, inStack: stack)
    if isObservable, isTaken, seen?.generation == ingress.generation, seen?.hasConnections == false,
      timers.hasHeld(.ingressIdle(stack: stack), for: .seconds(1), &pass)
    {
      return end
    }
    let isStopping =
      input.state.nodes[former, \.availability] == .drained && seen?.hasConnections == true
      && input.state.publishers(ofStack: stack).contains { publisher in
        input.state.pinnedNode(of: publisher.name) != former
          && report?.containers(of: publisher.name).contains { !$0.phase.hasEnded } == true
      }
    let limit = isStopping ? Self.drainedHandoverWithin : Self.handoverWithin
    return timers.hasHeld(.ingressHandover(stack: stack, generation: ingress.generation), for: limit, &pass)
      ? end : nil
  }

  private func recentReport(of node: String, _ input: ControllerInput) -> Report? {
    input.hasHeard(node) ? input.report(of: node, within: settings.databaseFailoverAfter) : nil
  }

  private func reports(on stack: String, _ input: ControllerInput) -> [IngressReport] {
    input.reports.keys.compactMap { recentReport(of: $0, input)?.ingress(of: stack) }
  }
}
