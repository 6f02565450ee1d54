import Cluster
import Timing

/// Decides which requests this node's load balancer holds for the stops that nodes announce, and for how
/// long.
struct RequestHolds: Sendable {
  private struct Hold: Hashable, Sendable {
    var stop: PlannedStop
    let announcer: String
    let since: Instant
    /// When the stop was last announced, or the log last showed the database between two primaries.
    var confirmedAt: Instant
    /// The services whose tasks on this node use the database.
    var users: Set<ServiceName> = []
  }

  /// A hold outlasts its announcement by this much at most. It covers the failover after an announcer's
  /// death.
  private static let grace = Duration.seconds(3)

  private let node: String
  /// The holds, by database.
  private var holds = SortedMap<String, Hold>()
  private var observation: HoldObservation?
  /// The plan, or nil while nothing is held.
  private(set) var plan: HoldPlan?
  private(set) var report = HoldReport()

  init(node: String) { self.node = node }

  /// Takes an observation, and returns whether anything changed.
  mutating func take(_ seen: HoldObservation) -> Bool {
    defer { observation = seen }
    return observation != seen
  }

  /// - Parameter stops: those of this node's own servers.
  /// - Parameter balancing: the configuration in force; nil while the load balancer does not answer.
  mutating func update(_ pass: Pass, _ state: State, stops: [PlannedStop], balancing: Balancing?) {
    if updateHolds(pass, state, stops: stops, balancing) { makePlan(pass, state, balancing) }
  }

  /// Follows an `update` in the same pass, when only the own stops can have changed.
  mutating func revise(_ pass: Pass, _ state: State, stops: [PlannedStop], balancing: Balancing?) {
    let before = holds
    if updateHolds(pass, state, stops: stops, balancing), holds != before { makePlan(pass, state, balancing) }
  }

  /// Returns false if there is nothing to hold, and was not before.
  private mutating func updateHolds(
    _ pass: Pass, _ state: State, stops: [PlannedStop], _ balancing: Balancing?
  ) -> Bool {
    report.stops = stops
    guard !holds.isEmpty || !stops.isEmpty || pass.others.contains(where: { !$0.holds.stops.isEmpty }),
      state.nodes.runsBalancer(node)
    else { return false }
    for other in pass.others { follow(other.holds.stops, of: other.description.name, state, at: pass.now) }
    follow(stops, of: node, state, at: pass.now)
    for (name, hold) in holds {
      if hold.stop.id.isPrimary, state.databases[name]?.isBetweenPrimaries == true {
        holds.update(name) { $0.confirmedAt = pass.now }
      } else if pass.now - hold.confirmedAt >= Self.grace || isOver(hold, pass, state, balancing) {
        holds[name] = nil
      }
    }
    return true
  }

  private mutating func follow(_ stops: [PlannedStop], of announcer: String, _ state: State, at now: Instant)
  {
    for stop in stops where stop.phase != .preparing {
      let name = stop.id.database
      // The announcement may be older than the state.
      guard let database = state.databases[name], !database.hasCompleted(switchover: stop.id) else {
        continue
      }
      let former = holds[name]
      if former?.stop.id == stop.id {
        holds.update(name) {
          $0.stop = stop
          $0.confirmedAt = now
        }
      } else if let former, former.stop.id.isPrimary {
        // The primary's clients stay held. A secondary's stop waits for the end of that hold.
        guard stop.id.isPrimary else { continue }
        holds[name] = Hold(
          stop: stop, announcer: announcer, since: now, confirmedAt: now, users: former.users)
      } else {
        holds[name] = Hold(stop: stop, announcer: announcer, since: now, confirmedAt: now)
      }
    }
  }

  /// Whether released requests would find the database open.
  private func isOver(_ hold: Hold, _ pass: Pass, _ state: State, _ balancing: Balancing?) -> Bool {
    let id = hold.stop.id
    guard let database = state.databases[id.database] else { return true }
    guard id.isPrimary else { return isWithdrawn(hold, pass) }
    guard let primary = database.primary else { return false }
    let route = route(of: database, state, balancing)
    switch id.cause {
    case .switchover:
      // The change of the route also closes the idle connections to the old primary.
      guard database.hasCompleted(switchover: id), route?.epoch ?? .max > id.epoch else { return false }
    case .restart:
      // A switchover or a failover may have replaced the server that was to come back.
      guard primary != hold.announcer || isWithdrawn(hold, pass) else { return false }
    }
    if let route, route.primary != primary { return false }
    return !awaitsOpening(of: id.database, on: primary, pass)
  }

  /// Whether the announcer reports that its stop has ended.
  ///
  /// A silent announcer has withdrawn nothing: its server may still be down. The hold then ends after `grace`.
  private func isWithdrawn(_ hold: Hold, _ pass: Pass) -> Bool {
    let stops = hold.announcer == node ? report.stops : pass.report(of: hold.announcer)?.holds.stops
    guard let stops else { return false }
    return !stops.contains { $0.id == hold.stop.id }
  }

  /// Whether the primary's node reports, but shows no open server of the database yet.
  ///
  /// A silent node is not waited for, because the log already names it as the primary. If its server is not open after
  /// all, released requests may fail, but no commit is lost.
  private func awaitsOpening(of database: String, on primary: String, _ pass: Pass) -> Bool {
    let servers = primary == node ? pass.facts.databases : pass.report(of: primary)?.databases
    guard let servers else { return false }
    return !servers.contains { $0.database == database && $0.isOpen }
  }

  /// The load balancer's observation, if it was made for this stop. Addresses are reused, so an observation for an
  /// earlier stop says nothing. Without an observation no client is known, but the hold is not reported as in force
  /// either, so the stop waits.
  private func observation(for stop: PlannedStop.ID) -> HoldObservation? {
    guard let observation, observation.plan.stops.contains(where: { $0.id == stop }) else { return nil }
    return observation
  }

  private mutating func makePlan(_ pass: Pass, _ state: State, _ balancing: Balancing?) {
    var next = HoldPlan()
    var routes: [[String]] = []
    // Nil for a stop that still lets connections pass.
    var closed: [[HoldPlan.DatabaseAddress]?] = []
    var exempt: Set<IPAddress> = []
    let attachments = state.network?.attachments.values ?? []
    let local = attachments.filter { $0.node == node }
    report.holds = []
    for (name, hold) in holds where pass.now - hold.since < PlannedStop.holdLimit {
      let id = hold.stop.id
      let databaseRoute = state.databases[name].flatMap { route(of: $0, state, balancing) }
      let database = databaseRoute?.name
      closed.append(
        hold.stop.phase == .draining ? nil : databaseRoute?.addresses(ofPrimary: id.isPrimary) ?? [])
      let recent = observation(for: id)
      let clients = (recent?.clients ?? []).filter {
        $0.database == database && (id.isPrimary || $0.usesReplica)
      }
      var users = hold.users
      for task in local {
        let isLabelled = id.isPrimary && state.holdPolicy(of: task.service) == .always
        if isLabelled || clients.contains(where: { $0.address == task.address }) {
          users.insert(task.service)
        }
      }
      users = users.filter { state.holdPolicy(of: $0) != .never }
      holds.update(name) { $0.users = users }
      // A request may enter on a node that has no task of its service.
      let held = users.union(pass.others.flatMap { $0.holds.hold(for: id)?.services ?? [] })
      next.stops.append(hold.stop)
      if let database { next.databases.append(database) }
      routes.append(held.flatMap { routeNames(of: $0, state, balancing) })
      if hold.stop.phase == .draining {
        exempt.formUnion(attachments.filter { held.contains($0.service) }.map(\.address))
      }
      var own = HoldReport.Hold(stop: id, services: users.sorted(), running: nil)
      let connected = recent?.connected ?? []
      own.partlyHeld = held.sorted().filter { service in
        users.contains(service) && state.bypassesBalancer(service)
          || routeNames(of: service, state, balancing).contains(where: connected.contains)
      }
      report.holds.append(own)
    }
    next.routes = Set(routes.joined()).sorted()
    next.exempt = exempt.sorted()
    next.closed = closed.flatMap { $0 ?? [] }
    plan = next.stops.isEmpty ? nil : next
    for (place, names) in routes.enumerated() {
      if pass.facts.isBalancerDown {
        report.holds[place].running = 0
        report.holds[place].isClosed = true
      } else if let observation, observation.plan == next {
        report.holds[place].running = names.reduce(0) { $0 + (observation.running[$1] ?? 0) }
        if let addresses = closed[place] {
          report.holds[place].isClosed = !addresses.contains(where: observation.withNewSessions.contains)
        }
      }
    }
  }

  private func route(
    of database: Database, _ state: State, _ balancing: Balancing?
  ) -> ServiceRouting.DatabaseRoute? {
    guard let service = database.serviceName,
      let address = state.network?.serviceAddresses[service]?.description
    else { return nil }
    return balancing?.routing?.databases.first { $0.address == address }
  }

  /// The service's address, its published ports and its routes by host.
  private func routeNames(of service: ServiceName, _ state: State, _ balancing: Balancing?) -> [String] {
    guard let balancing else { return [] }
    let address = state.network?.serviceAddresses[service]?.description
    let ports = (state.services[service]?.specification.template.ports ?? [])
      .filter(\.isProxied).map(\.published)
    let routed = (state.services[service]?.routeTargets ?? []).map {
      HostRoute.frontendName(of: service, port: $0)
    }
    return (balancing.routing?.services ?? []).filter { $0.address == address }.map(\.name)
      + balancing.frontends.filter { ports.contains($0.port) || routed.contains($0.name) }.map(\.name)
  }
}

extension ServiceRouting.DatabaseRoute {
  /// The addresses that lead to one of the two servers. Without a secondary, both lead to the primary.
  fileprivate func addresses(ofPrimary isPrimary: Bool) -> [HoldPlan.DatabaseAddress] {
    [false, true].filter { isReplica in (isReplica && secondary != nil) != isPrimary }
      .map { HoldPlan.DatabaseAddress(database: name, isReplica: $0) }
  }
}

extension Database {
  fileprivate var isBetweenPrimaries: Bool {
    switch mode {
    case .stopped, .promoting: true
    default: false
    }
  }

  /// Whether the switchover has led to a primary: the new one, or the old one if it was abandoned.
  fileprivate func hasCompleted(switchover id: PlannedStop.ID) -> Bool {
    id.cause == .switchover && epoch > id.epoch && primary != nil
  }
}

/// When a service's requests are held, by its label `tercet.hold`.
private enum HoldPolicy {
  /// Requests are held for every stop of a primary, even if the service has no connection to it.
  case always
  case never
  /// The service has no label. Its requests are held if one of its tasks is a client of the server.
  case whenConnected
}

extension State {
  /// Whether clients connect to the service's tasks themselves.
  fileprivate func bypassesBalancer(_ service: ServiceName) -> Bool {
    guard let specification = services[service]?.specification else { return false }
    if let endpoint = specification.endpoint, endpoint.resolvesToTasks { return true }
    return specification.template.ports.contains { !$0.isProxied }
  }

  fileprivate func holdPolicy(of service: ServiceName) -> HoldPolicy {
    guard let label = services[service]?.specification.labels[ServiceLabel.hold.rawValue],
      let isHeld = Bool(label)
    else { return .whenConnected }
    return isHeld ? .always : .never
  }
}
