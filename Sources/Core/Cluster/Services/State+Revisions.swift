// MARK: Rollback and restart by an operator

extension ServiceState {
  /// The revision that `tercet rollback` returns to; nil if there is none with another template or routed port.
  public var rollbackTarget: UInt64? {
    guard gate != .beforeFirstVersion, updatedService == nil,
      let target = rollbackRevision ?? previousRevision,
      keeps(target), differs(from: target)
    else { return nil }
    return target
  }

  /// Whether the current revision has another template or routed port than this one.
  public func differs(from other: UInt64) -> Bool {
    guard let former = place(of: other), let current = place(of: revision) else { return true }
    return revisions[former].template != revisions[current].template
      || specification.routes.changesPorts(of: revisions[former].routes)
  }
}

extension State {
  /// Why a service cannot run an earlier revision again; nil if it can. It applies to every rollback, and to a `Fallback`.
  public func obstacle(toReturning name: ServiceName, to revision: UInt64) -> String? {
    // Two services on one port would block every update of the load balancers.
    if let holder = ports.holder(ofPortsOf: revision, of: name) { return holder }
    if let reason = passwordObstacle(toReturning: name, to: revision) { return reason }
    return featureLevel >= .checksVolumesOnRollback ? separatedVolume(returning: name, to: revision) : nil
  }

  /// A rollback joins the old mounts with the new constraints, which no stack file has asked for.
  private func separatedVolume(returning name: ServiceName, to revision: UInt64) -> String? {
    guard let template = services[name]?.template(of: revision),
      template.mounts != services[name]?.specification.template.mounts
    else { return nil }
    var restored = services
    restored.update(name) { $0.restore(revision, template) }
    let before = storage.volumeHomes
    let after = VolumeHomes(nodes: nodes, services: restored, tasks: tasks, localVolumes: localVolumes)
    for volume in template.volumeNames(for: name) {
      for user in services.keys where before.missedHome(ofVolume: volume, for: user) == nil {
        guard let home = after.missedHome(ofVolume: volume, for: user) else { continue }
        return "\(user) would get a separate, empty \(volume), since its constraints exclude node \(home), "
          + "which has the data; deploy the earlier version with constraints that fit"
      }
    }
    guard featureLevel >= .checksUnwrittenVolumesOnRollback else { return nil }
    for volume in template.volumeNames(for: name) {
      let known = before.usersKeptApart(from: name, volume: volume)
      let apart = after.usersKeptApart(from: name, volume: volume)
      guard let other = apart.first(where: { !known.contains($0) }) else { continue }
      return "\(name) and \(other) would each get a separate \(volume), since no node fits both; "
        + "deploy the earlier version with constraints that fit"
    }
    return nil
  }

  /// Returns to the previous template under the rollback policy. Tasks that still run it stay. The services that wait
  /// for its command return too.
  mutating func rollBack(_ name: ServiceName) -> Outcome {
    guard var service = services[name] else { return .refused(reason: "there is no service \(name)") }
    if service.isReturning { return .unchanged }
    guard let target = service.rollbackTarget, let template = service.template(of: target) else {
      return .refused(reason: "\(name) has no earlier version to roll back to; deploy the one that you want")
    }
    if let obstacle = obstacle(toReturning: name, to: target) {
      return .refused(reason: "\(name) cannot roll back: \(obstacle)")
    }
    // As in Docker, a second rollback undoes the first; but never to a version that did not finish rolling out.
    let hasFinished = service.wait == nil && service.rollout?.phase ?? .completed == .completed
    service.rollbackRevision = hasFinished ? service.revision : nil
    if featureLevel >= .restartsFormerVersions {
      service.fallback = Fallback(revision: hasFinished ? service.revision : target)
    }
    service.rollout = Rollout(from: service.revision, to: target, phase: .rollingBack(.requested))
    service.previousRevision = target
    service.gate = .open
    service.restore(target, template)
    // An earlier version of a migration must not run on the migrated data.
    if service.wait.take() != nil || service.isAwaitedJob {
      jobs.update(name) { $0.withdrawDeploy(returningTo: target) }
    }
    services[name] = service
    tls.retireUnusedCertificates()
    for (other, state) in services
    where other.stack == name.stack && state.wait?.services.contains(name.service) == true {
      // One without an earlier version goes on waiting.
      if !workloads.isRepeating(other) { _ = rollBack(other) }
    }
    return .accepted
  }
}
