import Cluster
import Timing

// MARK: Containers

extension ClusterSimulation {
  /// The running containers of a machine that mount a volume.
  func users(of volume: String, on index: Int, writing: Bool = false) -> [VolumeUser] {
    machines[index].containers.running.compactMap { $0.isRunning ? volumes.hosts[index].users[$0.task] : nil }
      .filter { $0.mounts(volume, writing: writing) }
  }

  /// An engine starts a container, and creates the volumes that the machine lacks.
  mutating func mountVolumes(of launch: TaskLaunch, on index: Int) {
    let task = launch.task
    guard !launch.template.mounts.isEmpty, !machines[index].containers.has(task.id) else { return }
    let isUnseen = orphanedStarts.contains(task.id) && newestState?.tasks.has(task.id) != true
    if isExcused(.dataStaysWithTask, by: [.lateStart: isUnseen]) { return }
    let user = VolumeUser(
      task: task, machine: index, mounts: launch.template.mounts.filter { $0.kind != .bind && !$0.isShared },
      placedAt: volumes.placements[task.id] ?? now
    )
    volumes.hosts[index].users[task.id] = user
    for mount in user.mounts {
      let volume = mount.source
      volumes.hosts[index].create(volume)
      guard volumes[volume].follows(user) else { continue }
      takeWrites(to: volume)
      checkData(of: volume, for: user, "starts")
      if !mount.isReadOnly { write(to: volume, by: user) }
    }
  }

  /// A running container writes all the time, so a copy that is made beside one is outdated at once.
  mutating func takeWrites(to volume: String) {
    for index in machines.indices {
      guard let writer = users(of: volume, on: index, writing: true).first(where: volumes[volume].follows)
      else { continue }
      checkData(of: volume, for: writer, "runs")
      write(to: volume, by: writer)
    }
  }

  private mutating func write(to volume: String, by writer: VolumeUser) {
    let content = volumes.newContent()
    volumes.hosts[writer.machine].directories[volume]?.content = content
    if volumes[volume].newest == nil { volumes[volume].firstPlacedAt = writer.placedAt }
    volumes[volume].newest = [content]
    volumes[volume].deletedOn = []
    for index in machines.indices where index != writer.machine {
      for other in users(of: volume, on: index) where volumes[volume].follows(other) {
        checkData(of: volume, for: other, "runs")
      }
    }
  }

  private mutating func checkData(of volume: String, for user: VolumeUser, _ verb: String) {
    let writes = user.mounts(volume, writing: true)
    let isEarly = user.placedAt <= volumes[volume].firstPlacedAt ?? .origin
    guard let lack = lackOfData(of: volume, on: user.machine),
      !isExcused(.dataStaysWithTask, by: [.earlyReader: !writes && isEarly])
    else { return }
    let text = "\(user.task.containerName) \(verb) \(lack)"
    violate(.dataStaysWithTask, text)
    if writes { violate(.oneVolumeWriter, text) }
  }

  /// Why the machine lacks the data, or nil if the machine has the volume's newest data.
  func lackOfData(of volume: String, on index: Int) -> String? {
    if volumes[volume].allows(volumes.hosts[index].content(of: volume)) { return nil }
    let holder = volumes.holders(of: volume).first.map { machines[$0].name } ?? "no machine"
    return "on \(machines[index].name) without the newest data of \(volume), which is on \(holder)"
  }
}

// MARK: The driver's work

extension ClusterSimulation {
  /// A node that is behind may work on what the log has given up, so only this plan is judged.
  private func currentVolumePlan(on index: Int) -> VolumePlan? {
    guard let state = newestState, state.appliedIndex == invariants.appliedAnywhere else { return nil }
    return state.volumePlan(on: machines[index].name)
  }

  /// The driver asks Docker too, but the core has to wait for the services that it knows of.
  mutating func checkStopped(for step: VolumeStep, on index: Int) {
    for user in containers(blocking: step, on: index) {
      let known = newestState?.services.users(of: step.storage.map(\.source), writing: true) ?? []
      guard known.contains(user.task.service) else { continue }
      violate(
        .oneVolumeWriter, "\(machines[index].name) begins \(step.id) beside \(user.task.containerName)",
        unless: [.outdatedManager: currentVolumePlan(on: index)?.steps.contains(step) != true])
    }
  }

  mutating func checkBackup(of volume: String, by step: VolumeStep, on index: Int) {
    guard let lack = lackOfData(of: volume, on: index) else { return }
    violate(
      .dataStaysWithTask, "a backup is made \(lack)",
      unless: [.outdatedManager: currentVolumePlan(on: index)?.steps.contains(step) != true])
  }

  mutating func checkMismatch(with proof: VolumeProof, _ reason: String, on index: Int) {
    let history = volumes[proof.source]
    let directory = volumes.hosts[index].directories[proof.source] ?? .init()
    let isEmpty = directory.content == VolumeHistory.empty
    guard isEmpty ? history.allows(directory.content) : history.newest == [directory.content] else { return }
    let mayHaveHadData = isEmpty && (history.wasDeleted || history.wasAwaited || recovery != nil)
    // A container that was starting has created it anew after a deletion.
    let isRecreated = history.wasDeleted && directory.mark == nil
    // Nobody knows how far the move or the fill got that wrote this mark.
    let isOfLostMove = directory.predatesRecovery && directory.mark ?? 0 > proof.epoch
    violate(
      .rightDataIsAccepted, "\(machines[index].name) has the newest data, and says: \(reason)",
      unless: [
        .uncertainMark: mayHaveHadData || isRecreated || isOfLostMove,
        .outdatedManager: currentVolumePlan(on: index)?.watched.contains(proof) != true,
      ])
  }
}
