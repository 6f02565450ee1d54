import Cluster
import Timing

// MARK: Tasks with shared volumes

extension ServiceReconciler {
  /// Whether the node serves all shared volumes of a task. If it cannot mount one, the launch fails, and the leader
  /// prefers another node.
  mutating func hasSharedVolumes(
    of template: TaskTemplate, for task: DesiredTask, _ pass: Pass, _ state: State
  ) -> Bool {
    guard state.unfilledVolume(of: template) == nil else { return false }
    for source in template.sharedSources {
      let mount = pass.facts.sharedMounts?.first { $0.id == state.sharedVolumes[source]?.mountID }
      guard mount?.condition != .ready else { continue }
      if mount == nil, let reason = pass.facts.mountRefusals[source] {
        let message: FailureText = "volume \(source) cannot be mounted: \(reason)"
        handle(.launchFailed(message), of: task.id)
        noteFault(with: template.imageKey, message, at: pass.now)
      }
      return false
    }
    return true
  }

  /// A container keeps a dead mount for good, and its open files have lost their unwritten data. So it ends like a
  /// crashed one, and the leader replaces its task.
  func killContainersWithoutMount(_ pass: Pass, _ desired: inout [Action]) {
    guard let containers, let mounts = pass.facts.sharedMounts else { return }
    let alive = mounts.filter { $0.condition != .failed }.map(\.instance)
    for container in containers
    where container.condition == .running && !container.sharedMounts.allSatisfy(alive.contains) {
      if case .stopping? = records[container.task]?.stage { continue }
      desired.append(.killTask(container.task, containerName: container.name))
    }
  }

  /// The orphans that the engine has failed to stop.
  var unstoppableTasks: [TaskID] { records.compactMap { $1.stage == .stopping(hasFailed: true) ? $0 : nil } }
}
