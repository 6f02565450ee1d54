import Cluster

// MARK: Operators

extension ClusterSimulation {
  mutating func operate(_ operation: StackOperation, via index: Int) -> UInt64 {
    switch operation {
    case .deploy(var layout):
      for place in layout.members.indices where !guardsVolumes { layout.members[place].replicas = 1 }
      let stack = layout.stack
      addLostBackups(of: stack)
      return submit(.deploy(stack), to: index)
    case .rollBack(let service):
      return submit(.rollBack(ServiceName(stack: VolumeLayout.stackName, service: service)), to: index)
    case .scale(let service, let replicas):
      let name = ServiceName(stack: VolumeLayout.stackName, service: service)
      return submit(.scale(name, replicas: guardsVolumes ? replicas : min(replicas, 1)), to: index)
    case .remove: return submit(.remove(stack: VolumeLayout.stackName), to: index)
    }
  }

  /// The previous release lets replicas split a volume and does not look for data, so its operators avoid both.
  private var guardsVolumes: Bool { newestState?.featureLevel == .current }

  /// Returns the request's token, or none if there is nothing to ask for.
  ///
  /// - Parameter subject: a service or a volume of the stack `files`; nil for the store or its volume.
  mutating func operate(_ operation: VolumeOperation, of subject: String?, on target: Target?, via index: Int)
    -> [UInt64]
  {
    guard volumes.isActive, let state = newestState else { return [] }
    let service =
      subject.map { ServiceName(stack: VolumeLayout.stackName, service: $0) } ?? ExampleStack.store
    let volume = VolumeSpecification(backingUp: subject ?? "data", ofStack: service.stack)
    let node = target.flatMap { machines($0).first }.map { machines[$0].name }
    // The operator reads this in `tercet volume ls`.
    let home = state.localVolumes[volume.source]?.homes.first?.node
    let name = "\(service.stack)/\(volume.name)"
    var intent: Intent?
    switch operation {
    case .move where state.pins.volumeSplit(of: service) != nil:
      intent = (node ?? state.pins.pinnedNode(of: service)).map {
        .volume(.beginBatch(.gather(service, on: $0)))
      }
    case .move: intent = .volume(.move(service, to: node))
    case .cancelMove: intent = .volume(.cancelMove(service))
    case .release: intent = state.pins.pinnedNode(of: service).map { .release(service, from: $0) }
    case .protect, .protectJointly:
      var volume = volume
      if operation == .protectJointly { volume.procedure.database = ExampleStack.database }
      return redeploy(service.stack, via: index) { $0.protect(volume) }
    case .accept: intent = (node ?? home).map { .volume(.accept(source: volume.source, node: $0)) }
    case .delete: delete(volume.source)
    case .fill: fill(volume.source, on: node.flatMap(machine(named:)) ?? 0, in: state)
    case .backup: intent = .volume(.backup(name, .begin(BackupRequest(.backup))))
    case .drill: intent = .volume(.backup(name, .begin(BackupRequest(.drill))))
    case .cancelBackup: intent = .volume(.backup(name, .cancel))
    case .restore, .restoreBeside, .restoreJointly:
      var request = BackupRequest(.restore)
      request.node = node
      request.isJoint = operation == .restoreJointly
      if operation == .restoreBeside { request.copy = "" }
      intent = .volume(.backup(name, .begin(request)))
    case .restoreElsewhere:
      var request = BackupRequest(.restore)
      request.node =
        node ?? state.storage.newNode(for: state.services.users(of: [volume.source]), besides: home)
      request.abandonsData = true
      let group = state.volumes[name].map(state.storage.group(of:))
      let others = state.volumes.values.filter { $0.name != name && state.storage.group(of: $0) == group }
      intent = .volume(.beginBatch(.restore(volumes: [name] + others.map(\.name), request)))
    }
    return intent.map { [submit($0, to: index)] } ?? []
  }

  /// A container may start on any one of the copies.
  private mutating func fill(_ volume: String, on index: Int, in state: State) {
    guard guardsVolumes, state.nodes.runsContainers(machines[index].name), !state.localVolumes.has(volume),
      volumes[volume].firstPlacedAt == nil, volumes[volume].decision == nil
    else { return }
    let content = volumes.newContent()
    volumes.hosts[index].directories[volume] = .init(content: content)
    volumes[volume].newest = (volumes[volume].newest ?? []) + [content]
  }

  /// Deletes the newest data, unless a step is reading it: the model's copies take no time, and could not fail halfway.
  private mutating func delete(_ volume: String) {
    for index in volumes.holders(of: volume) {
      let busy = (volumes.hosts[index].driver?.work ?? []).filter { $0.outcome == nil }.flatMap(
        \.step.storage)
      guard let directory = volumes.hosts[index].directories[volume],
        !busy.contains(where: { $0.source == volume })
      else { continue }
      for user in users(of: volume, on: index) { endWork(user.task.id, succeeded: false, on: index) }
      volumes.hosts[index].directories[volume] = nil
      noteDeletion(of: volume, marked: directory.mark, on: index)
    }
  }
}
