import Cluster
import Raft

/// Follows the services that a deploy has changed through a `DryRun`, and notes when their tasks or ports are missing.
struct DowntimeWatch {
  /// A published port, whichever service has it.
  private struct Listener: Hashable {
    let number: Int
    let transport: Port.Transport

    init(_ port: Port) {
      number = port.published
      transport = port.transport
    }
  }

  /// The changed services and their ports at one moment. The sets are looked up only.
  private struct Moment {
    var serving: Set<ServiceName> = []
    /// The nodes that answer at each port; never empty.
    var open: [Listener: Set<String>] = [:]
    /// The ports that a container has taken on its node.
    var held: Set<Listener> = []
  }

  private let former: ServiceMap
  /// The changed services. The set is looked up only.
  private let changed: Set<ServiceName>
  /// The ports of routes that a changed service publishes itself, before the deploy or after it.
  private let contestedRoutePorts: [Port]
  private var before = Moment()
  private var moments: [Moment] = []

  init(from former: State, to deployed: State) {
    let names = (former.services.keys + deployed.services.keys).filter {
      former.services[$0] != deployed.services[$0]
    }
    self.former = former.services
    changed = Set(names)
    let ports = names.flatMap { name in
      [former, deployed].flatMap { $0.services[name]?.specification.template.ports ?? [] }
    }
    contestedRoutePorts = ports.filter(\.isNeededByRoutes)
    before = moment(of: former, servingThrough: former.appliedIndex)
  }

  /// - Parameter index: the tasks of later entries do not serve yet.
  mutating func observe(_ state: State, servingThrough index: Index) {
    if !before.serving.isEmpty { moments.append(moment(of: state, servingThrough: index)) }
  }

  /// The widest interruption of each service, sorted.
  func downtimes(endingIn state: State) -> [Downtime] {
    guard !moments.isEmpty else { return [] }
    let end = moment(of: state, servingThrough: state.appliedIndex)
    return state.services.compactMap { name, service in
      guard changed.contains(name), !service.isLeaving, state.desiredTasks(of: service) > 0 else {
        return nil
      }
      if before.serving.contains(name), moments.contains(where: { !$0.serving.contains(name) }) {
        return Downtime(service: name, kind: .allTasks)
      }
      let ports = service.specification.template.ports + routePorts(of: service)
      let kinds = ports.compactMap { interruption(of: $0, end) ?? renumbering(of: $0, in: name, end) }
      let widest = kinds.first { if case .portOnNodes = $0 { false } else { true } } ?? kinds.first
      return widest.map { Downtime(service: name, kind: $0) }
    }
  }

  private func interruption(of port: Port, _ end: Moment) -> Downtime.Kind? {
    let listener = Listener(port)
    guard let first = before.open[listener], let last = end.open[listener] else { return nil }
    if moments.contains(where: { $0.open[listener] == nil }) { return .port(port) }
    // A load balancer can take a port only after the container has given it up.
    if before.held.contains(listener), !end.held.contains(listener) { return .portOnNodes(port) }
    let kept = first.intersection(last)
    return moments.contains { !kept.isSubset(of: $0.open[listener] ?? []) } ? .portOnNodes(port) : nil
  }

  private func renumbering(of port: Port, in name: ServiceName, _ end: Moment) -> Downtime.Kind? {
    let listener = Listener(port)
    guard before.open[listener] == nil, end.open[listener] != nil,
      let old = former[name]?.specification.template.ports.first(where: {
        $0.target == port.target && $0.transport == port.transport && before.open[Listener($0)] != nil
          && end.open[Listener($0)] == nil
      }), moments.contains(where: { $0.open[listener] == nil && $0.open[Listener(old)] == nil })
    else { return nil }
    return .renumberedPort(port, former: old.published)
  }

  private func routePorts(of service: ServiceState) -> [Port] {
    service.specification.routes.isEmpty ? [] : contestedRoutePorts
  }

  private func moment(of state: State, servingThrough index: Index) -> Moment {
    var hosts = SortedMap<ServiceName, SortedMap<UInt64, Set<String>>>()
    for task in state.tasks.values
    where changed.contains(task.service) && !task.isDone && task.id.placedAt <= index {
      guard state.nodes[task.node]?.health == .ready else { continue }
      hosts[task.service, default: SortedMap()][task.revision, default: []].insert(task.node)
    }
    let everywhere = Set(
      state.nodes.values.filter { $0.health == .ready && $0.description.runsContainers }.map(\.name))
    var moment = Moment()
    for (name, revisions) in hosts {
      guard let service = state.services[name], !service.isJob else { continue }
      moment.serving.insert(name)
      for port in routePorts(of: service) { moment.open[Listener(port)] = everywhere }
      for (revision, nodes) in revisions {
        for port in service.ports(of: revision) where port.mode == .host {
          moment.open[Listener(port), default: []].formUnion(nodes)
          moment.held.insert(Listener(port))
        }
        for port in service.specification.template.ports
        where port.mode == .balanced && service.port(behind: port, of: revision) != nil {
          // A load balancer forwards no port with an address to other nodes.
          moment.open[Listener(port), default: []].formUnion(port.address == nil ? everywhere : nodes)
        }
      }
    }
    return moment
  }
}
