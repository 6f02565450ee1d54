package import Cluster

/// The labels by which a node knows its own containers, networks and volumes.
package enum Labels {
  static let cluster = "tercet.cluster"
  static let task = "tercet.task"
  static let service = "tercet.service"
  static let stack = "tercet.stack"
  static let slot = "tercet.slot"
  static let node = "tercet.node"
  static let revision = "tercet.revision"
  /// The ID of a one-off container, which has no `task` label.
  static let oneOff = "tercet.one-off"
  /// The ID of the image that a container only exists to hold.
  static let holds = "tercet.holds"
  /// The numbers of the files in the task's secret directory that are configs, separated by commas.
  static let configs = "tercet.configs"
  /// The names of the anonymous volumes that the container has from its predecessor, separated by commas.
  static let inheritedVolumes = "tercet.inherited-volumes"
  /// The `MountObservation.instance` of each shared volume that the container binds, separated by commas.
  static let sharedMounts = "tercet.shared-mounts"
  /// The name of a container that only exists to give an image's files to a shared volume.
  static let imageFiles = "tercet.image-files"

  /// A container's labels: the service's own, and Tercet's, which win.
  package static func container(_ launch: TaskLaunch) -> [String: String] {
    var labels = Dictionary(uniqueKeysWithValues: launch.template.labels.map { ($0.name, $0.value) })
    labels[cluster] = launch.cluster
    labels[task] = launch.task.id.description
    labels[service] = launch.task.service.service
    labels[stack] = launch.task.service.stack
    labels[slot] = String(launch.task.slot)
    labels[node] = launch.task.node
    labels[revision] = String(launch.task.revision)
    let numbers = launch.secrets.indices.filter { launch.secrets[$0].mount.id.kind == .config }
    labels[configs] = numbers.isEmpty ? nil : numbers.map(String.init).joined(separator: ",")
    // Without a value here, an image's own label could pass a named volume off as an anonymous one.
    labels[inheritedVolumes] = launch.inheritableVolumes.map(\.name).joined(separator: ",")
    // Neither a stack nor an image may claim a mount. The engine sets the instances that it binds.
    labels[sharedMounts] = ""
    return labels
  }

  static func sharedMounts(in labels: [String: String]) -> [String] {
    (labels[sharedMounts] ?? "").split(separator: ",").map(String.init)
  }

  /// The names in the label `inheritedVolumes`. A container of an earlier release may have that label from its image, so
  /// only names that Docker gives to anonymous volumes count.
  static func inheritedVolumes(in text: String?) -> [String] {
    let names: [String] = (text ?? "").split(separator: ",").map(String.init)
    return names.filter { $0.count == 64 && $0.allSatisfy(\.isHexDigit) }
  }

  /// The labels by which the node knows a one-off container.
  package static func ofOneOff(_ id: TaskID, cluster name: String) -> [String: String] {
    [cluster: name, oneOff: id.description]
  }

  /// The name that Tercet gave a container with these labels (`Task.containerName`). A manual copy, as from
  /// `docker commit`, has the same labels but another name.
  static func containerName(_ labels: [String: String]) -> String {
    "\(labels[stack] ?? "")_\(labels[service] ?? "").\(labels[slot] ?? "").\(labels[task] ?? "")"
  }

  /// The containers of every release have these labels. A container with a damaged one must still be observed.
  static func identity(_ labels: [String: String]) -> TaskIdentity {
    TaskIdentity(
      service: ServiceName(stack: labels[stack] ?? "", service: labels[service] ?? ""),
      slot: labels[slot].flatMap { Int($0) } ?? 0, revision: labels[revision].flatMap { UInt64($0) } ?? 0)
  }

  /// The labels of networks and volumes, which outlive a container.
  static func shared(_ launch: TaskLaunch) -> [String: String] {
    [cluster: launch.cluster, stack: launch.task.service.stack]
  }

  static func taskID(_ text: String?) -> TaskID? {
    text.flatMap { UInt64($0, radix: 36) }.map { TaskID($0) }
  }
}
