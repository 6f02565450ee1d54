package import APIDocuments
import Cluster

extension ViewReader {
  /// All shared volumes, or those that one stack declares or mounts; sorted by name.
  package func sharedVolumes(ofStack stack: String? = nil) -> [SharedVolumeStatus] {
    let volumes = stack.map(state.sharedVolumes(concerning:)) ?? state.sharedVolumes.values
    return volumes.map(status(of:)).sorted { $0.name < $1.name }
  }

  func status(of volume: SharedVolume) -> SharedVolumeStatus {
    let database = volume.specification.database
    let users = state.services.users(of: [volume.source]).filter {
      state.services.updatedService(of: $0) == nil
    }
    var status = SharedVolumeStatus(
      name: volume.name, stack: volume.stack, source: volume.source, database: database,
      state: volume.state(isMounted: !users.isEmpty))
    status.inDatabase = volume.isInForce
    status.backedUp = state.databases[database]?.specification.backup != nil
    guard !volume.isDeleted else { return status }
    status.services = users.map(\.description)
    for node in state.nodes.keys {
      guard let mount = mount(of: volume, on: node) else { continue }
      status.mounts.append(SharedVolumeStatus.Mount(mount, on: node))
      if let bytes = mount.usedBytes { status.bytes = max(status.bytes ?? 0, bytes) }
    }
    guard let fill = volume.fill, status.isFilling else { return status }
    status.progress = fillProgress(of: volume)
    status.failures = fill.failures
    status.lastFailure = fill.lastFailure.map { disclose($0, ofStack: volume.stack) }
    status.obstacle = fill.attempt == nil ? obstacle(toFilling: volume) : nil
    return status
  }

  /// Why no task of the service starts; nil if it waits for no shared volume.
  func volumeWait(of service: ServiceState) -> String? {
    guard let source = state.unfilledVolume(of: service.specification.template),
      let volume = state.sharedVolumes[source]
    else { return nil }
    return "\(AwaitedVolume.unfilled(source: source)): \(fillProgress(of: volume))"
  }

  /// Why a placed task has no container yet; nil if its node serves all its shared volumes.
  func mountWait(of task: DesiredTask) -> String? {
    guard !state.sharedVolumes.isEmpty,
      let template = state.services[task.service]?.template(of: task.revision)
    else { return nil }
    for volume in template.sharedSources.compactMap({ state.sharedVolumes[$0] }) {
      let mount = mount(of: volume, on: task.node)
      guard mount?.condition != .ready else { continue }
      let reason = mount.flatMap { $0.message.isEmpty ? nil : ": \($0.message.encoded)" }
      return "waiting for the mount of volume \(volume.source)\(reason ?? "")"
    }
    return nil
  }

  /// The mounts on which running tasks wait for their database.
  var stalledMounts: [(volume: String, node: String)] {
    state.sharedVolumes.values.filter(\.isInForce).flatMap { volume in
      state.nodes.keys.filter { node in
        mount(of: volume, on: node)?.condition == .waiting
          && state.sharedSources(on: node).contains(volume.source)
      }.map { (volume: volume.source, node: $0) }
    }
  }

  /// A mount of an earlier generation serves nothing any more.
  private func mount(of volume: SharedVolume, on node: String) -> MountObservation? {
    freshReport(of: node)?.sharedMounts.first { $0.id == volume.mountID }
  }

  private func fillProgress(of volume: SharedVolume) -> String {
    let database = "database \(volume.specification.database)"
    guard let attempt = volume.fill?.attempt else {
      if state.heldStacks.contains(volume.stack) { return "waiting for the restore of stack \(volume.stack)" }
      if state.localVolumes[volume.source]?.searchedSince != nil { return "looking for its local files" }
      return volume.fill?.lastFailure == nil ? "waiting for \(database)" : "waiting for the next attempt"
    }
    let isMounted = mount(of: volume, on: attempt.node)?.answers ?? false
    let step =
      isMounted ? progress(ofStep: attempt.stepID, on: attempt.node, using: [volume.source]) : "mounting"
    if attempt.origin == nil { return "node \(attempt.node) creates it in \(database): \(step)" }
    let files = attempt.stopsServices ? "the rest, with its services stopped," : "its files"
    let awaited = attempt.phase == .copying ? state.obstacle(toLastPassOf: volume) : nil
    return "node \(attempt.node) copies \(files) into \(database): \(step)"
      + (awaited.map { "; the last pass waits for \($0)" } ?? "")
  }

  private func obstacle(toFilling volume: SharedVolume) -> String? {
    if state.heldStacks.contains(volume.stack) {
      return "volume \(volume.source) is not shared until the data of stack \(volume.stack) is restored"
    }
    // After a failure the leader reports that failure with the same code.
    let codes: [ProblemCode] = [.volumeUnlocated] + (volume.fill?.lastFailure == nil ? [.sharingFailed] : [])
    let problems = state.nodes.keys.flatMap { freshReport(of: $0)?.problems ?? [] }
    return problems.first { codes.contains($0.code) && $0.subject == volume.source }?.message.encoded
  }
}

extension State {
  /// The shared volumes that a stack has declared, or mounts.
  func sharedVolumes(concerning stack: String) -> [SharedVolume] {
    sharedVolumes.values.filter { volume in
      volume.stack == stack || services.users(of: [volume.source]).contains { $0.stack == stack }
    }
  }

  /// Whether the name stands for a shared volume, which may still lack its files.
  func isShared(_ source: String) -> Bool { sharedVolumes[source].map { !$0.isDeleted } ?? false }
}

extension SharedVolume {
  fileprivate func state(isMounted: Bool) -> SharedVolumeStatus.State {
    if isDeleted { return .deleting }
    if fill?.attempt != nil { return .copying }
    guard isMounted else { return .unused }
    return fill == nil ? .ready : .waiting
  }
}

extension SharedVolumeStatus.Mount {
  fileprivate init(_ mount: MountObservation, on node: String) {
    let condition: Condition =
      switch mount.condition {
      case .starting, .unfilled: .starting
      case .ready: .ready
      case .waiting: .waiting
      case .failed: .failed
      }
    self.init(node: node, condition: condition, message: mount.message.isEmpty ? nil : mount.message.encoded)
  }
}
