/// The source of a service's number of replicas, where that is not its stack file.
public enum ReplicaOrigin: UInt64, Hashable, Codable, Sendable {
  /// The stack file names no number. A deploy resolves this case, so no deployed service has it.
  case unstated = 0
  /// An operator has scaled the service.
  case scale = 1
  /// The number is from a release that did not record manual scales.
  case unknown = 2
}

extension Service {
  /// The number of replicas that a stack file without `replicas` keeps; nil if such a file gives the default.
  public var keptReplicas: Int? {
    guard replicaOrigin != nil, case .replicated(let count) = mode, count > 0 else { return nil }
    return count
  }

  /// The service as a deploy puts it in force. If its file names no replicas, a manual scale stays.
  public func keepingReplicas(of deployed: Service?) -> Service {
    var service = self
    if job != nil || mode == .global {
      service.replicaOrigin = nil
    } else if replicaOrigin == .unstated {
      service.replicaOrigin = nil
      guard let deployed, let count = deployed.keptReplicas else { return service }
      service.mode = .replicated(count)
      service.replicaOrigin = deployed.replicaOrigin
    }
    return service
  }

  /// Describes the manual scale that a deploy of this service undoes, with the edit that keeps it; nil if there is none.
  public func undoneScale(of deployed: Service?) -> String? {
    guard let deployed, deployed.replicaOrigin == .scale, case .replicated(let scaled) = deployed.mode,
      job == nil, case .replicated(let count) = keepingReplicas(of: deployed).mode, count != scaled
    else { return nil }
    let remedy =
      scaled == 0
      ? "write `replicas: 0` to keep a service stopped" : "a file without `replicas` keeps a scale"
    return "the deploy undoes the manual scale to \(scaled), and sets the replicas to \(count); \(remedy)"
  }
}
