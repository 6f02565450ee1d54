/// The services and databases that the visitors of some stacks may need: those of all stacks that are connected to
/// them by networks, as a site is to the stack of its proxy.
struct ServingDependencies: Sendable {
  /// Each service that has tasks on ready nodes, with those nodes.
  private(set) var services: [(ServiceName, [String])] = []
  private(set) var databases: [String] = []

  init() {}

  init(of entries: [String], in state: State) {
    var members: [(stack: String, networks: [String])] = state.services.map { name, service in
      (name.stack, service.specification.template.networks(inStack: name.stack))
    }
    let withServices = Set(members.map(\.stack))
    members += state.databases.values.map { ($0.stack, $0.specification.service?.networks ?? []) }
    var stacks = Set(entries)
    var known = 0
    while stacks.count > known {
      known = stacks.count
      let networks = Set(members.filter { stacks.contains($0.stack) }.flatMap(\.networks))
      stacks.formUnion(members.filter { $0.networks.contains(where: networks.contains) }.map(\.stack))
    }
    var hosts = SortedMap<ServiceName, [String]>()
    for task in state.tasks.values
    where stacks.contains(task.service.stack) && !task.isDone && !state.isJob(task.service)
      && state.nodes[task.node]?.health == .ready
    {
      hosts[task.service] = (hosts[task.service] ?? []) + [task.node]
    }
    services = hosts.map { ($0, $1) }
    // Any task can also use a database at its port, which no network shows.
    databases = state.databases.values.filter {
      stacks.contains($0.stack) || !withServices.contains($0.stack)
    }
    .map(\.specification.name)
    if databases.isEmpty { databases = state.databases.keys }
  }
}
