import APIClient
import APIDocuments
import Cluster

extension Service {
  func replacesTasks(of deployed: Service) -> Bool {
    template != deployed.template || routes.changesPorts(of: deployed.routes)
  }

  /// The update policy as the cluster applies it.
  var effectiveUpdate: UpdatePolicy { ServiceState(specification: self, revision: 0).replacement }

  /// The effect of writing or omitting the default `order: stop-first`; nil if that has not changed, or does not matter.
  func effectOfWrittenOrder(replacing deployed: Service) -> String? {
    guard update.isStopFirstWritten != deployed.update.isStopFirstWritten,
      update.order == deployed.update.order,
      isSingle, job == nil
    else { return nil }
    return update.isStopFirstWritten
      ? "no task is replaced; `order: stop-first` now also applies when its task fails or moves"
      : "no task is replaced; the file no longer asks for `order: stop-first` when its task fails or moves"
  }

  /// Why no task runs for a part of the update, with the remedy; nil if one always does.
  ///
  /// - Parameter nodes: the number of tasks of a global service; nil if it is not known.
  func downtime(replacing deployed: Service, onNodes nodes: Int?) -> String? {
    guard job == nil, deployed.job == nil, replacesTasks(of: deployed), effectiveUpdate.order == .stopFirst,
      mode != .replicated(0), deployed.mode != .replicated(0)
    else { return nil }
    let count = if case .replicated(let replicas) = mode { replicas } else { nodes ?? .max }
    guard update.parallelism == 0 || update.parallelism >= count else { return nil }
    guard count == 1 else {
      return "all of its tasks stop before a new one is ready; lower `update_config.parallelism`"
    }
    let remedy =
      if template.ports.contains(where: { $0.mode == .host }) {
        "a port with `mode: host` allows no other order"
      } else if template.sharesVolume(with: deployed.template) {
        "`update_config.order: start-first` avoids that, if two containers may share its volumes"
      } else {
        "`update_config.order: start-first` avoids that"
      }
    return "its only task stops before the new one is ready; \(remedy)"
  }
}

extension Stack {
  /// The number of tasks of each global service of a deployed stack, by the service's name.
  func globalTasks(_ client: OperatorClient) async throws -> [String: Int] {
    let global = services.filter { $0.mode == .global }
    guard !global.isEmpty else { return [:] }
    let known = try await client.status(isCurrent: true).services
    return global.reduce(into: [:]) { counts, service in
      counts[service.name] = known.first { $0.name == "\(name)/\(service.name)" }?.desired
    }
  }
}
