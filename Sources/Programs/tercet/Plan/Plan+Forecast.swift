import APIDocuments
import Cluster

extension Plan {
  /// Adds the updates, runs and downtimes that the cluster has found in its dry run. Some of them follow from the
  /// cluster's state, so that a comparison of the files shows no change.
  mutating func addEffects(of forecast: PlacementForecast) {
    for name in forecast.updates ?? [] where name.hasPrefix(stack + "/") && place(ofService: name) == nil {
      addService(name, effect: "its update begins again")
    }
    if isEmpty {
      for name in forecast.runs ?? [] { addService(name, effect: "it runs again") }
    }
    for downtime in forecast.downtime ?? [] {
      if place(ofService: downtime.service) == nil {
        addService(downtime.service, effect: "it uses a secret, a config or a volume that changes")
      }
      if let place = place(ofService: downtime.service) { changes[place].downtime = downtime.reason }
    }
  }

  /// - Parameter name: `stack/service`.
  private func place(ofService name: String) -> Int? {
    let shown = shownName(of: name)
    return changes.firstIndex { $0.kind == .service && $0.name == shown }
  }

  private mutating func addService(_ name: String, effect: String) {
    let shown = shownName(of: name)
    let place = changes.firstIndex { $0.kind != .service || $0.name > shown } ?? changes.count
    changes.insert(Change(kind: .service, name: shown, action: .change, keys: [], effect: effect), at: place)
  }

  /// Only the service of another stack is shown with its stack.
  private func shownName(of name: String) -> String { String(name.trimmingPrefix(stack + "/")) }
}
