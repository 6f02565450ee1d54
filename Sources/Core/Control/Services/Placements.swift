import Cluster

/// Which tasks are on which nodes, counted for the scheduler.
struct Placements: Sendable {
  struct Load: Hashable {
    var tasks = 0
    /// Reserved, not used.
    var memoryBytes: Int64 = 0
    var nanoCPUs: Int64 = 0
  }

  /// In the order of their placement.
  private var nodesByService = SortedMap<ServiceName, [String]>()
  /// Invariant: the sums over `nodesByService`.
  var loads = SortedMap<String, Load>()
  private var resources = SortedMap<ServiceName, Resources>()
  private var attached = SortedMap<String, Int>()

  init(_ sources: TaskLayout.Sources) {
    for (name, service) in sources.services {
      let own = service.specification.template.resources
      if own.reservedMemoryBytes != 0 || own.reservedNanoCPUs != 0 { resources[name] = own }
    }
    for task in sources.tasks where !task.isDone { add(task.service, on: task.node) }
    for attachment in sources.attachments { attached[attachment.node, default: 0] += 1 }
  }

  func nodes(of service: ServiceName) -> [String] { nodesByService[service] ?? [] }
  func load(of node: String) -> Load { loads[node] ?? Load() }
  /// The committed ones, those of ended tasks included.
  func attachments(on node: String) -> Int { attached[node] ?? 0 }

  /// Whether `loads` has the sums that a new count gives.
  var isConsistent: Bool {
    var recount = self
    recount.loads = loads.mapValues { _ in Load() }
    for (service, nodes) in nodesByService {
      for node in nodes { recount.count(1, of: service, on: node) }
    }
    return recount.loads == loads
  }

  mutating func add(_ service: ServiceName, on node: String) {
    nodesByService[service, default: []].append(node)
    count(1, of: service, on: node)
  }

  mutating func remove(_ service: ServiceName, on node: String) {
    guard let place = nodesByService[service]?.firstIndex(of: node) else { return }
    nodesByService.update(service) { $0.remove(at: place) }
    count(-1, of: service, on: node)
  }

  private mutating func count(_ change: Int, of service: ServiceName, on node: String) {
    loads[node, default: Load()].tasks += change
    guard !resources.isEmpty, let reserved = resources[service] else { return }
    loads.update(node) { load in
      load.memoryBytes &+= Int64(change) &* reserved.reservedMemoryBytes
      load.nanoCPUs &+= Int64(change) &* reserved.reservedNanoCPUs
    }
  }
}

/// How many tasks of one service each zone, label value and node has.
struct Spread {
  private(set) var zones = SortedMap<String, Int>()
  private(set) var labels: [(name: String, counts: [String?: Int])]
  private(set) var nodes = SortedMap<String, Int>()

  init(of hosts: [String], over names: [String], _ known: SortedMap<String, Node>) {
    labels = names.map { ($0, [:]) }
    for host in hosts {
      guard let zone = known[host]?.zone else { continue }
      zones[zone, default: 0] += 1
      nodes[host, default: 0] += 1
      for place in labels.indices {
        labels[place].counts[known[host]?.label(names[place]), default: 0] += 1
      }
    }
  }
}
