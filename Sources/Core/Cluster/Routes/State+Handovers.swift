extension State {
  /// Deploys a stack together with the removed services whose routes it gives to others. Those services leave when
  /// their handovers end.
  mutating func deployWithHandovers(_ stack: Stack, time: Int64) -> Outcome {
    let leaving = featureLevel >= .handsOverRoutes ? predecessors(in: stack) : []
    guard !leaving.isEmpty else { return deployWithCertificates(stack, time: time) }
    var both = stack
    both.services = (stack.services + leaving).sorted { $0.name < $1.name }
    // A successor may need a port or a name of theirs.
    guard !deployWithCertificates(both, time: time).isRefused else {
      return deployWithCertificates(stack, time: time)
    }
    for service in leaving {
      services.update(ServiceName(stack: stack.name, service: service.name)) { $0.isLeaving = true }
    }
    return .accepted
  }

  /// Without their routes.
  private func predecessors(in stack: Stack) -> [Service] {
    let hosts = Set(stack.services.flatMap(\.routes).map(\.host))
    return services.compactMap { name, state in
      var service = state.specification
      guard name.stack == stack.name,
        (service.routes + state.keptRoutes.map(\.route)).contains(where: { hosts.contains($0.host) }),
        !stack.services.contains(where: { $0.name == name.service }), state.mayRun(beside: stack, secrets)
      else { return nil }
      service.endpoint?.routeTLS = nil
      service.setRoutes([])
      return service
    }
  }

  /// The routes' pass.
  ///
  /// - Parameter old: from before the entry; nil if that cannot change a route.
  mutating func followRoutes(after old: Certificates?, time: Int64) {
    if spareCertificates.contains(where: { $0.endMilliseconds < time }) {
      spareCertificates.removeAll { $0.endMilliseconds < time }
    }
    guard let old, old.services.routedService != nil || !spareCertificates.isEmpty else { return }
    let new = tls
    spareCertificates.follow(new, after: old, time: time)
    if featureLevel >= .keepsEveryPath {
      services.keepRoutes(of: old.services, at: appliedIndex)
    } else {
      services.keepReleasedRoutes(of: old.services, at: appliedIndex)
    }
    removeRelievedServices()
  }

  mutating func handOver(_ routes: [KeptRoute], of name: ServiceName) -> Outcome {
    defer { removeRelievedServices() }
    return services.handOver(routes, of: name, at: featureLevel)
  }

  private mutating func removeRelievedServices() {
    for (name, service) in services where service.isLeaving && service.keptRoutes.isEmpty {
      workloads.removeService(name)
      allocateAddresses()
      updateMembership(ofStack: name.stack)
    }
  }
}

extension ServiceState {
  /// Whether a removed service can stay for a while: it shares no data with a successor, takes no room from one, and
  /// holds on to no privilege or secret that the deploy withdraws.
  fileprivate func mayRun(beside stack: Stack, _ secrets: SecretMap) -> Bool {
    let template = specification.template
    // A deploy retries a paused rollout.
    guard rollout?.isPaused != true, template.resources.reservedNanoCPUs == 0,
      template.resources.reservedMemoryBytes == 0
    else { return false }
    let defined = (stack.secrets ?? []).map(\.id) + stack.certificateFiles
    return (specification.effects + template.effects(inStack: stack.name) { VolumeName($0) }).allSatisfy {
      switch $0 {
      case .hostPrivilege, .writesSwarmAPI, .volume(_, true): false
      case .readsSecret(let id): secrets[id]?.stack != stack.name || defined.contains(id)
      default: true
      }
    }
  }
}

extension Intent {
  /// Whether it may change a route, or a certificate that a route's label names.
  package var mayChangeRoutes: Bool {
    switch self {
    case .deploy, .edit, .remove, .rollBack, .rollBackStack, .rollout, .completeRollouts, .secret(.create):
      true
    default: false
    }
  }
}
