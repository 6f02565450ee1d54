import APIDocuments
import Cluster
import Manager

/// Judges whether visitors can be served. Any doubt counts against `ready`. An uptime check counts only if it fails,
/// because its last success may be older than the fault.
struct VisitorOutlook {
  let status: ClusterStatus
  let problems: [Problem]
  let probes: [NodeMonitoring.Probe]
  let reader: ViewReader

  /// The verdict, or nil if nothing is published or probed.
  var verdict: VisitorStatus? {
    let published = services.filter { !ports(of: $0).isEmpty }
    guard !published.isEmpty || !probes.isEmpty else { return nil }
    if let uncertainty {
      let sentence = "Whether visitors are served is not known: \(uncertainty)"
      return VisitorStatus(.unknown, ([sentence] + failedProbes).joined(separator: "; ") + ".")
    }
    // The tasks of a node that is not heard may still serve, and so may those that are being replaced.
    let hasLeavingTasks = published.contains { ServiceName($0.name).map(reader.hasLeavingTasks) == true }
    if !published.isEmpty, published.allSatisfy({ $0.serving == 0 }), silentHosts.isEmpty, !hasLeavingTasks {
      return VisitorStatus(.down, "Visitors are not served: no published service has a ready task.")
    }
    let entries = entryNodes(of: published)
    let judge = reader.view.servingJudge()
    let usable = entries.filter { judge.withdrawal(of: $0) == nil }
    let others = entries.filter { !usable.contains($0) }
    let advice = others.isEmpty || usable.isEmpty ? "" : " Send none to \(others.joined(separator: ", "))."
    var doubts = services.filter { $0.serving == 0 }.map { "\($0.name) has no ready task" }
    let failing = problems.filter { $0.code == .serviceErrors || $0.code == .hostDown }.compactMap(\.subject)
    doubts += Set(failing).sorted().map { "requests to \($0) fail" }
    doubts += status.databases.compactMap(doubt(about:)) + failedProbes
    doubts += reader.stalledMounts.map { "volume \($0.volume) does not answer on \($0.node)" }
    doubts += (status.routes ?? []).hosts.compactMap(\.fault).prefix(3)
    doubts += (status.ingresses ?? []).filter { !$0.held }.map { "no node holds the ingress of \($0.stack)" }
    doubts += reader.state.ingresses.filter { stack, ingress in
      ingress.holder != nil && reader.state.rerouting(ofStack: stack) != .done
        && ingress.handover.map { judge.fitness(of: $0.node).grade > .leaving } ?? true
    }.map { stack, _ in "the job that leads them to the ingress of \(stack) has not succeeded" }
    doubts += usable.compactMap { doubt(aboutNode: $0, judge) }
    if usable.isEmpty, !published.isEmpty { doubts.append("no node is known to take them") }
    guard doubts.isEmpty else {
      return VisitorStatus(
        .impaired, "Visitors may get errors: \(doubts.joined(separator: "; "))." + advice, nodes: usable)
    }
    guard !usable.isEmpty else { return nil }
    let summary =
      "Visitors can be served through \(usable.joined(separator: ", ")): every service has a ready task"
      + (status.databases.isEmpty ? "." : ", and every database takes writes.")
      + advice
    return VisitorStatus(.ready, summary, nodes: usable)
  }

  private var uncertainty: String? {
    guard status.isCurrent, status.leader != nil else {
      let isHeld = problems.contains { $0.code == .featureLevelHeld } && status.takesPart == false
      return isHeld ? "nodes report nothing until the upgrade is complete" : "no quorum confirms this status"
    }
    return status.unheard?.first { reader.state.nodes[$0]?.description.isWitness == false }
      .map { "\(status.answeredBy) does not hear \($0)" }
  }

  /// The services that should have a task running. A global service desires none once all its nodes are lost
  /// or drained.
  private var services: [ClusterStatus.Service] {
    status.services.filter { service in
      guard let specification = specification(of: service), specification.job == nil else { return false }
      guard specification.mode == .global else { return service.desired > 0 }
      return reader.state.nodes.values.contains {
        $0.description.runsContainers && $0.satisfies(specification.placement.constraints)
      }
    }
  }

  private func specification(of service: ClusterStatus.Service) -> Service? {
    ServiceName(service.name).flatMap { reader.state.services[$0]?.specification }
  }

  private func ports(of service: ClusterStatus.Service) -> [Port] {
    specification(of: service)?.visitorPorts ?? []
  }

  private var silentHosts: [Node] {
    reader.state.nodes.values.filter {
      $0.description.runsContainers && reader.freshReport(of: $0.name) == nil
    }
  }

  private var failedProbes: [String] {
    probes.filter { $0.failure != nil }.map { "\($0.url) is down from \(status.answeredBy)" }
  }

  /// The nodes that have a published port: through their load balancer, or as the host of a task.
  private func entryNodes(of published: [ClusterStatus.Service]) -> [String] {
    let isBalanced = published.contains { ports(of: $0).contains { $0.mode == .balanced } }
    let hosts = hostPortTasks.map(\.node)
    return reader.state.nodes.values.filter {
      isBalanced && $0.description.runsBalancer || hosts.contains($0.name)
    }
    .map(\.name)
  }

  private var hostPortTasks: [DesiredTask] {
    reader.state.services.flatMap { name, service -> [DesiredTask] in
      let specification = service.specification
      let hasHostPort =
        specification.job == nil && specification.template.ports.contains { $0.mode != .balanced }
      return hasHostPort ? reader.state.tasks(of: name) : []
    }
  }

  /// The faults of a node that takes visitors although it has some.
  private func doubt(aboutNode name: String, _ judge: ServingJudge) -> String? {
    let fitness = judge.fitness(of: name)
    if fitness.grade > .doubtful { return "\(name) \(fitness.summary)" }
    return problems.first { $0.node == name && $0.code.endangersVisitorsOfNode }
      .map { "\(name) has the problem \($0.code)" }
  }

  private func doubt(about database: DatabaseStatus) -> String? {
    let subject = "database \(database.name)"
    let serving = reader.state.databases[database.name].flatMap { reader.servingPrimary(of: $0) }
    guard database.writable, let primary = serving else { return "\(subject) takes no writes" }
    let codes = problems.filter { $0.subject == database.name }.map(\.code)
    let seen = reader.observation(of: database.name, on: primary)
    let isSecondarySilent =
      database.mode == .sync && database.secondary.flatMap(reader.freshReport(of:)) == nil
    if codes.contains(.databaseWritesBlocked) || seen?.primary?.awaitsStandby == true
      || seen?.primary?.standbySilence != nil
      || isSecondarySilent
    {
      return "commits of \(subject) may wait for its secondary"
    }
    return seen?.health == .overloaded ? "\(subject) is overloaded" : nil
  }
}
