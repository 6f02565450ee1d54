import APIDocuments

/// The first orders of a stack's routes have ended, and every node serves the results.
struct RoutesGoal: Goal {
  let index: UInt64

  func progress(in report: ProgressReport) -> Progress {
    let routes = report.routes ?? []
    return routes.contains(where: \.awaitsOrder) ? .moving : routes.loading
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    let routes = report.routes ?? []
    let orders = routes.hosts.filter(\.awaitsOrder).map {
      ProgressDisplay.Item(name: $0.host, text: "ordering its certificate")
    }
    return orders + routes.loadingItems
  }

  func warnings(in report: ProgressReport) -> [String] {
    let all = (report.routes ?? []).hosts.compactMap { route -> String? in
      guard let fault = route.fault, route.obstacle == nil else { return route.delay }
      let error = report.certificates?.first { $0.name == route.certificate }?.lastError
      let reason = route.awaitsOrder ? "; its order has not ended" : error.map { "; its order failed \($0)" }
      return "\(fault), so browsers refuse the site\(reason ?? ""); see `tercet status`"
    }
    return all.count <= 10 ? all : all.prefix(9) + ["and so on for \(all.count - 9) more hosts"]
  }
}

extension [RouteStatus] {
  /// Whether their former services are relieved.
  var handovers: Progress {
    for route in self {
      guard let handover = route.handover, !handover.switched else { continue }
      return .halted(
        "\(route.url) is still served by \(handover.from), because no task of \(route.service) listens on all "
          + "ports of its routes; see `tercet status`")
    }
    return contains { $0.handover != nil } ? .moving : .done
  }

  /// Whether the nodes serve them with their present certificates. Loading takes longer with many hosts or on a busy
  /// machine, so only a node's fault halts it.
  var loading: Progress {
    if contains(where: { $0.certificateState == .pending }) { return .moving }
    if let reason = first(where: { $0.obstacle != nil })?.delay { return .halted(reason) }
    return allSatisfy(\.pendingNodes.isEmpty) ? .done : .moving
  }

  /// One line for all routes while a node lacks any of them.
  var loadingItems: [ProgressDisplay.Item] {
    let nodes = Set(flatMap(\.pendingNodes)).sorted()
    guard !nodes.isEmpty else { return [] }
    return [ProgressDisplay.Item(name: "routes", text: "loading on \(nodes.joined(separator: ", "))")]
  }
}

extension RouteStatus {
  fileprivate var delay: String? {
    guard !pendingNodes.isEmpty else { return nil }
    return
      "HAProxy on \(pendingNodes.joined(separator: ", ")) has not loaded the routes or the certificate of "
      + "\(host)\(obstacle.map { ": \($0)" } ?? " yet"); see `tercet status`"
  }
}
