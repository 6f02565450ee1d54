public import Timing

/// The one judgement of how well each node can serve visitors. The ingress moves by it, `/serving` answers by it, and
/// the status quotes it.
public struct ServingJudge: Sendable {
  /// A node's last report, and for how long the judge has not heard the node.
  public struct Evidence: Sendable {
    let report: Report
    let silence: Duration

    public init(_ report: Report, silence: Duration) {
      self.report = report
      self.silence = silence
    }
  }

  /// A node that was heard this recently runs.
  private static let heardWithin = Duration.seconds(1)
  /// By then every manager that does not hear a node either has said so.
  private static let vouchedAfter = Duration.milliseconds(2_500)
  /// This silence is shorter than the time that a probe takes for a verdict. A node may count as lost only
  /// much later.
  private static let silenceOfCutOffNode = Duration.seconds(5)

  private let state: State
  /// The map is looked up only, never iterated.
  private let evidence: [String: Evidence]
  private let maximumAge: Duration
  /// The stack whose ingress is judged, or nil for the visitors of all stacks.
  private let ingress: String?
  private let publishers: [(name: ServiceName, ports: [Port])]
  /// The pairs of running managers of which one does not hear the other.
  public private(set) var cuts: [(String, String)] = []
  /// The nodes on which the leader is about to have databases serve, by database.
  package var plannedPrimaries = SortedMap<String, String>()
  private var paths = DataPathVerdicts([:])
  /// The dependencies, which are empty unless something is out of reach.
  private var dependencies = ServingDependencies()

  /// - Parameters:
  ///   - maximumAge: an older report says nothing about the present.
  ///   - ingress: the stack whose visitors count; nil for those of all stacks.
  public init(_ state: State, _ evidence: [Evidence], maximumAge: Duration, ingress: String? = nil) {
    self.state = state
    self.maximumAge = maximumAge
    self.ingress = ingress
    self.evidence = Dictionary(evidence.map { ($0.report.description.name, $0) }) { $1 }
    publishers = state.publishers(ofStack: ingress)
    var probes: [String: DataPathReport] = [:]
    for node in state.nodes.keys {
      probes[node] = dataPath(of: node)
      let unheard = (report(of: node)?.unheard ?? []).filter { isRunning($0) }
      cuts += unheard.map { (node, $0) }
    }
    guard !cuts.isEmpty || probes.values.contains(where: { !$0.faults.isEmpty }) else {
      paths = DataPathVerdicts(probes)
      return
    }
    let needed = ServingDependencies(of: publishers.map(\.name.stack), in: state)
    dependencies = needed
    paths = DataPathVerdicts(
      probes.mapValues { probe in
        var probe = probe
        probe.faults.removeAll { $0.step.database.map(needed.databases.contains) == false }
        return probe
      })
  }

  // MARK: Verdicts

  /// Of a node that only other managers hear, nothing but its links is known.
  public func fitness(of name: String) -> ServingFitness {
    guard let node = state.nodes[name], node.health == .ready else { return .lost }
    if let report = report(of: name) { return fitness(of: node, report) }
    guard isRunning(name) else { return .lost }
    return .worst(of: [links(of: name), node.availability == .drained ? Self.drained : nil])
  }

  /// A node's fitness as the holder of the ingress.
  ///
  /// - Parameter report: nil if the node is silent.
  public func fitness(asHolder node: Node, report: Report?) -> ServingFitness {
    guard let report, node.health == .ready else { return .lost }
    guard let stack = ingress, let record = state.ingresses[stack], let seen = report.ingress(of: stack),
      seen.obstacle == nil
    else { return ServingFitness(.unable, "cannot hold it") }
    // A node that has the address does not need to take it.
    guard seen.isSettled || (seen.isHeld && record.holder == node.name) else { return .returning }
    let isAllowed = node.satisfies(record.specification.constraints ?? [])
    return .worst(of: [
      fitness(of: node, report), isAllowed ? nil : ServingFitness(.leaving, "does not fit the constraints"),
    ])
  }

  /// Why a load balancer should send no visitors to a node; nil if it may. A node with a fault is withdrawn only
  /// in favour of a better one, so they never all are.
  public func withdrawal(of name: String) -> ServingFitness? {
    let own = fitness(of: name)
    if own.grade == .lost { return own }
    if isLeaving(name) { return Self.drained }
    guard own.grade != .fit else { return nil }
    // The load balancer in front may not list the workers.
    let isWorker = state.access.worker(named: name) != nil
    let hasBetter = state.nodes.values.contains { other in
      other.description.runsBalancer && (isWorker || state.access.worker(named: other.name) == nil)
        && !isLeaving(other.name) && isPreferred(other.name, to: name, own)
    }
    return hasBetter ? own : nil
  }

  private func isPreferred(_ other: String, to name: String, _ own: ServingFitness) -> Bool {
    let theirs = fitness(of: other)
    // Both ends of a cut must come to the same result, from the facts that both have.
    guard report(of: other) != nil, report(of: name) != nil else {
      return theirs.isBetter(than: links(of: name))
    }
    // A probe without results does not show that the other path is any better.
    return theirs.isBetter(than: own)
      && (!paths.isBroken(name) || paths.isBroken(other) || paths.withdraws(name, alternatives: [other]))
  }

  /// Whether a node that the judge does not hear still runs its manager, but is not heard by the node of a primary
  /// that its visitors need.
  public func isStranded(_ node: String) -> Bool {
    guard evidence[node].map({ $0.silence >= Self.vouchedAfter }) ?? false, isVouchedFor(node) else {
      return false
    }
    return ServingDependencies(of: publishers.map(\.name.stack), in: state).databases.contains { name in
      state.databases[name]?.primary.flatMap(report(of:))?.unheard?.contains(node) == true
    }
  }

  /// A node's probe, without the faults that a silent node at the other end explains.
  public func dataPath(of node: String) -> DataPathReport? {
    guard var probe = report(of: node)?.network?.dataPath else { return nil }
    probe.faults.removeAll { fault in
      let primary = fault.step.database.flatMap { state.databases[$0]?.primary }
      guard let otherEnd = fault.step.peer ?? primary else { return false }
      return evidence[otherEnd].map { $0.silence > Self.silenceOfCutOffNode } ?? true
    }
    return probe
  }

  // MARK: Faults

  private static let drained = ServingFitness(.leaving, "is drained")

  private func fitness(of node: Node, _ report: Report) -> ServingFitness {
    let faults = paths.faults(of: node.name)
    let isCutOff = report.outside?.isReachable == false
    let hasFault = report.hasForwardingFault
    let closed = publishers.filter { name, ports in
      // Without an ingress, visitors go to a port in host mode where its tasks are.
      let isOwnPort =
        ports.contains { $0.mode == .host }
        && (ingress != nil || state.tasks(of: name).contains { $0.node == node.name })
      // A fault may keep it from reaching other nodes' tasks, or concern only another stack's port.
      return (hasFault || isOwnPort) && !report.serves(name)
    }
    var found: [ServingFitness?] = [
      reach(
        of: node.name, closed: closed.map(\.name), unreachedPeers: faults.compactMap(\.peer),
        unreachedDatabases: faults.compactMap(\.database)),
      isCutOff ? ServingFitness(.withoutOutside, "does not reach the outside") : nil,
      isLeaving(node.name) ? Self.drained : nil, doubt(about: node, report),
    ]
    let isDatabaseFault = faults.contains { $0.database != nil }
    if paths.isBroken(node.name),
      !isDatabaseFault || faults.contains(where: { $0 == .name || $0 == .service })
    {
      var broken = ServingFitness(.degraded, "has a broken data path")
      broken.lackingDatabases = .max
      found.append(broken)
    }
    return .worst(of: found)
  }

  private func doubt(about node: Node, _ report: Report) -> ServingFitness? {
    if state.network?.isActive == true, node.description.runsContainers, report.network?.settings == nil {
      return ServingFitness(.doubtful, "has not set up its part of the cluster network")
    }
    return report.servingProblems.first.map { ServingFitness(.doubtful, "has the problem \($0.code)") }
  }

  private func links(of node: String) -> ServingFitness {
    reach(of: node, closed: [], unreachedPeers: [], unreachedDatabases: [])
  }

  /// Judges a node by the ports, services and databases that visitors need.
  ///
  /// - Parameter closed: the publishers whose ports are known not to answer on it.
  private func reach(
    of node: String, closed: [ServiceName], unreachedPeers: [String], unreachedDatabases: [String]
  ) -> ServingFitness {
    // The usual case.
    if cuts.isEmpty, closed.isEmpty, unreachedPeers.isEmpty, unreachedDatabases.isEmpty { return .fit }
    let cutOff = cuts.compactMap { $0 == node ? $1 : $1 == node ? $0 : nil }
    let unreached = cutOff + unreachedPeers
    let services =
      closed
      + dependencies.services.filter { name, hosts in
        !closed.contains(name) && hosts.allSatisfy(unreached.contains)
      }.map(\.0)
    if !publishers.isEmpty, publishers.allSatisfy({ services.contains($0.name) }) {
      return ServingFitness(.withoutPorts, "does not reach a task of \(publishers[0].name)")
    }
    let databases = dependencies.databases.filter { name in
      if let planned = plannedPrimaries[name] { return cutOff.contains(planned) }
      return unreachedDatabases.contains(name) || state.databases[name]?.primary.map(cutOff.contains) == true
    }
    if let first = databases.first {
      var fitness = ServingFitness(.degraded, "does not reach database \(first)")
      fitness.lackingDatabases = databases.count
      return fitness
    }
    return services.first.map { ServingFitness(.partial, "does not reach a task of \($0)") } ?? .fit
  }

  // MARK: Evidence

  private func report(of node: String) -> Report? {
    evidence[node].flatMap { $0.silence <= maximumAge ? $0.report : nil }
  }

  private func isLeaving(_ node: String) -> Bool {
    state.nodes[node]?.availability == .drained || report(of: node)?.isShuttingDown == true
  }

  /// Whether the judge hears the node, or a manager does that the judge hears. A node that nobody hears is out of
  /// everybody's reach, which counts against none of the others.
  private func isRunning(_ node: String) -> Bool {
    guard state.nodes[node]?.health == .ready else { return false }
    if let silence = evidence[node]?.silence, silence < Self.vouchedAfter {
      return silence < Self.heardWithin
    }
    return isVouchedFor(node)
  }

  private func isVouchedFor(_ node: String) -> Bool {
    state.nodes[node]?.description.isManager == true
      && state.nodes.keys.contains { other in
        guard other != node, let witness = evidence[other], witness.silence < Self.heardWithin else {
          return false
        }
        return witness.report.unheard?.contains(node) == false
      }
  }
}
