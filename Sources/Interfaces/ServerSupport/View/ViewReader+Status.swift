package import APIDocuments
package import Cluster
import Manager
package import Raft

extension ViewReader {
  package var leader: ClusterStatus.Leader? {
    view.managers.first { $0.id == view.leadership.leader }.map { .init(name: $0.name, zone: $0.zone) }
  }

  package var status: ClusterStatus { status(measuredBy: []) }

  /// The answer to `GET /v1/status`.
  ///
  /// - Parameters:
  ///   - nodes: the measurements of this manager and its peers.
  ///   - isForAlerts: leaves out `recoverability`, which opens no alert.
  package func status(measuredBy nodes: [NodeMonitoring], isForAlerts: Bool = false) -> ClusterStatus {
    var status = ClusterStatus(
      cluster: state.cluster, answeredBy: view.node, isCurrent: isCurrent, takesPart: view.isCurrent,
      unconfirmedMilliseconds: view.unconfirmedFor.milliseconds, leader: leader, term: view.leadership.term,
      commitIndex: view.commitIndex, appliedIndex: state.appliedIndex,
      managers: managers, nodes: state.nodes.values.map(status(of:)), stacks: state.stacks,
      services: serviceSummaries, databases: databases(), caches: caches, problems: [])
    let used = view.managers.map(\.id) + state.managers.removed
    status.nextManagerID = used.max().flatMap { $0.rawValue < .max ? $0.rawValue + 1 : nil }
    status.unheard = unheard
    status.network = network
    status.jobs = jobs
    status.ingresses = ingresses
    status.certificates = certificates
    status.routes = routes()
    status.volumes = volumes()
    if !state.sharedVolumes.isEmpty { status.sharedVolumes = sharedVolumes() }
    status.operations = operations
    if case let running = moves.filter({ $0.succeeded == nil }), !running.isEmpty { status.moves = running }
    if state.isRehearsal { status.rehearsal = true }
    if !state.heldStacks.isEmpty { status.heldStacks = state.heldStacks }
    status.redundancy = redundancy
    status.clusterBackup = clusterBackup
    if !isForAlerts { status.recoverability = recoverability(status) }
    let measurements = Measurements(nodes, status: status, now: view.wallClockMilliseconds)
    guard state.isOperable else { return heldStatus(from: status, logStores: measurements.logStores) }
    let problems = Diagnosis(status, self, measured: measurements.problems).problems
    status.problems = problems.filter { !$0.code.isAdvisory }.map(\.message.encoded)
    status.problemDetails = ProblemCauses(problems, status, self).details
    let probes = nodes.filter { $0.node == view.node }.flatMap(\.probes).filter { $0.isRoute != true }
    status.visitors = VisitorOutlook(status: status, problems: problems, probes: probes, reader: self).verdict
    return status
  }

  /// Completes the status below `FeatureLevel.minimum`, where nodes report nothing of what they still run.
  private func heldStatus(from status: ClusterStatus, logStores: [Problem]) -> ClusterStatus {
    var status = status
    for (place, service) in status.services.enumerated() where service.serving < service.desired {
      status.services[place].unknown = service.desired - service.serving
    }
    let problems = Diagnosis(status, self, measured: logStores).problemsWhileHeld
    status.problems = problems.filter { !$0.code.isAdvisory }.map(\.message.encoded)
    status.problemDetails = ProblemCauses(problems, status, self, isHeld: true).details
    status.visitors = VisitorOutlook(status: status, problems: problems, probes: [], reader: self).verdict
    return status
  }

  /// The answer to `GET /v1/services`.
  package func serviceList(ofStack stack: String?) -> ServiceList {
    var list = ServiceList(
      appliedIndex: state.appliedIndex, answeredBy: view.node, isCurrent: isCurrent,
      unconfirmedMilliseconds: view.unconfirmedFor.milliseconds, services: services(ofStack: stack))
    list.unheard = unheard
    if case let orphans = orphans(ofStack: stack), !orphans.isEmpty { list.orphans = orphans }
    return list
  }

  /// The report of `GET /v1/watch`.
  package func progress(ofStack stack: String?) -> ProgressReport {
    let nodes = state.nodes.values
    var report = ProgressReport(
      appliedIndex: state.appliedIndex, answeredBy: view.node, isCurrent: isCurrent,
      leader: leader?.name, services: services(ofStack: stack), databases: databases(ofStack: stack),
      caches: caches,
      lostNodes: nodes.filter { $0.health == .lost }.map(\.name),
      drainedNodes: nodes.filter { $0.availability == .drained }.map(\.name), removals: removals)
    report.unheard = unheard
    if case let stacks = stacksStoppingCaches, !stacks.isEmpty { report.stacksStoppingCaches = stacks }
    var certificates = certificates
    // The next order's time may be the present time, which would make every report a change.
    for place in certificates.indices { certificates[place].nextOrderMilliseconds = nil }
    if !certificates.isEmpty { report.certificates = certificates }
    if case let routes = routes(ofStack: stack), !routes.isEmpty { report.routes = routes }
    let orphans = report.drainedNodes.map { ($0, view.orphans(on: $0)) }.filter { !$0.1.isEmpty }
    if stack == nil, !orphans.isEmpty { report.orphans = Dictionary(uniqueKeysWithValues: orphans) }
    if case let leaving = self.orphans(ofStack: stack), !leaving.isEmpty {
      report.leavingContainers = leaving
    }
    // In a rehearsal no command waits for a holder.
    if !state.ingresses.isEmpty, !state.isRehearsal { report.ingresses = ingresses }
    if !state.volumes.isEmpty { report.volumes = volumes(ofStack: stack).filter { $0.backup != nil } }
    var shared = sharedVolumes(ofStack: stack)
    // Each upload would make the report a change.
    for place in shared.indices { shared[place].bytes = nil }
    if !shared.isEmpty { report.sharedVolumes = shared }
    if stack == nil, !state.batches.isEmpty {
      report.batches = state.batches.map { BatchStatus($0, in: state) }
    }
    if view.managers.contains(where: \.isSpare) { report.possibleLeaders = view.possibleLeaders }
    if !state.volumeMoves.isEmpty { report.moves = moves }
    guard stack == nil else { return report }
    report.operations = operations
    report.clusterBackup = clusterBackupProgress
    let returning = report.drainedNodes.map { ($0, state.servicesReturning(to: $0).map(\.description)) }
      .filter { !$0.1.isEmpty }
    if !returning.isEmpty { report.returningServices = Dictionary(uniqueKeysWithValues: returning) }
    return report
  }

  /// The answer to `GET /v1/history`.
  package func history(after index: Index) -> HistoryPage {
    HistoryPage(
      appliedIndex: state.appliedIndex, answeredBy: view.node, isCurrent: isCurrent,
      unconfirmedMilliseconds: view.unconfirmedFor.milliseconds,
      records: state.history.records(after: index).map(HistoryPage.Record.init))
  }

  /// `GET /v1/stacks/NAME`: the stack as it is deployed, scaled services with their present number of tasks and
  /// databases with the parameters in force.
  package func stack(named name: String) -> Stack? {
    guard state.stacks.contains(name) else { return nil }
    var stack = Stack(
      name: name, services: state.services.declared(inStack: name),
      databases: state.databases.values.filter { $0.stack == name }.map(\.specification),
      purger: state.purgers[name])
    // A deploy has removed these already, so neither the next one nor an export may find them.
    stack.services.removeAll { state.services[ServiceName(stack: name, service: $0.name)]?.isLeaving == true }
    stack.ingress = state.ingresses[name]?.specification
    stack.secrets = secretDefinitions(ofStack: name)
    stack.certificates = state.certificates.specifications(ofStack: name)
    stack.volumes = state.volumes.specifications(ofStack: name)
    stack.sharedVolumes = state.sharedVolumes(ofStack: name)
    return stack
  }

  private var managers: [ClusterStatus.Manager] {
    view.managers.map {
      var manager = ClusterStatus.Manager(
        name: $0.name, zone: $0.zone, reachable: $0.isReachable, appliedIndex: $0.appliedIndex,
        diagnostic: $0.diagnostic, id: $0.id.rawValue, part: $0.isVoter ? .voter : .learner,
        address: $0.address)
      if $0.isSpare { manager.awaitsThirdManager = true }
      return manager
    }
  }

  private func status(of node: Node) -> ClusterStatus.Node {
    let received = view.reports.first { $0.report.description.name == node.name }
    var status = ClusterStatus.Node(
      name: node.name, zone: node.zone, address: node.description.address,
      availability: node.availability == .active ? .active : .drained,
      health: node.health == .ready ? .ready : .lost,
      reportAgeMilliseconds: received?.age.milliseconds,
      problems: received?.report.problems.filter { !$0.code.isAdvisory }.map(\.message.encoded) ?? [],
      version: node.description.version)
    if !node.description.isManager { status.isWorker = true }
    status.removed = node.isRemovedManager
    status.reachesOutside = freshReport(of: node.name)?.outside?.isReachable
    return status
  }

  private var serviceSummaries: [ClusterStatus.Service] {
    let orphans = Dictionary(grouping: orphans(ofStack: nil), by: \.service)
    return services().map {
      var summary = ClusterStatus.Service(
        name: $0.name, desired: $0.desired, serving: $0.serving, converged: $0.converged, rollout: $0.rollout,
        pin: $0.pin)
      let unknown = $0.tasks.count { $0.phase == .unknown && isUnheard($0.node) }
      summary.unknown = unknown > 0 ? unknown : nil
      summary.orphans = orphans[$0.name]?.count
      return summary
    }
  }
}

extension HistoryPage.Record {
  init(_ record: HistoryRecord) {
    let reply = IntentReply(Applied(index: record.index, outcome: record.outcome))
    self.init(
      index: record.index, wallClockMilliseconds: record.wallClockMilliseconds, origin: record.origin,
      summary: record.summaryWithoutOutput,
      outcome: reply.outcome, reason: reply.reason)
  }
}
