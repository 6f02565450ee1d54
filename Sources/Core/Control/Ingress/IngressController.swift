import Cluster
import Timing

// Names the holder of each ingress. It moves only to a node that is fitter than the holder, so never back by
// itself.

extension Controllers {
  /// Lets all nodes report on a new ingress, so that none takes an address that another machine uses.
  private static let firstHolderAfter = Duration.milliseconds(700)
  /// This limit is longer than a returning node needs to trust its state.
  private static let takenWithin = Duration.seconds(4)

  mutating func decideIngresses(_ input: ControllerInput, _ pass: inout ControllerPass) {
    // Without a holder, no node takes the live site's address, and no job tells a provider.
    guard !input.state.isRehearsal else { return }
    unsteadyIngresses.removeAll { input.state.ingresses[$0]?.failovers ?? 0 == 0 }
    for (stack, ingress) in input.state.ingresses {
      let judge = input.servingJudge(settings, ingress: stack)
      // Both run in every pass, to keep their timers.
      let move = nextHolder(of: stack, ingress, judge, input, &pass)
      let handover = progressOfHandover(of: stack, ingress, input, &pass)
      guard let change = move ?? handover ?? probedAddress(of: stack, ingress, input) else { continue }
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
    guard let handover else { return }
    let ingress = state.ingresses[stack]
    pass.check(
      handover.node == ingress?.holder || handover.isRerouting && handover == ingress?.handover,
      "a handover is from the last holder")
  }

  private struct Candidate {
    let name: String
    let fitness: ServingFitness
    /// Among equally fit nodes, the lowest rank wins.
    let rank: Int
  }

  private mutating func nextHolder(
    of stack: String, _ ingress: IngressState, _ judge: ServingJudge, _ input: ControllerInput,
    _ pass: inout ControllerPass
  ) -> IngressChange? {
    func others() -> [Candidate] { candidates(for: stack, besides: ingress.holder, judge, input) }
    guard let holder = ingress.holder else {
      let timer = Condition.ingressMayMove(stack: stack, generation: 0)
      guard let best = Self.best(of: others()), !reports(on: stack, input).contains(where: \.isInUse),
        timers.hasHeld(timer, for: Self.firstHolderAfter, &pass)
      else { return nil }
      return .assign(best.name, after: ingress.generation, reason: "", handover: nil)
    }
    let condition = condition(of: holder, stack, ingress, judge, input, &pass)
    let fitness = condition.fitness
    func assign(_ node: String, _ reason: String) -> IngressChange {
      // Connections to a holder with a fault are better reset: their packets might be passed over a cut link.
      let handover = Self.handover(of: stack, to: node, isPlanned: fitness.grade <= .leaving, input)
      return .assign(node, after: ingress.generation, reason: reason, handover: handover)
    }
    // Only one node can finish its connections at a time. The way back is open while visitors still go there.
    func mayMove(to node: String) -> Bool {
      guard fitness.grade <= .leaving, let handover = ingress.handover else { return true }
      return handover.isRerouting && handover.node == node
    }
    let isLimited =
      ingress.rateLimitDelay(isUrgent: fitness.grade >= .degraded, at: input.wallClockMilliseconds) != nil
    // No node is fitter than a fit holder.
    let best = ServingFitness.fit.isBetter(than: fitness) ? Self.best(of: others()) : nil
    let fitter = best.flatMap { $0.fitness.isBetter(than: fitness) && mayMove(to: $0.name) ? $0 : nil }
    if let fitter {
      let reason = "\(holder) \(fitness.summary)"
      if isDue(condition, of: stack, ingress, reason: reason, &pass) {
        guard isLimited else { return assign(fitter.name, reason) }
        pass.note(
          .ingressMoveDelayed, "ingress \(stack): \(reason), but its rate limit allows no move now",
          subject: stack)
      }
    }
    let steady = fitter == nil ? steadiness(of: stack, ingress, &pass) : nil
    guard let requested = ingress.requestedHolder, mayMove(to: requested) else { return steady }
    if isLimited { return .decline(reason: "its rate limit allows no move now") }
    let offered =
      others().first { $0.name == requested }?.fitness ?? ServingFitness(.unable, "cannot hold it")
    if !fitness.isBetter(than: offered), offered.grade < .returning {
      return assign(requested, "as requested")
    }
    return timers.hasHeld(.ingressRequested(stack: stack), for: Self.takenWithin, &pass)
      ? .decline(reason: "\(requested) \(offered.summary)") : steady
  }

  private static func best(of candidates: [Candidate]) -> Candidate? {
    candidates.filter { $0.fitness.grade < .unable }.min {
      $0.fitness.isBetter(than: $1.fitness) || !$1.fitness.isBetter(than: $0.fitness) && $0.rank < $1.rank
    }
  }

  private func candidates(
    for stack: String, besides holder: String?, _ judge: ServingJudge, _ input: ControllerInput
  ) -> [Candidate] {
    let services = input.state.publishers(ofStack: stack).map(\.name)
    let zone = holder.flatMap { input.state.nodes[$0]?.zone }
    return input.state.ingressNodes(ofStack: stack).filter { $0.name != holder }.map { node in
      let report = recentReport(of: node.name, input)
      // A node without a recent report counts as having no tasks, which only lowers its rank.
      let hasTasks = if let report { services.allSatisfy { report.serves($0) } } else { services.isEmpty }
      // The holder's neighbours may be about to fall silent too.
      let flaws = [node.zone == zone, !hasTasks, !node.description.isManager]
      return Candidate(
        name: node.name, fitness: judge.fitness(asHolder: node, report: report),
        rank: flaws.reduce(0) { $0 * 2 + ($1 ? 1 : 0) })
    }
  }

  struct HolderCondition {
    let fitness: ServingFitness
    /// For how long another node must be fitter before it takes over.
    let patience: Duration
    /// No node is known to have the addresses.
    var isUnheld = false
    /// Whether the holder has not had the time to take the addresses.
    var isTaking = false

    /// Visitors' packets still arrive at the holder.
    var isReached: Bool { fitness.grade < .withoutOutside }
  }

  private mutating func condition(
    of holder: String, _ stack: String, _ ingress: IngressState, _ judge: ServingJudge,
    _ input: ControllerInput, _ pass: inout ControllerPass
  ) -> HolderCondition {
    // Only the manager is away, as in an upgrade.
    let isHeard =
      reports(on: stack, input).contains { $0.hearsHolder && $0.generation == ingress.generation }
      || !timers.hasHeld(.ingressUnheard(stack: stack), for: settings.suspicionLasts, &pass)
    let silence = input.silenceAsLeader(of: holder)
    guard silence < settings.databaseFailoverAfter, let node = input.state.nodes[holder] else {
      // The other guards hear it too if only its link to the leader is cut, and the primary may be at this end.
      let isServing = isHeard && !judge.isStranded(holder)
      let patience = isServing ? settings.databaseManagerGrace : .zero
      return HolderCondition(fitness: .lost, patience: patience, isUnheld: !isHeard)
    }
    pass.wait(
      until: input.now
        + Duration(nanoseconds: settings.databaseFailoverAfter.nanoseconds - silence.nanoseconds))
    guard node.health == .ready, let report = input.reports[holder], let seen = report.ingress(of: stack)
    else {
      let patience = isHeard ? settings.databaseManagerGrace : .seconds(1)
      return HolderCondition(fitness: .returning, patience: patience, isUnheld: !isHeard)
    }
    let fitness = judge.fitness(asHolder: node, report: report)
    if fitness.grade < .returning, !seen.isHeld || seen.generation != ingress.generation {
      // A pause or a cut may have come before its first report as the holder.
      return HolderCondition(
        fitness: .returning, patience: settings.tolerance.extending(Self.takenWithin), isUnheld: true,
        isTaking: seen.generation != ingress.generation || seen.isSettled)
    }
    if fitness.grade <= .doubtful, !seen.isSettled {
      return HolderCondition(fitness: .returning, patience: settings.databaseManagerGrace)
    }
    let patience: Duration =
      switch fitness.grade {
      case .fit, .leaving, .lost: .zero
      case .doubtful: .seconds(10)
      case .partial, .withoutPorts: .seconds(2)
      // Probes that fail everywhere do so up to one interval apart.
      case .withoutOutside: .milliseconds(1_100)
      case .degraded, .returning, .unable: .seconds(1)
      }
    // A move resets connections, so a fault that a pause or a cut may explain gets time to pass. So does a failed
    // update, which leaves the former configuration in force. A load balancer that does not answer is `unable`.
    let mayPass =
      switch fitness.grade {
      case .partial, .withoutPorts: !judge.cuts.isEmpty || report.hasForwardingFault
      case .degraded: !judge.cuts.isEmpty
      case .withoutOutside, .returning: true
      case .fit, .leaving, .doubtful, .unable, .lost: false
      }
    return HolderCondition(
      fitness: fitness, patience: mayPass ? settings.tolerance.extending(patience) : patience,
      isUnheld: !seen.isHeld)
  }

  private func recentReport(of node: String, _ input: ControllerInput) -> Report? {
    input.hasHeard(node) ? input.report(of: node, within: settings.suspectAfter) : nil
  }

  func reports(on stack: String, _ input: ControllerInput) -> [IngressReport] {
    input.reports.keys.compactMap { recentReport(of: $0, input)?.ingress(of: stack) }
  }
}
