import Cluster
import Manager
import Timing

/// The hold in one machine's HAProxy. Every container of the web service has a connection to each database,
/// and always has requests running unless they are held.
struct HoldModel: Sendable {
  var plan: HoldPlan?
  /// When the plan's stops began to be held.
  var since = Instant.origin
  /// When each stop began to be held. Its limit does not begin again when another stop comes or goes.
  var starts: [PlannedStop.ID: Instant] = [:]
  /// When the last running request ends; nil while the web service is not held.
  var idleAt: Instant?
}

// MARK: Held requests

extension ClusterSimulation {
  /// Requests behind a slow load balancer outlast `PlannedStop.drainWithin`.
  private static let slowRequest = Duration.seconds(20)

  /// By then a node that is back has exchanged reports with all others.
  private static let heardWithin = Duration.seconds(2)

  /// A node that returns may have missed any part of a stop that is still under way.
  mutating func noteUnheardDataNodes(after incident: Incident? = nil) {
    let hosts = machines.indices.filter { machines[$0].configuration.node.runsBalancer }
    let areInTouch = hosts.allSatisfy { host in
      leader.map { isSound(host, withLeader: $0) } == true && !machines[host].disk.isLost
        && machines[host].uplink.isUp && !machines[host].balancer.isDown
        && hosts.allSatisfy { network.isSound(from: host, to: $0, at: now) }
    }
    switch incident {
    case .clockJump, .install: break
    default: if areInTouch { return endUnheardPeriodIfIdle() }
    }
    dataNodeUnheardAt = now
    dataNodesHeardFrom = now + PlannedStop.drainWithin + PlannedStop.closeWithin + .seconds(1)
  }

  /// No node can have missed a part of a stop if all have caught up, and no stop is under way.
  private mutating func endUnheardPeriodIfIdle() {
    guard now < dataNodesHeardFrom, now - dataNodeUnheardAt >= Self.heardWithin, meets(.allApplied),
      machines.indices.allSatisfy({ machines[$0].process?.hold.plan == nil }), let state = newestState,
      state.nodes.values.allSatisfy({ $0.health == .ready }), meets(.onePrimary)
    else { return }
    dataNodesHeardFrom = now
  }

  /// Puts a manager's plan in force, and checks that a hold does not end before its database is open.
  mutating func setHold(_ plan: HoldPlan?, on index: Int) {
    var model = machines[index].process?.hold ?? HoldModel()
    guard model.plan != plan else { return }
    if plan == nil, isInForce(.plannedStopsAreHeld), model.idleAt != nil {
      for stop in model.plan?.stops ?? []
      where now - model.starts[stop.id, default: now] < PlannedStop.holdLimit {
        checkRelease(of: stop.id.database, on: index)
      }
    }
    model.starts = Dictionary(
      uniqueKeysWithValues: (plan?.stops ?? []).map { ($0.id, model.starts[$0.id] ?? now) })
    if model.plan?.stops.map(\.id) != plan?.stops.map(\.id) { model.since = now }
    let routes = plan?.routes ?? []
    if routes.contains(where: { !$0.hasPrefix("example_web_") }) {
      violate(.holdsAreBounded, "\(machines[index].name) holds \(routes), and only web uses the database")
    }
    if routes.isEmpty {
      model.idleAt = nil
    } else if model.idleAt == nil {
      let usual = Duration.milliseconds(
        Int(chance.below(300, .action, UInt64(index), UInt64(now.nanoseconds))))
      let rest = machines[index].balancer.isSlow ? Self.slowRequest : usual
      model.idleAt = now + rest
      schedule(.notice(machine: index), after: rest)
    }
    model.plan = plan
    machines[index].process?.hold = model
    changed(index)
  }

  mutating func observeHold(on index: Int) {
    guard let model = machines[index].process?.hold, let plan = model.plan else { return }
    let time = machines[index].clock.local(at: now)
    if machines[index].isPaused {
      machines[index].process?.hold.since = now
    } else if now - model.since > PlannedStop.holdLimit + .seconds(5) {
      violate(
        .holdsAreBounded, "\(machines[index].name) holds requests beyond the limit",
        unless: [.outdatedManager: machines[index].manager?.view(at: time).isCurrent != true])
    }
    guard plan.isDraining, !machines[index].balancer.isDown else { return }
    let addresses = webAddresses(on: index)
    var running = SortedMap<String, Int>()
    if let route = plan.routes.first, now < model.idleAt ?? .never { running[route] = addresses.count }
    let clients = plan.databases.flatMap { database in
      addresses.map { HoldObservation.Client(database: database, address: $0) }
    }
    let seen = HoldObservation(plan: plan, clients: clients, running: running)
    if machines[index].lastObservations.hold.change(to: seen) { tell(.hold(seen), on: index) }
  }

  /// Called when a machine begins a step.
  mutating func checkHolds(before action: DatabaseAction, on index: Int) {
    let name = action.specification.name
    guard action.step == .stop, !action.isUrgent, action.specification.service != nil,
      let server = machines[index].databases[name], server.server == .primary, server.isServing,
      let state = machines[index].manager?.state,
      state.network?.isActive == true, state.databases[name]?.mayServe(on: machines[index].name) == true
    else { return }
    let own = machines[index].process?.hold ?? HoldModel()
    let hasWaited = own.plan != nil && now - own.since + .seconds(1) >= PlannedStop.drainWithin
    guard isInForce(.plannedStopsAreHeld),
      !isExcused(.plannedStopsAreHeld, by: [.failedServer: server.hasFailed, .slowRequests: hasWaited])
    else { return }
    let serving = machines.indices.filter {
      machines[$0].process != nil && !machines[$0].isPaused && !machines[$0].balancer.isDown
        && network.connects($0, index)
        && !webAddresses(on: $0, balancedBefore: own.plan == nil ? now : own.since).isEmpty
    }
    if let busy = serving.first(where: { now < machines[$0].process?.hold.idleAt ?? .never }) {
      violate(
        .plannedStopsAreHeld,
        "\(machines[index].name) stops the primary of \(name) while requests run on \(machines[busy].name)")
    } else if let open = serving.first(where: { machines[$0].process?.hold.plan?.closed == [] }) {
      violate(
        .plannedStopsAreHeld,
        "\(machines[index].name) stops the primary of \(name) while \(machines[open].name) still connects to it"
      )
    } else if !serving.isEmpty {
      counters[.holds] += 1
    }
  }

  private mutating func checkRelease(of name: String, on index: Int) {
    // After a fault a hold ends whatever has become of the database.
    let isCalm = machines.indices.allSatisfy {
      machines[$0].process != nil && !machines[$0].isPaused && network.connects($0, index)
    }
    let balancer = machines[index].balancer
    guard isCalm, !balancer.isDown, !balancer.isFailing, !balancer.isSlow,
      let state = newestState, let database = state.databases[name],
      let service = database.specification.service,
      let address = state.network?.serviceAddresses[
        ServiceName(stack: database.stack, service: service.name)],
      let route = balancer.balancing.routing?.databases.first(where: { $0.address == address.description })
    else { return }
    let server = machines.first { $0.name == route.primary }?.databases[name]
    if server?.server != .primary {
      violate(.plannedStopsAreHeld, "\(machines[index].name) releases requests, and its route has no primary")
    }
  }

  /// The addresses of the containers on the cluster network. One that has had no traffic yet has no requests
  /// to wait for.
  private func webAddresses(on index: Int, balancedBefore start: Instant? = nil) -> [IPAddress] {
    let range = newest { $0.state.network?.range } ?? nil
    return machines[index].containers.running.filter { $0.isHealthy && $0.isOfWeb }
      .filter { container in start.map { machines[index].balancer.had(container.task, before: $0) } ?? true }

      .compactMap { $0.address.flatMap { IPAddress(ipv4: $0) } }.filter { range?.contains($0) == true }
  }
}
