/// The services and databases that the visitors of some stacks may need: those of all stacks that are connected to
/// them by networks, as a site is to the stack of its proxy.
struct ServingDependencies: Sendable {
  /// Each service that has tasks on ready nodes, with those nodes.
  private(set) var services: [(ServiceName, [String])] = []
  private(set) var databases: [String] = []

  init() {}

  init(of entries: [String], in state: State) {
    let stacks = state.stacks(connectedTo: entries)
    var hosts = SortedMap<ServiceName, [String]>()
    for task in state.tasks.values
    where stacks.contains(task.service.stack) && !task.isDone && !state.isJob(task.service)
      && state.nodes[task.node]?.health == .ready
    {
      hosts[task.service] = (hosts[task.service] ?? []) + [task.node]
    }
    services = hosts.map { ($0, $1) }
    let owners = stacks.union(state.stacksOfBareDatabases)
    databases = state.databases.values.filter { owners.contains($0.stack) }.map(\.specification.name)
    if databases.isEmpty { databases = state.databases.keys }
    databases.removeAll { state.databases[$0]?.isSideCopy == true }
  }
}

extension State {
  /// The groups of stacks that need each other, each sorted. Every stack is in one.
  package var sites: [[String]] {
    let bare = stacksOfBareDatabases
    let owners = Set(databases.values.map(\.stack))
    let publishing = Set(publishers(ofStack: nil).map(\.name.stack))
    var remaining = owners.union(services.keys.map(\.stack))
    var sites: [Set<String>] = []
    while let stack = remaining.min() {
      var site = stacks(connectedTo: [stack])
      remaining.subtract(site)
      if !site.isDisjoint(with: publishing) { site.formUnion(bare) }
      if site.isDisjoint(with: owners), site.contains(where: { ingresses.has($0) }) { site.formUnion(owners) }
      let joined = sites.filter { !$0.isDisjoint(with: site) }.reduce(site) { $0.union($1) }
      sites = sites.filter { $0.isDisjoint(with: site) } + [joined]
    }
    return sites.map { $0.sorted() }
  }

  /// They have no services. Any task can use a database at its port, which no network shows.
  fileprivate var stacksOfBareDatabases: Set<String> {
    Set(databases.values.map(\.stack)).subtracting(services.keys.map(\.stack))
  }

  fileprivate func stacks(connectedTo entries: [String]) -> Set<String> {
    var members: [(stack: String, networks: [String])] = services.map { name, service in
      (name.stack, service.specification.template.networks(inStack: name.stack))
    }
    members += databases.values.map { ($0.stack, $0.specification.service?.networks ?? []) }
    var stacks = Set(entries)
    var known = 0
    while stacks.count > known {
      known = stacks.count
      let networks = Set(members.filter { stacks.contains($0.stack) }.flatMap(\.networks))
      stacks.formUnion(members.filter { $0.networks.contains(where: networks.contains) }.map(\.stack))
    }
    return stacks
  }
}
