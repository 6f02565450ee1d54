public import WireFormat

// Each node has its own copy of a named volume. So replicas that need the same files must run on one node, and that
// ends their failover. Only the stack file may choose between the two.

/// The placement of a service with several replicas that need the same files in a named volume.
public enum ReplicaPlacement: UInt64, Hashable, Sendable {
  /// All replicas run at the data, as a single replica does.
  case pinned = 1
  /// The replicas may already have data on several nodes, so they keep their places and their failover.
  case split = 2
}

extension ReplicaPlacement: WireRepresentable {}

extension Storage {
  /// Whether the stack file has asked for a copy of the volume on each node, or for each replica.
  public func isMeantToDiffer(_ source: String) -> Bool {
    if source.contains("{"), source.contains(".Task.") || source.contains(".Node.") { return true }
    return volumes.backedUp(source: source) == nil
      && volumes.values.contains { $0.specification.source == source }
  }

  /// Whether the volume has `x-shared`, and is still local. Its replicas run at the data until the copy has ended.
  func isBeingShared(_ source: String) -> Bool {
    sharedVolumes[source].map { !$0.isInForce && !$0.isDeleted } ?? false
  }

  /// The template's named volumes in which all replicas have to see the same files; none for a single replica.
  private func commonVolumes(of name: ServiceName, in template: TaskTemplate) -> [Mount] {
    guard let service = services[name]?.specification, service.mode != .global, !service.isSingle,
      !service.isMovable
    else { return [] }
    return template.mounts.filter { mount in
      guard mount.kind != .bind, mount.isLocalStorage, !isMeantToDiffer(mount.source) else { return false }
      return !mount.isReadOnly || hasHome(mount.source) || hasWriterWithOneCopy(mount.source)
    }
  }

  private func hasHome(_ name: String) -> Bool {
    localVolumes[name]?.homes.contains { $0.role == .sole } ?? false
  }

  /// A global or movable writer fills the volume on each node, so readers find files everywhere.
  private func hasWriterWithOneCopy(_ source: String) -> Bool {
    guard !Placeholder.differsByService(source) else { return false }
    return services.users(of: [source], writing: true).contains { name in
      guard let writer = services[name]?.specification, services.updatedService(of: name) == nil else {
        return false
      }
      return writer.mode != .global && !writer.isMovable
    }
  }

  /// A node counts even while it is lost or drained.
  private func fitsSeveralNodes(_ name: ServiceName) -> Bool {
    nodes.values.count { $0.description.runsContainers && services.fits(name, on: $0) } > 1
  }

  /// A volume for which the service's file has chosen neither one node nor a copy on each; nil if there is none. Without
  /// constraints the file has not chosen, even in a cluster of one machine.
  func undecidedVolume(of name: ServiceName) -> String? {
    guard let service = services[name]?.specification,
      let mount = commonVolumes(of: name, in: service.template).first(where: { !isBeingShared($0.source) })
    else { return nil }
    return service.placement.constraints.isEmpty || fitsSeveralNodes(name) ? mount.source : nil
  }

  /// Describes a running service whose file has yet to choose; nil if it has, or only one node fits the service anyway.
  public func undecidedReplicas(of name: ServiceName) -> String? {
    guard let placement = services[name]?.replicaPlacement, fitsSeveralNodes(name),
      let volume = undecidedVolume(of: name)
    else { return nil }
    return switch placement {
    case .split:
      "the replicas of \(name) see different files in \(volume), because each node has its own copy"
    case .pinned: "the replicas of \(name) have no failover, because they all need the one copy of \(volume)"
    }
  }

  /// The value that `ServiceState.replicaPlacement` should have now.
  ///
  /// - Parameters:
  ///   - isDefined: the entry has brought the service's definition.
  ///   - isMigration: the service was placed by the rules of an earlier feature level.
  fileprivate func replicaPlacement(of name: ServiceName, isDefined: Bool, isMigration: Bool)
    -> ReplicaPlacement?
  {
    guard let service = services[name], !service.specification.isSingle else { return nil }
    let mounts = service.liveTemplates.flatMap { commonVolumes(of: name, in: $0) }
    guard !mounts.isEmpty else { return nil }
    // Only the file ends a split. A node that loses its label may get it back.
    if service.replicaPlacement == .split, !isDefined { return .split }
    guard fitsSeveralNodes(name) else { return .pinned }
    if let known = service.replicaPlacement { return known }
    // A rollback or an import cannot be refused, so its replicas join the data if that is in one place.
    return isMigration || mounts.contains { isSpread($0.volumeName(for: name)) } ? .split : .pinned
  }

  private func isSpread(_ name: String) -> Bool {
    guard let volume = localVolumes[name] else { return false }
    return !volume.slots.isEmpty && !hasHome(name)
  }
}

extension State {
  /// The pass that decides which replicas are pinned.
  ///
  /// - Parameter intent: the entry's intent if it was not refused.
  mutating func recordReplicaPlacements(after intent: Intent? = nil, isMigration: Bool = false) {
    let storage = storage
    for (name, service) in storage.services where service.hasMounts || service.replicaPlacement != nil {
      let placement = storage.replicaPlacement(
        of: name, isDefined: intent?.defines(name) ?? false, isMigration: isMigration)
      if placement != service.replicaPlacement { services.update(name) { $0.replicaPlacement = placement } }
    }
  }

  /// Why a stack could not be deployed in this state, in which a forecast has located its volumes; nil if it could.
  public func splitRefusal(ofStack stack: String) -> RefusalReason? {
    guard featureLevel >= .pinsReplicas else { return nil }
    for (name, service) in services where name.stack == stack && service.hasMounts {
      guard let volume = storage.undecidedVolume(of: name) else { continue }
      return .coded(.replicasWouldSplit(service: name, volume: volume))
    }
    return nil
  }

  /// Why an intent must not lead to this state: it has replicas whose file has not chosen where their volume is.
  ///
  /// - Parameter former: the state before the intent.
  func splitRefusal(of intent: Intent, after former: State) -> RefusalReason? {
    if let refusal = scatteredVolumeRefusal, refusal != former.scatteredVolumeRefusal {
      return .coded(.sharing(refusal))
    }
    let storage = storage
    for (name, service) in services where service.hasMounts {
      guard let volume = storage.undecidedVolume(of: name) else { continue }
      // A service that is split already stands in the way of no other stack, and may still shrink and restart.
      if !intent.declares(name), former.storage.undecidedVolume(of: name) != nil,
        let before = former.services[name], before.specification.template == service.specification.template,
        desiredTasks(of: service) <= former.desiredTasks(of: before)
      {
        continue
      }
      return .coded(.replicasWouldSplit(service: name, volume: volume))
    }
    return nil
  }
}

extension Intent {
  /// Whether the intent is refused if it lets replicas split a volume. A way back to an earlier state is not.
  var isCheckedForSplits: Bool {
    switch self {
    case .deploy(let stack): stack.isImported != true
    case .scale: true
    case .edit(let edit): edit.deployedStack != nil && !edit.isRollback
    default: false
    }
  }

  /// Whether the intent brings the service's definition.
  fileprivate func defines(_ name: ServiceName) -> Bool {
    switch self {
    case .deploy(let stack): stack.name == name.stack
    case .edit(let edit): edit.deployedStack != nil && edit.object == .service(name)
    default: false
    }
  }

  /// Whether the intent brings the service's definition from a stack file.
  fileprivate func declares(_ name: ServiceName) -> Bool {
    if case .edit(let edit) = self, edit.deployment == nil { return false }
    return defines(name)
  }

  /// Whether the intent may change a service's replicas, mounts or labels, the nodes that fit it, or a
  /// volume's first home.
  var mayChangeReplicaPlacements: Bool {
    switch self {
    case .deploy, .edit, .remove, .scale, .rollout, .rollBack, .rollBackStack, .label, .forget, .job,
      .completeRollouts, .advanceJobs, .handOver, .endDeployment, .volume(.endSearches), .volume(.accept),
      .volume(.shared):
      true
    default: false
    }
  }
}
