// MARK: Rollback and restart by an operator

extension ServiceState {
  /// The revision that `tercet rollback` returns to; nil if there is none with another template or routed port.
  public var rollbackTarget: UInt64? {
    guard gate != .beforeFirstVersion, updatedService == nil,
      let target = rollbackRevision ?? previousRevision,
      let old = template(of: target),
      old != template(of: revision) || specification.routes.changesPorts(of: routes(of: target))
    else { return nil }
    return target
  }
}

extension State {
  /// Returns to the previous template under the rollback policy. Tasks that still run it stay. The services that wait
  /// for its command return too.
  mutating func rollBack(_ name: ServiceName) -> Outcome {
    guard var service = services[name] else { return .refused(reason: "there is no service \(name)") }
    if case .rollingBack? = service.rollout?.phase { return .unchanged }
    guard let target = service.rollbackTarget, let template = service.template(of: target) else {
      return .refused(reason: "\(name) has no earlier version to roll back to; deploy the one that you want")
    }
    if let holder = ports.holder(ofPortsOf: target, of: name) {
      return .refused(reason: "\(name) cannot roll back: \(holder)")
    }
    // As in Docker, a second rollback undoes the first; but never to a version that did not finish rolling out.
    let hasFinished = service.wait == nil && service.rollout?.phase ?? .completed == .completed
    service.rollbackRevision = hasFinished ? service.revision : nil
    service.rollout = Rollout(from: service.revision, to: target, phase: .rollingBack(.requested))
    (service.previousRevision, service.gate) = (target, .open)
    service.restore(target, template)
    if service.wait.take() != nil { jobs.update(name) { $0.withdrawDeploy(returningTo: target) } }
    services[name] = service
    tls.retireUnusedCertificates()
    for (other, state) in services
    where other.stack == name.stack && state.wait?.services.contains(name.service) == true {
      // One without an earlier version goes on waiting.
      _ = rollBack(other)
    }
    return .accepted
  }
}
