import Cluster
import Manager

extension ViewReader {
  /// The single `stop-first` replicas that run without the data of an earlier task. Each is a problem until its file calls
  /// the data disposable or adopts the kept volume, or an operator has deleted that. A named volume at the path does not end
  /// the problem, because it lacks the data too.
  var emptyStarts: [Problem] {
    let volumes = view.reports.flatMap { entry in
      entry.report.anonymousVolumes.map { (node: entry.report.description.name, volume: $0) }
    }
    guard !volumes.isEmpty else { return [] }
    return state.services.compactMap { name, service in
      let own = volumes.filter { $0.volume.service == name && service.owns($0.volume) }
      guard !own.isEmpty, service.reliesOnOwnVolumes,
        let task = state.tasks.values.last(where: { $0.service == name && hasStarted($0) }),
        let loss = lostData(of: task, in: service, among: own)
      else { return nil }
      return Problem(
        .serviceBeganEmpty,
        """
        service \(name) runs on \(task.node) without \(loss.text); to keep such data, copy it into a named volume at that path; \
        if it is only a cache, set the label `\(Service.disposableVolumesLabel): "true"`; \
        `tercet volume ls` shows the kept files, and `tercet volume rm` deletes them
        """, subject: "\(name)", node: loss.node)
    }
  }

  private func hasStarted(_ task: DesiredTask) -> Bool {
    let report = view.reports.first { $0.report.description.name == task.node }?.report
    return report?.tasks.contains { $0.task == task.id && !$0.container.isEmpty } == true
  }

  private func lostData(
    of task: DesiredTask, in service: ServiceState, among volumes: [(node: String, volume: AnonymousVolume)]
  ) -> (text: String, node: String)? {
    let mounted = volumes.map(\.volume).filter { $0.task == task.id }
    let left = volumes.filter { node, volume in
      // A lost node's last report may be older than the first write.
      guard volume.isWritten || state.nodes[node]?.health == .lost, volume.slot == task.slot,
        state.nodes.has(node),
        let template = service.template(of: task.revision), !template.isInMemory(volume.target)
      else { return false }
      // The slot has continued with an earlier volume, although a task had worked with this one.
      if node != task.node, volume.isKept, volume.hasWorked { return true }
      return volume.firstTask < (mounted.first { $0.target == volume.target }?.firstTask ?? task.id)
    }
    if let (node, volume) = left.max(by: { $0.volume.task < $1.volume.task }) {
      let text =
        volume.isWritten
        ? "its data in \(volume.target), which is kept on \(node) in the anonymous volume \(volume.name)"
        : "the anonymous volume for \(volume.target), which is on \(node) and may hold data"
      return (text, node)
    }
    // A manager that has started since the node was lost has no report of it.
    guard !mounted.isEmpty, let data = service.data(ofSlot: task.slot),
      let node = data.node == task.node ? data.formerNode : data.node, state.nodes[node]?.health == .lost,
      !view.reports.contains(where: { $0.report.description.name == node })
    else { return nil }
    return ("its data in \(mounted[0].target), which is in an anonymous volume on \(node)", node)
  }
}

extension TaskTemplate {
  /// Whether a normalized path has a `tmpfs`, whose files are meant to be lost.
  fileprivate func isInMemory(_ target: String) -> Bool {
    hasOwnMount(at: target)
      && !mounts.contains { $0.kind != .temporary && AnonymousVolume.normalized($0.target) == target }
  }
}
