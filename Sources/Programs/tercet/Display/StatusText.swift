import APIDocuments
import Cluster

/// The text of `tercet status`: within 80 columns, problems first.
struct StatusText {
  let status: ClusterStatus
  let terminal: Terminal
  let showsNodes: Bool
  let isVerbose: Bool

  var text: String {
    ([head]
      + [
        showsNodes ? managers : "", showsNodes ? workers : "", (status.ingresses ?? []).table, routes,
        services,
        JobText.overview(status.jobs ?? []),
        databases, (status.sharedVolumes ?? []).table,
        status.databases.backupTable(with: status.volumes ?? [], cluster: status.clusterBackup), moves,
        operations,
        caches, recoverability,
      ].filter { !$0.isEmpty })
      .joined(separator: "\n")
  }

  private var head: String {
    let leader = status.leader.map { "led by \($0.name) (zone \($0.zone))" } ?? "without a leader"
    let title = "\(status.cluster), \(leader), term \(status.term), index \(status.commitIndex)\n"
    let warning = status.redundancy?.warning.map { [terminal.paint($0.escapingControls, .yellow)] } ?? []
    return title
      + (ProblemText(status: status, terminal: terminal, isVerbose: isVerbose).lines + warning).map {
        $0 + "\n"
      }.joined()
  }

  private var recoverability: String {
    guard let verdict = status.recoverability else { return "" }
    return (isVerbose ? verdict.lines : [verdict.briefLine]).map { $0.escapingControls + "\n" }.joined()
  }

  private var managers: String {
    let hasProbes = status.nodes.contains { $0.reachesOutside != nil }
    var table = TextTable(
      ["manager", "zone", "state", "applied", "availability"] + (hasProbes ? ["outside"] : []))
    for manager in status.managers {
      let node = status.nodes.first { $0.name == manager.name }
      let state =
        manager.diagnostic != nil
        ? "quarantined"
        : !manager.reachable ? "unreachable" : manager.name == status.leader?.name ? "leader" : "ready"
      let outside = node?.reachesOutside.map { $0 ? "reachable" : "unreachable" } ?? "-"
      let cells = [
        manager.name, manager.zone, state, manager.appliedIndex.map(String.init) ?? "-",
        node.map { $0.health == .lost ? "lost" : $0.availability == .drained ? "drained" : "active" }
          ?? "-",
      ]
      table.add(cells + (hasProbes ? [outside] : []))
    }
    return table.text + "\n"
  }

  private var workers: String {
    let workers = status.nodes.filter { $0.isWorker == true }
    guard !workers.isEmpty else { return "" }
    var table = TextTable(["worker", "zone", "state"])
    for node in workers {
      table.add([
        node.name, node.zone,
        node.availability == .drained && node.health == .ready ? "drained" : "\(node.health)",
      ])
    }
    return table.text + "\n"
  }

  /// Of many routes, those with a fault come first.
  private var routes: String {
    guard let all = status.routes, !all.isEmpty else { return "" }
    let shown =
      all.count <= 20
      ? all[...] : (all.filter { $0.fault != nil } + all.filter { $0.fault == nil }).prefix(19)
    var table = TextTable(["route", "service", "certificate"])
    for route in shown {
      let state = route.certificateState == .selfSigned ? "self-signed" : route.certificateState.description
      let nodes = route.pendingNodes.isEmpty ? "" : ", not on " + route.pendingNodes.joined(separator: ", ")
      let former = route.handover.map { ", still served by \($0.from)" } ?? ""
      let limits = [
        route.hasPassword.map { _ in "password" }, route.allowedNetworks.map { _ in "allowed networks" },
      ]
      let target = (["\(route.service):\(route.port)"] + limits.compactMap(\.self)).joined(separator: ", ")
      table.add([
        route.url, (route.redirectsTo.map { "redirects to \($0)" } ?? target) + former, state + nodes,
      ])
    }
    return table.text + "\n"
      + (shown.count < all.count ? "… and \(all.count - shown.count) more; see --json\n" : "")
  }

  private var services: String {
    let services = status.servicesWithoutJobs
    guard !services.isEmpty else { return "" }
    var table = TextTable(["service", "ready", "rollout"])
    for service in services {
      let unknown = service.unknown.map { ", \($0) unknown" } ?? ""
      let orphans = service.orphans.map { ", \($0) removed but running" } ?? ""
      table.add([
        service.name, "\(service.serving)/\(service.desired)\(unknown)\(orphans)",
        service.rollout?.phase.words ?? "-",
      ])
    }
    return table.text + "\n"
  }

  private var databases: String {
    guard !status.databases.isEmpty else { return "" }
    var table = TextTable(["database", "mode", "primary", "secondary", "writes"])
    for database in status.databases {
      table.add([
        database.name, "\(database.mode)", database.primary ?? "-", database.secondary ?? "-",
        database.writable ? "yes" : database.primaryUnheard == true ? "unknown" : "no",
      ])
    }
    return table.text + "\n"
  }

  /// The table of the operations, without those that another table shows.
  private var operations: String {
    (status.operations ?? []).filter { ![.rollout, .jobRun, .volumeMove, .drain].contains($0.knownKind) }
      .table()
  }

  private var moves: String {
    guard let moves = status.moves else { return "" }
    var table = TextTable(["moving", "from", "to", "progress"])
    for move in moves {
      table.add([move.services.joined(separator: ", "), move.from, move.to, move.message])
    }
    return table.text + "\n"
  }

  private var caches: String {
    guard !status.caches.isEmpty else { return "" }
    var table = TextTable(["cache", "node", "state", "pending"])
    for cache in status.caches {
      table.add([
        cache.name, cache.node, cache.state(unheard: status.unheard),
        (cache.lag.map { $0 == 1 ? "1 purge" : "\($0) purges" } ?? "everything")
          + (cache.lag == 0 ? "" : ", oldest \(cache.age)"),
      ])
    }
    return table.text + "\n"
  }
}
