import APIDocuments
import Cluster

extension ViewReader {
  func pin(of name: ServiceName, _ service: ServiceState, hasCommonStorage: Bool) -> PinStatus? {
    guard let node = state.pins.pinnedNode(of: name).flatMap({ state.nodes[$0] }) else { return nil }
    let done = state.tasks(of: name).count { $0.isDone && $0.revision == service.revision }
    let group = hasCommonStorage ? state.pins.pinGroup(of: name) : [name]
    var pin = PinStatus(
      node: node.name, volumes: state.pins.pinningVolumes(of: name),
      sharedWith: group.filter { $0 != name && state.pins.pinnedNode(of: $0) != nil }
        .map(\.description),
      waiting: done < state.desiredTasks(of: service) ? obstacle(for: service.specification, on: node) : nil)
    guard state.pins.volumeSplit(of: name) != nil else { return pin }
    pin.elsewhere = [:]
    for volume in pin.volumes {
      let homes = (state.localVolumes[volume]?.homes ?? []).filter { $0.role != .spread }.map(\.node)
      if !homes.contains(node.name) { pin.elsewhere?[volume] = homes.first }
    }
    return pin
  }

  /// A mismatch comes first, because the move that would end a split fails on it.
  ///
  /// - Parameter state: the view's, or a forecast's.
  func volumeObstacle(of name: ServiceName, in state: State) -> VolumeObstacle? {
    if let (node, problem) = mismatch(of: name, in: state) {
      let failed = state.tasks(of: name).filter { task in
        guard case .ended(false, _)? = report(of: task.id)?.phase else { return false }
        return task.node == node
      }
      return VolumeObstacle(
        code: .volumeMismatch, message: "on node \(node), \(problem.message.encoded)",
        failedTaskIndex: failed.map(\.id.placedAt).max())
    }
    if let problem = unlocatedVolume(of: name, in: state) {
      return VolumeObstacle(code: .volumeUnlocated, message: problem.message.encoded)
    }
    let isMoving = state.volumeMoves.values.contains { $0.isTransferring && $0.services.contains(name) }
    return isMoving
      ? nil : state.pins.volumeSplit(of: name).map { VolumeObstacle(code: .volumesSplit, message: $0) }
  }

  /// The leader's report that it cannot tell where the data of one of the service's volumes is.
  func unlocatedVolume(of name: ServiceName, in state: State) -> Problem? {
    guard let service = state.services[name],
      state.awaitedVolume(of: name, revision: service.revision) != nil
    else { return nil }
    return state.nodes.keys.flatMap { freshReport(of: $0)?.problems ?? [] }.first { problem in
      guard problem.code == .volumeUnlocated, let source = problem.subject else { return false }
      return service.specification.template.mounts(anyOf: [source])
        && state.localVolumes[source]?.searchedSince != nil
    }
  }

  /// A node's report that it will not mount one of the service's volumes.
  func mismatch(of name: ServiceName, in state: State) -> (node: String, problem: Problem)? {
    guard let template = state.services[name]?.specification.template, !template.mounts.isEmpty else {
      return nil
    }
    for node in state.nodes.keys {
      for problem in freshReport(of: node)?.problems ?? [] where problem.code == .volumeMismatch {
        // Without a confirmed mark an operator has accepted the data, and the report is out of date.
        guard let source = problem.subject, template.mounts(anyOf: [source]),
          !template.sharedSources.contains(source),
          state.localVolumes[source]?.home(on: node)?.confirmedEpoch ?? 0 > 0,
          state.pins.pinnedNode(of: name) == node || state.pins.volumeSplit(of: name) != nil
            || state.tasks(of: name).contains(where: { $0.node == node })
        else { continue }
        return (node, problem)
      }
    }
    return nil
  }

  private func obstacle(for service: Service, on node: Node) -> String? {
    if node.health == .lost { return "is lost" }
    if node.availability == .drained { return "is drained" }
    if !node.description.runsContainers || freshReport(of: node.name)?.lacksEngine == true {
      return "has no container engine that answers"
    }
    return service.placement.constraints.first { !node.satisfies([$0]) }.map { "does not fit \($0)" }
  }
}

// MARK: Volumes and moves

extension ViewReader {
  /// The local volumes, without those that are being shared; sorted by name.
  func volumes(ofStack only: String? = nil) -> [VolumeStatus] {
    let index = VolumeIndex(state.storage)
    var all = state.volumes.values.map { status(of: $0, index) }
    let declaringStacks = Dictionary(grouping: all, by: \.source).mapValues { $0.map(\.stack) }
    var known = Set(all.filter { $0.backup != nil }.map(\.source))
    for (name, service) in state.services {
      for source in service.specification.template.localVolumes
      where !declaringStacks[source, default: []].contains(name.stack)
        && !state.isShared(source) && known.insert(source).inserted
      {
        let key = source.hasPrefix(name.stack + "_") ? String(source.dropFirst(name.stack.count + 1)) : source
        all.append(status(named: "\(name.stack)/\(key)", stack: name.stack, source: source, index))
      }
    }
    return all.filter { $0.stack == only ?? $0.stack }.sorted { $0.name < $1.name }
  }

  private func status(named name: String, stack: String, source: String, _ index: VolumeIndex) -> VolumeStatus
  {
    var status = VolumeStatus(name: name, stack: stack, source: source)
    status.services = index.writers(of: source).map(\.description)
    status.nodes = index.dataNodes(of: source)
    return status
  }

  private func status(of volume: VolumeState, _ index: VolumeIndex) -> VolumeStatus {
    var status = status(named: volume.name, stack: volume.stack, source: volume.specification.source, index)
    guard let settings = volume.specification.backup else {
      status.disposable = true
      return status
    }
    status.backup = backupStatus(of: volume, in: settings)
    status.backup?.recoveredKeys = state.recoveredKeys(of: volume.specification)
    status.obstacle = state.storage.backupObstacle(of: volume)
    status.awaitsRestore = volume.awaitsRestore
    status.database = volume.specification.procedure.database
    status.spareNode = state.storage.newNode(
      for: state.storage.group(of: volume), besides: state.storage.holder(of: volume))
    return status
  }

  func progress(ofStep id: String, on node: String, using storage: [String]) -> String {
    guard let report = freshReport(of: node) else { return progress(onSilent: node) }
    let step = report.volumeSteps.first { $0.id == id }
    if step?.outcome != nil, let service = state.storage.runningCommand(on: storage) {
      return "waiting for the running command of \(service)"
    }
    return step.flatMap { $0.progress.isEmpty ? nil : $0.progress } ?? "starting"
  }

  var moves: [MoveStatus] {
    state.volumeMoves.values.map { move in
      let step = progress(ofStep: move.stepID, on: move.activeNode, using: move.storage.map(\.source))
      let message =
        switch move.phase {
        case .preparing: "preparing node \(move.to): \(step)"
        case .copying: step
        case .stopping: "stopping, and copying the rest"
        case .installing: "putting the data in place on node \(move.to)"
        case .starting: "starting on node \(move.to)"
        case .ended: move.outcome?.message.encoded ?? ""
        }
      var status = MoveStatus(
        id: move.id, services: move.services.filter(state.services.has).map(\.description), from: move.from,
        to: move.to, message: message, succeeded: move.outcome.map { $0.verdict == .succeeded })
      if move.isInstalled { status.installed = true }
      return status
    }
  }
}
