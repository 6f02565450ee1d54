import APIDocuments
import Cluster
import Manager
import Timing

/// Groups problems under their root causes. A problem that no other explains is a cause itself.
struct ProblemCauses {
  private let problems: [Problem]
  private let status: ClusterStatus
  private let reader: ViewReader

  /// - Parameter isHeld: the cluster is below `FeatureLevel.minimum`, where the status tells nothing of zones and tasks.
  init(_ problems: [Problem], _ status: ClusterStatus, _ reader: ViewReader, isHeld: Bool = false) {
    self.problems =
      Self.lostQuorum(in: status)
      + (isHeld ? problems : Self.lostZones(in: status) + problems + Self.outages(of: status, reader))
    self.status = status
    self.reader = reader
  }

  /// Each cause is followed by its effects. The group with the worst problem comes first.
  var details: [ProblemDetail] {
    let causes = problems.indices.map(cause(of:))
    let roots = problems.indices.map { index in
      var root = index
      // The rules form no cycle; the bound holds whatever the nodes report.
      for _ in problems.indices { if let next = causes[root] { root = next } else { break } }
      return causes[root] == nil ? root : index
    }
    var details: [ProblemDetail] = []
    var listed: Set<Int> = []
    for root in roots where listed.insert(root).inserted {
      let position = details.count
      for index in [root] + problems.indices.filter({ roots[$0] == root && $0 != root }) {
        let problem = problems[index]
        details.append(
          ProblemDetail(problem, cause: index == root ? nil : position, nextStep: problem.nextStep))
      }
    }
    return details
  }

  /// A lost quorum stands for several problems, and is not among `ClusterStatus.problems`.
  private static func lostQuorum(in status: ClusterStatus) -> [Problem] {
    let voters = status.managers.filter { $0.part == .voter }
    let reached = voters.count { $0.reachable && $0.diagnostic == nil }
    guard reached * 2 <= voters.count, !voters.isEmpty, status.leader == nil || !status.isCurrent else {
      return []
    }
    let message: FailureText =
      "no quorum: \(status.answeredBy) reaches \(reached) of \(voters.count) voting managers"
    return [Problem(.noQuorum, message)]
  }

  /// Each problem stands for the loss of its nodes, and is not among `ClusterStatus.problems`.
  private static func lostZones(in status: ClusterStatus) -> [Problem] {
    Dictionary(grouping: status.nodes, by: \.zone).sorted { $0.key < $1.key }
      .filter { _, nodes in nodes.count > 1 && nodes.allSatisfy { $0.health == .lost } }
      .map { zone, nodes in
        Problem(.zoneLost, "zone \(zone) is lost, with all its \(nodes.count) nodes", subject: zone)
      }
  }

  /// The services that should have a task, and have none left. These are not among `ClusterStatus.problems` either.
  private static func outages(of status: ClusterStatus, _ reader: ViewReader) -> [Problem] {
    status.services.filter { $0.serving + ($0.unknown ?? 0) == 0 }
      .filter { $0.desired > 0 || drainedHost(ofGlobalSite: $0.name, reader) != nil }
      .filter { ServiceName($0.name).map(reader.hasServingOrphan) != true }.map {
        Problem(.serviceDown, "service \($0.name) is down", subject: $0.name)
      }
  }

  /// A global service desires no task on a drained node. If it is published, its visitors still need one.
  private static func drainedHost(ofGlobalSite service: String?, _ reader: ViewReader) -> String? {
    guard let name = service.flatMap({ ServiceName($0) }),
      let site = reader.state.services[name]?.specification,
      site.mode == .global, site.job == nil, !site.visitorPorts.isEmpty
    else { return nil }
    let hosts = reader.state.nodes.values.filter {
      $0.description.runsContainers && $0.satisfies(site.placement.constraints)
    }
    return hosts.contains(where: \.takesTasks) ? nil : hosts.first { $0.availability == .drained }?.name
  }

  // MARK: Direct causes

  private func cause(of index: Int) -> Int? {
    let problem = problems[index]
    let quorum = first([.noQuorum])
    func sibling(_ codes: ProblemCode...) -> Int? { problem.subject.flatMap { first(codes, about: $0) } }
    func local(_ codes: ProblemCode...) -> Int? { problem.node.flatMap { first(codes, on: $0) } }
    func server(_ codes: ProblemCode...) -> Int? {
      problem.node.flatMap { first(codes, about: problem.subject, on: $0) }
    }
    let outage = problem.node.flatMap(outage(of:))
    let cut = cut(at: problem.node)
    let candidates: [Int?]
    switch problem.code {
    case .noQuorum, .nodeDrained, .nodeCertificateInvalid, .nodeRejected: candidates = []
    // This problem needs its own remedy, whatever else is wrong.
    case .managerQuarantined, .managerReverted, .databaseCopyBehind, .databaseHistoriesConflict:
      candidates = []
    case .logStoreDamaged, .logStoreRefused, .diskFilling, .nodeCertificateExpiring: candidates = []
    case .operatorKeyExpiring, .authorityExpiring, .clockWrong: candidates = []
    case .zoneLost: candidates = [quorum]
    case .noLeader, .statusStale: candidates = [quorum, self.cut(at: status.answeredBy)]
    case .linkCut:
      candidates = [problem.node, problem.subject].compactMap(\.self).map {
        first([.nodeCertificateInvalid, .nodeRejected, .nodeAddressMissing, .packetsDropped], on: $0)
      }
    case .nodeLost where problem.subject == problem.node:
      let zone = problem.node.flatMap(reader.zone(of:)).flatMap { first([.zoneLost], about: $0) }
      candidates = [
        local(.logStoreDamaged, .logStoreRefused),
        local(
          .managerQuarantined, .managerReverted, .nodeCertificateInvalid, .nodeRejected, .nodeAddressMissing),
        zone,
        local(.managerUnreachable) == nil ? nil : quorum, cut,
      ]
    case .managerUnreachable:
      candidates = [
        server(.nodeLost, .logStoreDamaged, .logStoreRefused, .nodeCertificateInvalid, .nodeRejected), quorum,
        linkFault(of: problem.node),
      ]
    case .nodeAddressMissing: candidates = []
    case .packetsDropped:
      // Both ends of a path may report it.
      let opposite = first([.packetsDropped], about: problem.node, on: problem.subject)
      candidates = [outage, opposite.flatMap { $0 < index ? $0 : nil }]
    case .databaseReplicationStalled:
      candidates = [outage, linkFault(of: problem.node), linkFault(of: primary(of: problem))]
    case .networkFailed, .dataPathBroken, .ingressUnguarded:
      candidates = [
        outage, first([.nodeAddressMissing]), local(.hostKeepsChanging, .hostUnfit, .dockerNetworkMissing),
        cut,
      ]
    case .databaseWritesBlocked, .databaseManagerAway: candidates = [outage, cut]
    case .databaseStepFailed:
      // A secondary's steps need its primary.
      candidates = [outage, primary(of: problem) == problem.node ? nil : cut]
    case .databaseNotWritable:
      candidates = [
        status.isCurrent ? nil : quorum ?? first([.statusStale]),
        sibling(.databaseHistoriesConflict, .databaseCopyBehind), outage,
        sibling(
          .databasePrimaryLost, .databaseWritesBlocked, .databaseUnplaceable, .databaseDirectoryInUse),
        server(.databaseDiskFull, .databaseHung, .databaseDamaged, .databaseFenced, .databaseStepFailed),
        local(.postgresUnavailable), formerPrimary(of: problem).flatMap(outage(of:)),
      ]
    case .databaseNotReplicated:
      candidates = [
        outage, sibling(.databaseCopyFailed, .databaseHeldBack),
        server(
          .databaseDiskFull, .databaseHung, .databaseDamaged, .databaseMachineDiffers, .databaseStepFailed),
        problem.node == nil ? secondaryHosts(of: problem).lazy.compactMap(absence(of:)).first : nil,
        sibling(.databaseReplicationStalled),
        secondaryHosts(of: problem).lazy.compactMap(linkFault(of:)).first,
      ]
    case .diskSlow where problem.subject != problem.node:
      candidates = [outage, first([.diskSlow], about: problem.node, on: problem.node)]
    case .databaseHeldBack, .databaseCopyFailed: candidates = [outage, linkFault(of: problem.node)]
    case .ingressUnheld: candidates = [quorum, sibling(.ingressFailed, .ingressAddressInUse), outage]
    case .ingressAddressInUse: candidates = []
    case .ingressFailed: candidates = [outage, local(.balancerFailed)]
    case .databaseMovePending: candidates = [outage, local(.outsideUnreachable)]
    case .serviceDegraded:
      candidates = [
        mismatch(of: problem.subject), unlocatedVolume(of: problem.subject),
        sharingFault(of: problem.subject),
        sibling(.volumesSplit, .servicePinned, .taskRestartLimit, .rolloutPaused, .taskUnplaceable),
        problem.subject.flatMap(awaitedRestore(of:)),
        lossOfTasks(of: problem),
      ]
    case .serviceDown:
      candidates = [
        sibling(.serviceDegraded),
        Self.drainedHost(ofGlobalSite: problem.subject, reader).flatMap(absence(of:)),
      ]
    case .serviceErrors, .hostDown:
      candidates = [
        problem.subject.flatMap(failedBackend(of:)),
        problem.code == .hostDown
          ? sibling(.serviceErrors) ?? first([.balancerFailed, .dataPathBroken, .linkCut]) : nil,
      ]
    case .volumesSplit, .taskRestartLimit, .rolloutPaused, .jobFailed, .jobKeepsFailing:
      candidates = [outage, mismatch(of: problem.subject)]
    case .jobWaiting:
      candidates = [
        outage, sibling(.volumesSplit), unlocatedVolume(of: problem.subject),
        sharingFault(of: problem.subject),
      ]
    case .mountFailed:
      candidates = [
        outage, databaseOutage(behind: problem.subject), local(.balancerFailed, .dataPathBroken), cut,
      ]
    case .sharingFailed:
      let volume = problem.subject.flatMap { reader.state.sharedVolumes[$0] }
      let origin = volume.flatMap(reader.state.copyingNode(of:))
      candidates = [
        outage, sibling(.mountFailed), origin.flatMap(outage(of:)), databaseOutage(behind: problem.subject),
      ]
    // This problem outlasts the loss of a node that has caused it, and has remedies of its own.
    case .serviceBeganEmpty: candidates = []
    case .servicePinned: candidates = [outage, local(.nodeDrained, .dockerUnavailable)]
    case .taskUnplaceable:
      candidates = [
        outage, sibling(.volumesSplit), taskHosts(of: problem).lazy.compactMap(absence(of:)).first,
      ]
    case .imageMissing: candidates = [outage, local(.nodeFailing, .imagePullFailed)]
    case .containerFailed, .imagePullFailed:
      let task = reader.state.tasks.values.first {
        $0.node == problem.node && $0.containerName == problem.subject
      }
      candidates = [
        outage, local(.dockerUnavailable, .dockerNetworkMissing, .nodeFailing),
        mismatch(of: task?.service.description),
        sharingFault(of: task?.service.description, on: problem.node),
      ]
    case .certificateNotIssued, .certificateExpiring: candidates = [sibling(.certificateOrderFailed)]
    case .cacheUnreachable: candidates = [outage, local(.varnishUnavailable)]
    case .cacheBehind: candidates = [outage, sibling(.cacheStale, .purgeFailed)]
    case .purgeFailed: candidates = [outage, sibling(.cacheUnreachable)]
    default: candidates = [outage]
    }
    return candidates.lazy.compactMap(\.self).first
  }

  /// The outage of a database or of another service in the service's stack.
  private func failedBackend(of service: String) -> Int? {
    let stack = service.prefix { $0 != "/" }
    let databases = status.databases.filter { $0.stack == stack }.map(\.name)
    return databases.lazy.compactMap { first([.databaseNotWritable, .databaseWritesBlocked], about: $0) }
      .first
      ?? problems.firstIndex { $0.code == .serviceDown && $0.subject?.hasPrefix(stack + "/") == true }
  }

  /// The problem of a volume that the service cannot mount.
  private func mismatch(of service: String?) -> Int? {
    service.flatMap { ServiceName($0) }.flatMap { reader.mismatch(of: $0, in: reader.state) }
      .flatMap { first([.volumeMismatch], about: $0.problem.subject, on: $0.node) }
  }

  private func unlocatedVolume(of service: String?) -> Int? {
    service.flatMap { ServiceName($0) }.flatMap { reader.unlocatedVolume(of: $0, in: reader.state) }
      .flatMap { first([.volumeUnlocated], about: $0.subject) }
  }

  /// The problem of a shared volume without which the service starts no task.
  private func sharingFault(of service: String?, on node: String? = nil) -> Int? {
    guard let name = service.flatMap({ ServiceName($0) }),
      let template = reader.state.services[name]?.specification.template
    else { return nil }
    if let source = reader.state.unfilledVolume(of: template) {
      return first([.sharingFailed], about: source)
    }
    let hosts = node.map { [$0] } ?? reader.state.tasks(of: name).map(\.node)
    return problems.firstIndex { problem in
      problem.code == .mountFailed && template.sharedSources.contains { $0 == problem.subject }
        && hosts.contains { $0 == problem.node }
    }
  }

  /// The problem that keeps the database of a shared volume from taking writes.
  private func databaseOutage(behind source: String?) -> Int? {
    source.flatMap { reader.state.sharedVolumes[$0] }
      .flatMap { first([.databaseNotWritable, .databaseWritesBlocked], about: $0.specification.database) }
  }

  /// The wait of a service's stack or of one of its volumes.
  private func awaitedRestore(of service: String) -> Int? {
    let template = ServiceName(service).flatMap { reader.state.services[$0]?.specification.template }
    let volumes = (status.volumes ?? []).filter { template?.mounts(anyOf: [$0.source]) == true }.map(\.name)
    let subjects = [String(service.prefix { $0 != "/" })] + volumes
    return subjects.lazy.compactMap { first([.restoreAwaited, .restoreOverdue], about: $0) }.first
  }

  /// The first problem with one of the codes, which are in the order of preference.
  private func first(_ codes: [ProblemCode], about subject: String? = nil, on node: String? = nil) -> Int? {
    for code in codes {
      let found = problems.firstIndex {
        $0.code == code && (subject == nil || $0.subject == subject) && (node == nil || $0.node == node)
      }
      if let found { return found }
    }
    return nil
  }

  /// The problem that says that a node is not heard.
  private func outage(of node: String) -> Int? {
    // A manager that is being replaced shares its name with its successor, which reports.
    let codes: [ProblemCode] =
      reader.freshReport(of: node) == nil ? [.nodeLost, .managerUnreachable] : [.nodeLost]
    return first(codes, about: node, on: node)
  }

  /// The problem that says that connections to a node stall or fail although it is heard.
  private func linkFault(of node: String?) -> Int? {
    node.flatMap {
      first([.nodeAddressMissing, .packetsDropped], on: $0) ?? first([.packetsDropped], about: $0)
        ?? cut(at: $0)
    }
  }

  /// A cut link that ends at the node.
  private func cut(at node: String?) -> Int? {
    node.flatMap { first([.linkCut], on: $0) ?? first([.linkCut], about: $0) }
  }

  /// The problem that says that a node takes no new work.
  private func absence(of node: String) -> Int? { outage(of: node) ?? first([.nodeDrained], on: node) }

  // MARK: The nodes behind a database's or a service's problem

  private func primary(of problem: Problem) -> String? {
    problem.subject.flatMap { reader.state.databases[$0]?.primary }
  }

  private func formerPrimary(of problem: Problem) -> String? {
    problem.subject.flatMap { reader.state.databases[$0] }.flatMap {
      $0.mode.isPromotion ? $0.members.last : nil
    }
  }

  /// The nodes that could hold the database's secondary.
  private func secondaryHosts(of problem: Problem) -> [String] {
    guard let database = problem.subject.flatMap({ reader.state.databases[$0] }) else { return [] }
    let zones = database.specification.zones.filter { $0 != database.primary.flatMap(reader.zone(of:)) }
    return reader.state.nodes.values.filter { $0.description.runsDatabases && zones.contains($0.zone) }
      .map(\.name)
  }

  /// The nodes that the service's constraints allow.
  private func taskHosts(of problem: Problem) -> [String] {
    guard let name = problem.subject.flatMap({ ServiceName($0) }), let service = reader.state.services[name]
    else { return [] }
    return reader.state.nodes.values.filter {
      $0.description.runsContainers && $0.satisfies(service.specification.placement.constraints)
    }.map(\.name)
  }

  /// The fault of a node, if such faults explain all of the service's tasks that are not ready.
  private func lossOfTasks(of problem: Problem) -> Int? {
    guard let name = problem.subject.flatMap({ ServiceName($0) }), let service = reader.state.services[name]
    else { return nil }
    let causes = reader.state.tasks(of: name).filter { !reader.isReady($0, service) }.map { task -> Int? in
      if let cause = outage(of: task.node) { return cause }
      return first([.dockerUnavailable, .balancerFailed], on: task.node)
        ?? first([.containerFailed], about: task.containerName) ?? predecessor(of: task).flatMap(outage(of:))
    }
    return causes.contains(nil) ? nil : causes.first ?? nil
  }

  /// The lost node whose task this one replaces: its last report has the slot, and the task was placed soon after.
  private func predecessor(of task: DesiredTask) -> String? {
    guard task.attempt == 0, let placed = reader.placedMilliseconds(task.id) else { return nil }
    return reader.view.reports.first { received in
      reader.state.nodes[received.report.description.name]?.health == .lost
        && placed <= reader.view.wallClockMilliseconds - Int64(received.age.milliseconds) + 60_000
        && received.report.tasks.contains { $0.isOf(task.service, slot: task.slot) }
    }?.report.description.name
  }
}
