import Cluster
import MonitoringLabels

/// One entry of Prometheus' HTTP service discovery. Property names are the JSON keys.
package struct ScrapeTarget: Encodable {
  package var targets: [String]
  package var labels: [String: String]
}

extension ViewReader {
  /// The running tasks of services with the label `tercet.metrics.port`, at their addresses on the cluster network.
  package var scrapeTargets: [ScrapeTarget] {
    state.services.flatMap { name, service -> [ScrapeTarget] in
      let labels = MonitoringLabels(service.specification.labels)
      guard let port = labels.metricsPort else { return [] }
      return state.tasks(of: name).compactMap { task in
        guard let address = state.network?.interface(of: task.id)?.address,
          let phase = report(of: task.id)?.phase,
          phase != .preparing, !phase.hasEnded
        else { return nil }
        return ScrapeTarget(
          targets: ["\(address):\(port)"],
          labels: [
            "__metrics_path__": labels.metricsPath, "stack": name.stack, "service": name.description,
            "slot": String(task.slot), "node": task.node, "zone": zone(of: task.node) ?? "",
          ])
      }
    }
  }
}
