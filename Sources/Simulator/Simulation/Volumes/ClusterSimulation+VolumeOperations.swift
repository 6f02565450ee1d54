import Cluster

// MARK: Operators

extension ClusterSimulation {
  mutating func operate(_ operation: StackOperation, via index: Int) -> UInt64 {
    switch operation {
    case .deploy(let layout):
      let stack = layout.stack
      for volume in stack.volumes ?? [] where volume.awaitsRestore == true {
        volumes[volume.source].hasBackup = true
      }
      return submit(.deploy(stack), to: index)
    case .rollBack(let service):
      return submit(.rollBack(ServiceName(stack: VolumeLayout.stackName, service: service)), to: index)
    case .remove: return submit(.remove(stack: VolumeLayout.stackName), to: index)
    }
  }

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
    var intent: Intent?
    switch operation {
    case .move: intent = .volume(.move(service, to: node))
    case .cancelMove: intent = .volume(.cancelMove(service))
    case .release: intent = state.pinnedNode(of: service).map { .release(service, from: $0) }
    case .protect: intent = .deploy(stack(service.stack, in: state, adding: volume))
    case .accept: intent = (node ?? home).map { .volume(.accept(source: volume.source, node: $0)) }
    case .delete: delete(volume.source)
    case .backup, .restore, .restoreElsewhere:
      var request = BackupRequest(operation == .backup ? .backup : .restore)
      request.node = node
      if operation == .restoreElsewhere {
        request.node = node ?? state.newNode(for: state.users(of: [volume.source]), besides: home)
        request.abandonsData = true
      }
      intent = .volume(.backup("\(service.stack)/\(volume.name)", .begin(request)))
    default: break
    }
    return intent.map { [submit($0, to: index)] } ?? []
  }

  private func stack(_ name: String, in state: State, adding volume: VolumeSpecification) -> Stack {
    var stack = Stack(
      name: name, services: state.services.filter { $0.0.stack == name }.map(\.1.specification),
      databases: state.databases.values.filter { $0.stack == name }.map(\.specification))
    stack.volumes =
      (state.volumeSpecifications(ofStack: name) ?? []).filter { $0.name != volume.name } + [volume]
    return name == ExampleStack.store.stack ? addingIngress(to: stack) : stack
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
      noteDeletion(of: volume, marked: directory.mark)
    }
  }
}
