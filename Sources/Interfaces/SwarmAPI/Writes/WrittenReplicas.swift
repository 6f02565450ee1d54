internal import Cluster

/// Decides a service's `ReplicaOrigin` for an update.
///
/// `docker stack deploy` sends no number if the file has none. `Schema` fills in the default, so this type reads the
/// request's own body.
struct WrittenReplicas {
  private let isFromStackFile: Bool
  private let deployed: Service
  /// The number of a manual scale that the request leaves in force; nil if the request's own number counts.
  let kept: Int?

  init(body: JSON, isFromStackFile: Bool, deployed: Service) {
    func member(_ name: String, of object: JSON?) -> JSON? {
      object?.members.first { $0.key.lowercased() == name && $0.value != .null }?.value
    }
    let mode = member("mode", of: body)
    let isOfOtherMode = ["global", "globaljob", "replicatedjob"].contains { member($0, of: mode) != nil }
    let isStated = isOfOtherMode || member("replicas", of: member("replicated", of: mode)) != nil
    self.isFromStackFile = isFromStackFile
    self.deployed = deployed
    kept = isFromStackFile && !isStated ? deployed.keptReplicas : nil
  }

  /// A number that changes outside a stack's deployment is a manual scale.
  func origin(of updated: Service) -> ReplicaOrigin? {
    if isFromStackFile { return kept == nil ? nil : deployed.replicaOrigin }
    return updated.mode == deployed.mode ? deployed.replicaOrigin : .scale
  }

  /// The warning for a deployment that undoes a manual scale.
  func warning(for updated: Service, named name: ServiceName) -> DeployWarning? {
    guard isFromStackFile, let text = updated.undoneScale(of: deployed) else { return nil }
    return DeployWarning(.asWritten, "\(name.swarmName): \(text)")
  }
}
