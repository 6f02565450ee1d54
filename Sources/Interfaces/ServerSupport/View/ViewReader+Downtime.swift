import APIDocuments
import Cluster
import Control

extension ViewReader {
  /// Puts a downtime into words, with its remedy.
  ///
  /// - Parameter trial: the state right after the deploy.
  func describe(_ downtime: Downtime, in trial: State) -> PlacementForecast.Downtime {
    let name = downtime.service
    func finding(_ port: Port?, _ reason: String) -> PlacementForecast.Downtime {
      .init(service: name.description, port: port?.published, reason: reason)
    }
    switch downtime.kind {
    case .allTasks:
      return finding(nil, reasonForStoppingAllTasks(of: name, in: trial))
    case .port(let port):
      return finding(port, "port \(port.number) is down until a new task is ready")
    case .portOnNodes(let port):
      return finding(port, "port \(port.number) is down on each node while its task there is replaced")
    case .renumberedPort(let port, let former):
      return finding(
        port,
        "port \(former) closes before port \(port.number) opens; to avoid that, publish both in one deploy, "
          + "and remove \(former) in the next")
    }
  }

  private func reasonForStoppingAllTasks(of name: ServiceName, in trial: State) -> String {
    let before = state.services[name]
    let isSingle = before.map { state.desiredTasks(of: $0) == 1 } ?? false
    let fact =
      isSingle
      ? "its only task stops before the new one is ready" : "all of its tasks stop before a new one is ready"
    guard let before, let service = trial.services[name], service.replacement.order == .stopFirst else {
      return fact
    }
    let count = trial.desiredTasks(of: service)
    if count > 1 {
      let isAllAtOnce = service.revision != before.revision && service.replacement.stopsAll(of: count)
      return isAllAtOnce ? "\(fact); lower `update_config.parallelism`" : fact
    }
    let template = service.specification.template
    if template.ports.contains(where: { $0.mode == .host }) || service.givesUpHostPort {
      return "\(fact); a port with `mode: host` allows no other order"
    }
    // No order helps a global service that leaves its node, or a volume that is being shared.
    guard service.revision != before.revision || service.specification.mode != .global,
      !template.mounts.contains(where: { trial.sharedVolumes[$0.source]?.fill != nil })
    else { return fact }
    let condition =
      template.sharesVolume(with: before.specification.template)
      ? ", if two containers may share its volumes" : ""
    return "\(fact); `update_config.order: start-first` avoids that\(condition)"
  }
}

extension UpdatePolicy {
  /// Whether an update of so many tasks stops the last of them before a new one is ready.
  func stopsAll(of tasks: Int) -> Bool {
    order == .stopFirst && (parallelism == 0 || parallelism >= tasks)
  }
}

extension Port {
  fileprivate var number: String { transport == .tcp ? "\(published)" : "\(published)/\(transport)" }
}
