import Cluster
import Raft

/// The reconciler's memory of the node's part of the cluster network.
struct NetworkMemory: Sendable {
  /// The last plan that the driver carried out.
  private(set) var applied: NetworkPlan?
  /// The node may differ from `applied`: an attempt failed midway, or another program interfered.
  private(set) var needsRepair = false
  private(set) var failure: FailureText?
  private(set) var reached: [String] = []
  private(set) var publicKey: WireGuardKey?
  /// Each other node's tasks, as it last reported them.
  fileprivate var reportedTasks = SortedMap<String, [TaskReport]>()
  /// Peers whose manager is heard while their tunnel does not answer, with when that began.
  fileprivate var silentSince = SortedMap<String, Instant>()
  /// A fault that no failed action shows.
  fileprivate(set) var problem: String?
  var host = HostState()
  private(set) var linkFaults: [Problem] = []
  private(set) var dataPath: DataPathReport?
  fileprivate(set) var dataPathTargets: DataPathTargets? {
    didSet { dataPath = dataPath?.limited(to: dataPathTargets) }
  }

  mutating func didApply(_ plan: NetworkPlan?) {
    if plan?.topology.settings != applied?.topology.settings || plan?.isEncrypted != applied?.isEncrypted {
      reached = []
    }
    if plan?.topology.encryption ?? .off == .off { publicKey = nil }
    applied = plan
    needsRepair = false
    failure = nil
  }

  mutating func didFail(_ message: FailureText) {
    needsRepair = true
    failure = message
  }

  mutating func didDrift() { needsRepair = applied != nil || needsRepair }

  /// Takes an observation, and returns whether anything changed.
  mutating func observe(_ observation: NetworkObservation, at now: Instant) -> Bool {
    switch observation {
    case .host(let faults):
      return host.observe(faults, at: now)
    case .links(let faults):
      guard faults != linkFaults else { return false }
      linkFaults = faults
    case .publicKey(let key):
      guard key != publicKey else { return false }
      publicKey = key
    case .reached(let peers, let settings):
      guard settings == applied?.topology.settings, peers != reached else { return false }
      reached = peers
    case .dataPath(let report):
      dataPath = report?.limited(to: dataPathTargets)
    }
    return true
  }
}

/// Sets up the node's part of the cluster network.
struct NetworkReconciler: Sendable {
  let node: String
  var network = NetworkMemory()
  var attempts = Attempts()
  private(set) var linkProblems: [Problem] = []
  private var planners = Memo<SharedExcerpt, NetworkPlanner?>()
  private var plans = Memo<NetworkPlanner, NetworkPlan?>()
  private var names = NameTables()
  private let anchor = Anchor()

  init(node: String) { self.node = node }

  /// Several probes fit into this time, so that one lost packet or a peer that has just returned raises no alarm.
  private static let tunnelTimeout = Duration.seconds(6)

  mutating func plan(_ pass: Pass, _ state: State, _ desired: inout [Action]) {
    let others = pass.others
    let targets = dataPathTargets(state, others: others, pass.facts)
    if targets != network.dataPathTargets { network.dataPathTargets = targets }
    // A node that is heard is not kept out. The answer may be that of its successor at the same address.
    linkProblems = network.linkFaults.filter { fault in
      fault.code == .packetsDropped || !others.contains { $0.description.name == fault.subject }
    }
    let planner = planners.stableValue(for: pass.excerpt) { [node] in NetworkPlanner(for: node, in: $0.state)
    }
    guard planner != nil || network.applied != nil || network.needsRepair else { return }
    for report in others { network.reportedTasks[report.description.name] = report.tasks }
    network.reportedTasks.removeAll { [nodes = state.nodes] name, _ in !nodes.has(name) }
    network.problem = nil
    if let topology = planner?.topology {
      network.problem = diagnose(topology, state, others: others, at: pass.now)
    }
    guard !attempts.isBusy(.network) else { return }
    var plan: NetworkPlan?
    if var planner {
      planner.health = health(state, others: others, pass.facts)
      plan = plans.stableValue(for: planner) { $0.plan(reusing: &names) }
      if !pass.facts.portSplits.isEmpty { plan?.partialPorts = partialPorts(state, pass.facts) }
    }
    if plan != network.applied || network.needsRepair { desired.append(.network(plan)) }
  }

  private func partialPorts(_ state: State, _ facts: LocalFacts) -> [NetworkPlan.ServicePort] {
    facts.portSplits.flatMap { name, splits -> [NetworkPlan.ServicePort] in
      guard let address = state.network?.serviceAddresses[name] else { return [] }
      return splits.filter { $0.port != ServiceRouting.PartialPort.others }.map {
        NetworkPlan.ServicePort(address: address, port: $0.port)
      }
    }
  }

  /// The health of each attached task. A task counts as healthy until this process has seen or heard otherwise, so that
  /// service names still resolve after a restart of the process.
  private func health(_ state: State, others: [Report], _ facts: LocalFacts) -> [NetworkPlanner.Health] {
    guard let attachments = state.network?.attachments else { return [] }
    var health: [NetworkPlanner.Health] = []
    for (task, attachment) in attachments {
      let host = attachment.node
      let isDesired = if let known = state.tasks[task] { !known.isDone } else { false }
      if host == node {
        let isReady = isDesired && !facts.tasksAwaitingPorts.contains(task)
        health.append(Self.isObservedDown(task, facts) ? .down : isReady ? .healthy : .uncertain)
      } else if isDesired, state.nodes[host]?.health == .ready, !isReportedDown(task, on: host) {
        health.append(.healthy)
      } else {
        health.append(Self.mayServe(task, on: host, others: others) ? .uncertain : .down)
      }
    }
    return health
  }

  /// Whether the engine's last answer shows no container of this node's task that gets traffic.
  ///
  /// No task is down before the engine's first answer: containers outlive a restart of this process.
  private static func isObservedDown(_ task: TaskID, _ facts: LocalFacts) -> Bool {
    guard let containers = facts.containers ?? facts.lastContainers else { return false }
    return !containers.contains { $0.task == task && $0.getsTraffic(avoiding: facts.avoidedTasks) }
  }

  /// Whether another node's last report shows that its task gets no traffic.
  ///
  /// No task is down before this process has heard its node. If the node has failed, the leader marks it as lost.
  private func isReportedDown(_ task: TaskID, on host: String) -> Bool {
    guard let tasks = network.reportedTasks[host] else { return false }
    return !tasks.contains { $0.task == task && $0.getsTraffic }
  }

  /// A node's tasks serve on while its `tercetd` or its engine is down, and so do its stranded ones.
  private static func mayServe(_ task: TaskID, on host: String, others: [Report]) -> Bool {
    guard let report = others.first(where: { $0.description.name == host }), !report.lacksEngine
    else {
      return true
    }
    return report.tasks.contains { $0.task == task && ($0.getsTraffic || $0.phase == .healthy) }
  }

  private mutating func diagnose(
    _ topology: NetworkPlan.Topology, _ state: State, others: [Report], at now: Instant
  ) -> String? {
    guard state.nodes.runsBalancer(node) else {
      return "service addresses need HAProxy; install it and add `haproxy` to tercetd.yaml"
    }
    var silent = SortedMap<String, Instant>()
    if network.applied?.topology == topology {
      for report in others where report.network?.settings == topology.settings {
        let peer = report.description.name
        if !network.reached.contains(peer) { silent[peer] = network.silentSince[peer] ?? now }
      }
    }
    network.silentSince = silent
    let blocked = silent.filter { now - $1 >= Self.tunnelTimeout }.map(\.0)
    guard !blocked.isEmpty else { return nil }
    return
      "no answer over \(topology.encryption == .on ? "WireGuard" : "VXLAN") from \(blocked.joined(separator: ", ")); "
      + "allow UDP port \(topology.settings.port) between the nodes, and input from the interfaces \(ClusterNetwork.tunnelDevice) and "
      + "\(ClusterNetwork.bridgeDevice) in each node's firewall"
  }

  func networkReport(_ state: State, _ facts: LocalFacts) -> NetworkReport? {
    guard let cluster = state.network, cluster.nodes.has(node) else { return nil }
    var report = NetworkReport()
    report.settings = network.applied?.topology.settings
    report.reached = network.reached
    report.dataPath = network.dataPath
    report.publicKey = network.publicKey
    if let applied = network.applied { report.isEncrypted = applied.isEncrypted }
    report.error = network.failure ?? network.problem.map { FailureText($0) }
    if let containers = facts.containers {
      report.unused = cluster.attachments.filter { task, attachment in
        attachment.node == node && !state.tasks.has(task) && !facts.launching.contains(task)
          && !state.oneOffs.has(task) && !containers.contains { $0.task == task }
      }.map(\.0)
    }
    return report
  }
}
