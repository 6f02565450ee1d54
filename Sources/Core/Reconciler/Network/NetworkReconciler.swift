import Cluster
import Raft

/// The reconciler's memory of the node's part of the cluster network.
struct NetworkMemory: Sendable {
  /// The last plan that the driver carried out.
  private(set) var applied: NetworkPlan?
  /// The node may differ from `applied`: an attempt failed midway, or another program interfered.
  private(set) var needsRepair = false
  private(set) var failure: String?
  private(set) var reached: [String] = []
  private(set) var publicKey: WireGuardKey?
  /// Each other node's serving tasks, as it last reported them.
  fileprivate var serving = SortedMap<String, [TaskID]>()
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
    (applied, needsRepair, failure) = (plan, false, nil)
  }

  mutating func didFail(_ message: String) { (needsRepair, failure) = (true, message) }

  mutating func didDrift() { needsRepair = applied != nil || needsRepair }

  /// Returns whether anything changed.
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
  private var lastPlan: LastPlan?
  private let anchor = Anchor()

  init(node: String) { self.node = node }

  /// Most passes would derive the same plan again. A class, so that copies of the reconciler stay small.
  private final class LastPlan: Sendable {
    let planner: NetworkPlanner
    let plan: NetworkPlan?

    init(_ planner: NetworkPlanner) { (self.planner, plan) = (planner, planner.plan) }
  }

  /// Several probes fit into this time, so that one lost packet or a peer that has just returned raises no alarm.
  private static let tunnelTimeout = Duration.seconds(6)

  mutating func configureNetwork(
    _ state: State, others: [Report], _ facts: LocalFacts, at now: Instant, _ desired: inout [Action]
  ) {
    network.dataPathTargets = dataPathTargets(state, others: others, facts)
    // A node that is heard is not kept out. The answer may be that of its successor at the same address.
    linkProblems = network.linkFaults.filter { fault in
      fault.code == .packetsDropped || !others.contains { $0.description.name == fault.subject }
    }
    guard state.network != nil || network.applied != nil || network.needsRepair else { return }
    for report in others {
      network.serving[report.description.name] = report.tasks.filter { $0.phase == .serving }.map(\.task)
    }
    network.serving.removeAll { name, _ in !state.nodes.has(name) }
    let planner = state.networkPlanner(
      for: node, isHealthy: { isHealthy($0, on: $1.node, state, facts) },
      mayServe: { mayServe($0, on: $1.node, others: others, facts) })
    if planner != lastPlan?.planner { lastPlan = planner.map { LastPlan($0) } }
    let plan = lastPlan?.plan
    if plan != network.applied || network.needsRepair { desired.append(.network(plan)) }
    network.problem = plan.flatMap { diagnose($0.topology, state, others: others, at: now) }
  }

  /// Until this process has seen or heard otherwise a task counts as healthy: a restart must not empty the names.
  private func isHealthy(_ task: TaskID, on host: String, _ state: State, _ facts: LocalFacts) -> Bool {
    guard state.tasks[task, \.isDone] == false else { return false }
    if host == node {
      return (facts.containers ?? facts.lastContainers)?.contains { $0.task == task && $0.isHealthy } ?? true
    }
    return state.nodes[host, \.health] == .ready && network.serving[host]?.contains(task) ?? true
  }

  /// A node's tasks serve on while its `tercetd` or its engine is down, and so do its stranded ones.
  private func mayServe(_ task: TaskID, on host: String, others: [Report], _ facts: LocalFacts) -> Bool {
    if host == node {
      return (facts.containers ?? facts.lastContainers)?.contains { $0.task == task && $0.isHealthy } ?? true
    }
    guard let report = others.first(where: { $0.description.name == host }), !report.lacksEngine else {
      return true
    }
    return report.tasks.contains { $0.task == task && ($0.phase == .serving || $0.phase == .healthy) }
  }

  private mutating func diagnose(
    _ topology: NetworkPlan.Topology, _ state: State, others: [Report], at now: Instant
  ) -> String? {
    guard state.nodes[node, \.description.runsBalancer] == true else {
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
    (report.reached, report.dataPath) = (network.reached, network.dataPath)
    (report.publicKey, report.isEncrypted) = (network.publicKey, network.applied?.isEncrypted == true)
    report.error = network.failure ?? network.problem
    if let containers = facts.containers {
      report.unused = cluster.attachments.filter { task, attachment in
        attachment.node == node && !state.tasks.has(task) && !facts.launching.contains(task)
          && !state.oneOffs.has(task) && !containers.contains { $0.task == task }
      }.map(\.0)
    }
    return report
  }
}
