import APIDocuments
import Cluster
import Manager
import Raft
import ServerSupport

/// The part of `Invariant.statusIsTruthful` about long outages: a problem names the outage, and an alert tells of it.
struct OutageRule: Sendable {
  /// The checks, one a second, since the site was last served.
  var seconds = 0
  /// The checks at which the outage last had its problem, and its alert.
  var explainedAt = 0
  var alertedAt = 0
  /// The last check at which ordinary work explained the outage. The alert's delay starts again when that
  /// work ends.
  var plannedAt: Int?
  /// The services that had the replacement of a failed task at one of them.
  var failedServices: Set<ServiceName> = []
  /// The alert watches, by machine. They run only during an outage, because a status is costly, and end with
  /// their process.
  var watches: [Int: (life: Int, watch: AlertWatch)] = [:]
}

extension ClusterSimulation {
  private static let toldWithinSeconds = 60

  mutating func checkOutage(isServed: Bool) {
    guard !isServed, machines.indices.contains(where: isAwake) else {
      if statusRule.outage.seconds > 0 { statusRule.outage = OutageRule() }
      return
    }
    statusRule.outage.seconds += 1
    let seconds = statusRule.outage.seconds
    if seconds == Self.toldWithinSeconds { statusRule.longOutages += 1 }
    let readers = machines.indices.filter(isAwake).compactMap { index -> (index: Int, reader: ViewReader)? in
      let local = machines[index].clock.local(at: now)
      return machines[index].process.map { (index, ViewReader($0.read { $0.view(at: local) })) }
    }
    evaluateAlerts(readers)
    for task in newestState?.tasks.values ?? [] where task.attempt > 0 || task.followsUncountedFailure {
      statusRule.outage.failedServices.insert(task.service)
    }
    if isOutagePlanned { statusRule.outage.plannedAt = seconds }
    let watches = readers.compactMap { statusRule.outage.watches[$0.index]?.watch }
    let alerted = watches.flatMap(\.ledger.alerts.alertedKeys)
    // Most outages end before any alert, and save the verdict's own status. The cause may change at any time, so an
    // alert that is not noted now may no longer fit at the limit.
    guard !alerted.isEmpty || seconds >= Self.toldWithinSeconds - 15 else { return }
    let problems = operatorStatus(from: readers.map(\.index))?.problemDetails ?? []
    if !explanations(among: problems).isEmpty { statusRule.outage.explainedAt = seconds }
    // The leader opens the alerts. A manager that it does not hear explains the outage by other problems.
    var leaders: [Int] { readers.filter { $1.isCurrent && $1.view.leadership.isLeader }.map(\.index) }
    if alerted.contains(where: { $0.hasPrefix("quorum:") }) || tell(alerted, ofOutageAmong: problems)
      || tell(alerted, ofOutageAmong: operatorStatus(from: leaders)?.problemDetails ?? [])
    {
      statusRule.outage.alertedAt = seconds
    }
    let outage = "the site has not been served for \(seconds) s (\(siteShortfall ?? ""))"
    let listed = problems.map(\.code.rawValue).joined(separator: ", ")
    if seconds - statusRule.outage.explainedAt >= Self.toldWithinSeconds {
      violate(.statusIsTruthful, "\(outage), and no problem is about that: \(listed)")
    } else if seconds - statusRule.outage.alertedAt >= Self.toldWithinSeconds {
      statusRule.outage.alertedAt = seconds
      violate(
        .statusIsTruthful, "\(outage), and no alert tells of that; problems: \(listed)",
        unless: [
          .plannedOutage: statusRule.outage.plannedAt.map { seconds - $0 < Self.toldWithinSeconds } == true
        ])
    }
  }

  private mutating func evaluateAlerts(_ readers: [(index: Int, reader: ViewReader)]) {
    for (index, _) in readers where statusRule.outage.watches[index]?.life != machines[index].life {
      statusRule.outage.watches[index] = (machines[index].life, AlertWatch())
    }
    let time = Int64((now - .origin).milliseconds)
    for (index, reader) in readers {
      let nodes = readers.filter { network.connects(index, $0.index) }.map { other, its in
        var node = NodeMonitoring(node: machines[other].name, zone: machines[other].node.zone)
        node.hasQuorum = its.isCurrent
        node.alerts = statusRule.outage.watches[other]?.watch.ledger.alerts ?? []
        node.outageMilliseconds = statusRule.outage.watches[other]?.watch.ledger.outageMilliseconds
        return node
      }
      let answering = nodes.map(\.node).filter { $0 != machines[index].name }
      let opened = statusRule.outage.watches[index]?.watch.evaluate(
        reader, nodes: nodes, answering: answering, at: time)
      for alert in opened ?? [] { trace?.note(now, nil, .said("alert \(alert.kind): \(alert.summary)")) }
    }
  }

  private func tell(_ alerted: [String], ofOutageAmong problems: [ProblemDetail]) -> Bool {
    explanations(among: problems).contains { alerted.contains($0.alertName.key) }
  }

  /// The problems that say why the machines serve no visitor; none unless each machine has one.
  private func explanations(among problems: [ProblemDetail]) -> [ProblemDetail] {
    let groups = shortfalls.map { index, reasons in
      problems.filter { problem in reasons.contains { problem.explains($0, at: machines[index].name) } }
    }
    return groups.contains(where: \.isEmpty) ? [] : groups.flatMap(\.self)
  }

  /// Whether the outage is planned, judged by the state and the models, and not by the alert rules that are
  /// under test.
  private var isOutagePlanned: Bool {
    guard let state = newestState else { return false }
    return !state.nodesAllowingDowntime.isEmpty
      || shortfalls.contains { _, reasons in
        switch reasons.first {
        case .noTask(let service)?:
          isStoppedOnPurpose(service, in: state) || state.services[service]?.admitted == nil
            || excuse(forImagesOf: service, in: state) == .badImage || awaitsUpdatedTasks(service, in: state)
        case .noWrites(let name)?: isBeingCreatedOrConverted(database: name, in: state)
        case .unreachable?, .noBalancer?, .noAddress?, nil: false
        }
      }
  }

  /// Whether the database has no server yet, or its primary is stopped for an upgrade.
  private func isBeingCreatedOrConverted(database name: String, in state: State) -> Bool {
    guard let database = state.databases[name] else { return false }
    return database.members.isEmpty || database.upgrade?.phase == .converting
  }

  /// Whether the service lacks only the first health check of its update's containers, and no failure has taken the
  /// former ones. Only a `stop-first` update of a single task stops all of them; no drawn update stops two at once.
  private func awaitsUpdatedTasks(_ name: ServiceName, in state: State) -> Bool {
    guard let service = state.services[name], service.rollout?.phase == .updating,
      !statusRule.outage.failedServices.contains(name)
    else { return false }
    let stopsAll = service.specification.update.order == .stopFirst && state.desiredTasks(of: service) == 1
    guard stopsAll || statusRule.outage.plannedAt != nil else { return false }
    let starting = machines.filter(\.isOn).flatMap(\.containers.running).filter {
      $0.isRunning && $0.health == .starting
    }
    let tasks = state.tasks(of: name)
    return !tasks.isEmpty
      && tasks.allSatisfy { task in
        task.revision == service.revision && starting.contains { $0.task == task.id }
      }
  }
}

extension ProblemDetail {
  fileprivate func explains(_ shortfall: Shortfall, at machine: String) -> Bool {
    // A status without a quorum says that it cannot know.
    if [.noQuorum, .noLeader, .statusStale, .visitorsImpaired].contains(code) { return true }
    if [.nodeLost, .managerUnreachable, .linkCut].contains(code), node == machine || subject == machine {
      return true
    }
    return switch shortfall {
    case .unreachable: code == .outsideUnreachable && node ?? machine == machine
    case .noBalancer: code == .balancerFailed && node == machine
    case .noAddress: [.ingressUnheld, .ingressFailed, .ingressAddressInUse].contains(code)
    case .noWrites(let name):
      [.databaseNotWritable, .databaseWritesBlocked].contains(code) && subject == name
    case .noTask(let name):
      code == .serviceDown && subject == name.description || code == .balancerFailed && node == machine
    }
  }
}
