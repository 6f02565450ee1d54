import APIDocuments
import Cluster
import Manager

extension ViewReader {
  /// The containers that still run although their tasks were removed, of all stacks or of one.
  func orphans(ofStack stack: String?) -> [OrphanStatus] {
    var orphans: [OrphanStatus] = []
    for node in state.nodes.keys {
      for task in freshReport(of: node)?.tasks ?? [] where isOrphan(task) {
        let service = task.identity?.service ?? state.services.keys.first { task.isOf($0) }
        guard stack == nil || service?.stack == stack else { continue }
        orphans.append(status(ofOrphan: task, of: service, on: node))
      }
    }
    return orphans.sorted { $0.container < $1.container }
  }

  /// A node that is ahead of this manager also reports tasks that the state does not have yet.
  private func isOrphan(_ task: TaskReport) -> Bool {
    !task.phase.hasEnded && state.tasks[task.task] == nil && task.task.placedAt <= state.appliedIndex
  }

  private func status(ofOrphan task: TaskReport, of service: ServiceName?, on node: String) -> OrphanStatus {
    var status = OrphanStatus(
      id: task.task.description, container: task.name, node: node, serving: task.getsTraffic)
    status.service = service?.description
    if task.isHung { status.hung = true }
    if freshReport(of: node)?.lacksEngine ?? false { status.unconfirmed = true }
    guard let identity = task.identity else { return status }
    status.slot = identity.slot
    status.revision = identity.revision
    status.image = state.services[identity.service]?.template(of: identity.revision)?.image
    return status
  }
}
