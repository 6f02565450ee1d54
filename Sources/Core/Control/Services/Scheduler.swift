import Cluster
import Timing

/// Nodes on which a service's tasks have failed repeatedly, and until when they are avoided.
struct Setbacks: Hashable, Sendable {
  private var ends = SortedMap<String, Instant>()

  private static func key(_ node: String, _ service: ServiceName) -> String { "\(service) on \(node)" }

  func contains(_ node: String, for service: ServiceName) -> Bool {
    !ends.isEmpty && ends.has(Self.key(node, service))
  }

  mutating func add(_ node: String, for service: ServiceName, until end: Instant) {
    ends[Self.key(node, service)] = end
  }

  mutating func forget(at now: Instant) { ends.removeAll { $1 <= now } }
}

/// Chooses nodes for tasks. After filtering, it prefers nodes without repeated failures, then those that are
/// not cut off from the service's site, then those whose load balancer has not failed for long, then the zone with the
/// fewest tasks of the service, then the spread labels, then the node with the fewest tasks of the service, then the
/// fewest overall. Ties go to the first name, so that the choice is deterministic.
///
/// Local volumes add two preferences: new data goes to a node that fits all single replicas which need it, and among
/// nodes that are equally good for the spread a slot returns to its previous one. The latter also holds for a slot with
/// anonymous volumes.
struct Scheduler {
  let input: ControllerInput
  let settings: ControlSettings
  /// Tasks as they will be: the committed ones without those to be removed and those that are done, and the assignments
  /// made so far.
  /// Invariant: it counts every task that a plan adds.
  var placed: Placements
  private(set) var setbacks: Setbacks
  /// How many new tasks each node was given; each needs an address.
  /// Invariant: at most the free addresses of the node's subnet.
  private var added = SortedMap<String, Int>()
  /// The state in which this pass's assignments have placed their shared volumes; nil while there is none.
  private var assumed: State?
  /// The next task is the second copy of a failed one: see `hasMemory(forSecond:on:)`.
  var countsMemoryLimits = false
  /// The drained nodes that `placeReturning` may use.
  private var returnNodes: [String] = []
  private lazy var servicesWithCommonStorage = input.state.services.withCommonStorage

  /// `input.index` must have been built.
  init(_ input: ControllerInput, settings: ControlSettings, setbacks: Setbacks) {
    self.input = input
    self.settings = settings
    self.setbacks = setbacks
    self.setbacks.forget(at: input.now)
    placed = input.index.layout.placements
  }

  /// The node of each task of a service.
  func nodes(of service: ServiceName) -> [String] { placed.nodes(of: service) }

  /// Whether a service's tasks go to the node only if there is no other.
  func avoids(_ node: String, for service: ServiceName) -> Bool {
    setbacks.contains(node, for: service) || isFailing(node, for: service)
  }

  /// Whether a node reports a fault of its own with the service's image, or with several images.
  func isFailing(_ node: String, for service: ServiceName) -> Bool {
    guard let refused = input.reports[node]?.refusedImages, let first = refused.first else { return false }
    return refused.count > 1 || input.state.services[service]?.specification.template.imageKey == first
  }

  /// Whether so many nodes are failing that the cause is probably a common one, such as the registry.
  func isFailingWidely(_ service: ServiceName) -> Bool {
    input.reports.keys.filter { isFailing($0, for: service) }.count >= 3
  }

  mutating func avoid(_ node: String, for service: ServiceName, until end: Instant) {
    setbacks.add(node, for: service, until: end)
  }

  /// Takes a task out of the count: it is to be replaced.
  mutating func release(_ task: DesiredTask) {
    guard !task.isDone else { return }
    placed.remove(task.service, on: task.node)
  }

  /// Counts a task whose node is given.
  mutating func count(_ service: ServiceName, on node: String) {
    keep(service, on: node)
    added[node] = (added[node] ?? 0) + 1
  }

  /// Takes back a task that this pass has placed.
  mutating func withdraw(_ assignment: Assignment) {
    placed.remove(assignment.service, on: assignment.node)
    added.update(assignment.node) { $0 -= 1 }
  }

  /// Counts a released task again.
  mutating func keep(_ service: ServiceName, on node: String) { placed.add(service, on: node) }

  /// Finds a node and counts the task there, or says why nothing fits.
  mutating func place(_ name: ServiceName, _ service: ServiceState, slot: Int? = nil, revision: UInt64? = nil)
    -> Result<
      String, Unplaceable
    >
  {
    let revision = revision ?? service.revision
    if let volume = input.state.awaitedVolume(of: name, revision: revision) {
      return .failure(
        Unplaceable(service: name, reasons: [volume.description]))
    }
    let owner = input.state.services.updatedService(of: name) ?? name
    let mayShare = owner != name || servicesWithCommonStorage.contains(name)
    let group = mayShare ? input.state.pins.pinGroup(of: owner) : [name]
    let previous = slot.flatMap {
      input.state.pins.previousNode(of: name, slot: $0) ?? input.currentVolume(of: name, slot: $0)?.node
    }
    let spread = Spread(of: nodes(of: name), over: service.specification.placement.spread, input.state.nodes)
    var reasons: [String] = []
    var best: Rank?
    for node in input.state.nodes.values where node.description.runsContainers {
      var candidate = rank(node, name, service, spread, group: group, previous: previous)
      if mayShare { candidate.separations += separations(of: name, service.specification, on: node) }
      // Obstacles cost more to find than ranks. While no node fits, none is skipped, so `reasons` is complete.
      if let best, best < candidate { continue }
      if let reason = obstacle(for: name, service, revision: revision, on: node) {
        reasons.append("\(node.name) \(reason)")
      } else {
        best = candidate
      }
    }
    guard let best else { return .failure(Unplaceable(service: name, reasons: reasons)) }
    count(name, on: best.name)
    if mayShare, input.state.pins.sharesVolumes(name) {
      assumed = assumed ?? input.state
      assumed?.assume(Assignment(service: name, slot: slot ?? 1, node: best.name, revision: revision))
    }
    return .success(best.name)
  }

  /// Places a task that no active node takes on the drained one where an operation stopped it; nil if there is none.
  mutating func placeReturning(_ name: ServiceName, _ service: ServiceState, slot: Int, revision: UInt64)
    -> String?
  {
    returnNodes = input.state.returnNodes(of: name)
    defer { returnNodes = [] }
    return returnNodes.isEmpty ? nil : try? place(name, service, slot: slot, revision: revision).get()
  }

  /// Asserts the invariants of the counts, at the end of a pass that has placed tasks.
  func checkCounts(_ pass: inout ControllerPass) {
    guard pass.checksAssertions, !added.isEmpty else { return }
    pass.check(placed.isConsistent, "a node's load is the sum over its tasks")
    for (node, count) in added {
      pass.check(
        input.state.network?.addressShortage(on: node, adding: count) == nil,
        "a node gets no more tasks than it has addresses")
    }
  }

  /// Why a node cannot have one more task of a service; nil when it can.
  func obstacle(for name: ServiceName, _ service: ServiceState, revision: UInt64, on node: Node)
    -> String?
  {
    misfit(of: name, service, revision: revision, on: node) ?? addressShortage(on: node.name)
      ?? networkFault(on: node)
  }

  /// A node that only fails to reach others can still run tasks for its own clients.
  private func networkFault(on node: Node) -> String? {
    guard input.state.hasActiveNetwork,
      let report = input.reports[node.name]?.network,
      report.error != nil, report.settings == nil || !node.description.runsBalancer
    else { return nil }
    return "has not set up the cluster network"
  }

  /// Why a node has no address for one more task; nil when it has.
  func addressShortage(on node: String) -> String? {
    input.state.network?.addressShortage(
      on: node, adding: (added[node] ?? 0) + 1, attached: placed.attachments(on: node))
  }

  /// Whether the node has the service's data, also after the assignments that this scheduler has assumed so far.
  private func holdsData(of name: ServiceName, revision: UInt64, on node: String) -> Bool {
    guard input.state.pins.hasData(for: name, revision: revision, on: node) else { return false }
    guard let pins = assumed?.pins else { return true }
    return pins.hasData(for: name, revision: revision, on: node)
  }

  /// The obstacles that also apply to a task that has its address already.
  func misfit(of name: ServiceName, _ service: ServiceState, revision: UInt64, on node: Node) -> String? {
    if !holdsData(of: name, revision: revision, on: node.name) { return "does not hold its data" }
    if node.health == .lost || input.silence(of: node.name) >= settings.nodeLostAfter { return "is lost" }
    if node.availability == .drained, !returnNodes.contains(node.name) { return "is drained" }
    if input.reportsEngineFailure(node.name) { return "has no container engine that answers" }
    // The node is not lost yet, but too quiet for a new task.
    if input.silence(of: node.name) >= settings.nodeHeardWithin { return "does not answer" }
    let placement = service.specification.placement
    if let constraint = placement.constraints.first(where: { !node.satisfies([$0]) }) {
      return "does not fit \(constraint)"
    }
    var here: Int { nodes(of: name).count { $0 == node.name } }
    if placement.maximumPerNode > 0, here >= placement.maximumPerNode {
      return "has its \(placement.maximumPerNode) tasks of it"
    }
    if let port = service.specification.template.ports.first(where: { $0.mode == .host }), here > 0 {
      return "has its port \(port.published) in use"
    }
    if countsMemoryLimits, !hasMemory(forSecond: service, on: node) {
      return "does not have enough free memory"
    }
    return takenPort(of: name, service, on: node.name) ?? shortage(for: service, on: node)
  }

  /// Names another service that has one of this service's host ports on the node; nil if none has.
  func takenPort(of name: ServiceName, _ service: ServiceState, on node: String) -> String? {
    input.state.services.rivals(of: name, for: service.specification.template.ports)
      .first { nodes(of: $0.service).contains(node) }
      .map { "has its port \($0.port) in use by \($0.service)" }
  }

  func shortage(for service: ServiceState, on node: Node) -> String? {
    let desired = service.specification.template.resources
    guard desired.reservedMemoryBytes > 0 || desired.reservedNanoCPUs > 0 else { return nil }
    let load = placed.load(of: node.name)
    let memory = node.description.memoryBytes &- load.memoryBytes
    let processors = node.description.nanoCPUs &- load.nanoCPUs
    if desired.reservedMemoryBytes > memory { return "does not have enough free memory" }
    if desired.reservedNanoCPUs > processors { return "does not have enough free CPU" }
    return nil
  }

  /// How many single replicas that share a volume with the service run on another node, or will have to.
  private func separations(of name: ServiceName, _ service: Service, on node: Node) -> Int {
    guard service.isSingle, !service.template.mounts.isEmpty else { return 0 }
    return input.state.services.count { otherName, state in
      let other = state.specification
      guard otherName != name, other.isSingle, other.template.sharesVolume(with: service.template) else {
        return false
      }
      let host = input.state.pins.pinnedNode(of: otherName) ?? nodes(of: otherName).last
      return host.map { $0 != node.name } ?? !node.satisfies(other.placement.constraints)
    }
  }

  private func rank(
    _ node: Node, _ name: ServiceName, _ service: ServiceState, _ spread: Spread, group: [ServiceName],
    previous: String?
  ) -> Rank {
    Rank(
      isAvoided: avoids(node.name, for: name) || input.state.pins.releasedNode(of: name) == node.name ? 1 : 0,
      separations: group.count { !input.state.services.fits($0, on: input.state.nodes[node.name]) },
      isCutOff: input.site(of: name.stack)?.other.zone == node.zone,
      lacksBalancer: input.failedBalancers.contains(node.name),
      zone: spread.zones[node.zone] ?? 0,
      labels: spread.labels.map { $0.counts[node.label($0.name)] ?? 0 },
      node: spread.nodes[node.name] ?? 0,
      isNew: node.name == previous ? 0 : 1,
      all: placed.load(of: node.name).tasks,
      name: node.name)
  }

  private struct Rank: Comparable {
    var isAvoided: Int
    var separations: Int
    var isCutOff: Bool
    var lacksBalancer: Bool
    var zone: Int
    var labels: [Int]
    var node: Int
    var isNew: Int
    var all: Int
    var name: String

    static func < (left: Rank, right: Rank) -> Bool {
      if left.isAvoided != right.isAvoided { return left.isAvoided < right.isAvoided }
      if left.separations != right.separations { return left.separations < right.separations }
      if left.isCutOff != right.isCutOff { return right.isCutOff }
      if left.lacksBalancer != right.lacksBalancer { return right.lacksBalancer }
      if left.zone != right.zone { return left.zone < right.zone }
      for (one, other) in zip(left.labels, right.labels) where one != other { return one < other }
      return (left.node, left.isNew, left.all, left.name) < (right.node, right.isNew, right.all, right.name)
    }
  }
}

/// Why no node can run a task.
struct Unplaceable: Error, CustomStringConvertible {
  var service: ServiceName
  var reasons: [String]

  var cause: String { reasons.isEmpty ? "no node runs containers" : reasons.joined(separator: ", ") }
  var description: String { "no node for a task of \(service): \(cause)" }
}
