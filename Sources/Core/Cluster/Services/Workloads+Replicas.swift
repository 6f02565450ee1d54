// The number of a service's replicas, which either its stack file or an operator sets.

extension Workloads {
  mutating func scale(_ name: ServiceName, to replicas: Int) -> Outcome {
    guard let service = services[name] else { return .refused(reason: "there is no service \(name)") }
    guard (0...Service.maximumReplicas).contains(replicas) else {
      return .refused(reason: "replicas must be from 0 to \(Service.maximumReplicas), not \(replicas)")
    }
    guard service.specification.job == nil else {
      return .refused(reason: "\(name) is a job: start it with `tercet job run \(name)`")
    }
    switch service.specification.mode {
    case .global: return .refused(reason: "\(name) is global: it runs once on every node that fits")
    case .replicated(replicas): return .unchanged
    case .replicated:
      let origin: ReplicaOrigin? = log.level >= .keepsManualScales ? .scale : nil
      services.update(name) {
        $0.specification.mode = .replicated(replicas)
        $0.specification.replicaOrigin = origin
      }
      return .accepted
    }
  }

  /// Records that a stack file now names a number that is in force already. A deploy does not count that as a change.
  mutating func takeReplicaOrigins(of stack: Stack) {
    for service in stack.services {
      let name = ServiceName(stack: stack.name, service: service.name)
      guard let deployed = services[name]?.specification, deployed.mode == service.mode,
        deployed.replicaOrigin != service.replicaOrigin
      else { continue }
      services.update(name) { $0.specification.replicaOrigin = service.replicaOrigin }
    }
  }

  /// Marks the numbers that an operator may have set before scales were recorded, so that no deploy lowers them unasked.
  mutating func markUnknownReplicaOrigins() {
    for (name, service) in services where service.specification.job == nil {
      guard case .replicated(let count) = service.specification.mode, count > 1 else { continue }
      services.update(name) { $0.specification.replicaOrigin = .unknown }
    }
  }
}

extension ServiceMap {
  /// The stack with the numbers of replicas that a deploy puts in force.
  func keepingReplicas(in stack: Stack) -> Stack {
    var result = stack
    for (place, service) in stack.services.enumerated() where service.replicaOrigin != nil {
      result.services[place] = service.keepingReplicas(of: deployed(service.name, in: stack.name))
    }
    return result
  }

  /// One warning for each manual scale that a deploy of the stack undoes.
  public func undoneScales(by stack: Stack) -> [DeployWarning] {
    stack.services.compactMap { service in
      service.undoneScale(of: deployed(service.name, in: stack.name)).map {
        DeployWarning(.asWritten, "\(stack.name)/\(service.name): \($0)")
      }
    }
  }

  /// The deployed service. Nil also for a service that a deploy has removed, and that only hands its routes
  /// over.
  private func deployed(_ service: String, in stack: String) -> Service? {
    guard let state = self[ServiceName(stack: stack, service: service)], !state.isLeaving else { return nil }
    return state.specification
  }
}
