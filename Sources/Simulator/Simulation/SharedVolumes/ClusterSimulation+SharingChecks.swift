import Cluster
import Raft
import Timing

// MARK: `Invariant.sharedFilesAreKept`

extension ClusterSimulation {
  /// Call this when a manager has applied entries that none had applied before.
  mutating func noteSharedVolumes(in state: State) {
    for source in sharing.known.keys where state.sharedVolumes[source]?.isDeleted ?? true {
      // An operator has deleted the files. Whatever uses the name next begins anew.
      if sharing.inForceAt.has(source) { volumes[source].newest = nil }
      sharing.inForceAt[source] = nil
      sharing.known[source] = nil
    }
    for volume in state.sharedVolumes.values where !volume.isDeleted {
      let source = volume.source
      let before = sharing.known[source]
      sharing.known[source] = volume
      if volume.generation > before?.generation ?? .max { counters[.generations] += 1 }
      if volume.fill?.failures ?? 0 > before?.fill?.failures ?? 0 { counters[.failedFills] += 1 }
      guard volume.isInForce, volume.fill == nil, before?.fill != nil || !sharing.inForceAt.has(source) else {
        continue
      }
      checkEndedFill(of: source)
      sharing.inForceAt[source] = sharing.inForceAt[source] ?? state.appliedIndex
      sharing.forgotten.remove(source)
    }
  }

  private mutating func checkEndedFill(of source: String) {
    for index in machines.indices {
      let writers = users(of: source, on: index, writing: true).filter(volumes[source].follows)
      guard let writer = writers.first else { continue }
      violate(
        .sharedFilesAreKept, "\(source) is shared while \(writer.task.containerName) writes to its local copy"
      )
    }
    if let content = sharing.copied[source], !volumes[source].allows(content) {
      violate(.sharedFilesAreKept, "\(source) is shared without the newest files of its local volume")
    }
    sharing.copied[source] = nil
  }

  mutating func checkDrop(of store: FileStore, in database: String, on index: Int) {
    let inUse = sharing.known.values.first {
      $0.isInForce && $0.specification.database == database && $0.store.name == store.name
    }
    guard let inUse, newestDatabases?[database]?.primary == machines[index].name else { return }
    violate(
      .sharedFilesAreKept, "\(machines[index].name) drops the files of \(inUse.source), which is in force")
  }

  /// The recovered log may not know that a volume has been shared. No local copy has its newest files then.
  mutating func noteRecoveryOfSharedVolumes(after last: UInt64) {
    for (source, index) in sharing.inForceAt where index > last {
      if volumes[source].newest != nil { volumes[source].newest = [] }
      sharing.inForceAt[source] = nil
      sharing.forgotten.insert(source)
    }
    sharing.known = SmallMap()
  }

  /// No manager can begin a generation for a loss that none can detect.
  mutating func excuseMounts(of database: String) {
    for index in machines.indices {
      for source in machines[index].sharing.mounts.keys where SharingModel.database(of: source) == database {
        grant(.undetectableRevert, for: .staleMountsAreLockedOut)
        machines[index].sharing.mounts[source]?.lastRead = nil
      }
    }
  }
}

// MARK: `Invariant.tasksStartWithFiles`

extension ClusterSimulation {
  /// A manager has decided to start a container. The engine's refusal of a missing directory is only the second guard.
  mutating func checkSharedMounts(of launch: TaskLaunch, on index: Int) {
    let name = launch.task.containerName
    for mount in launch.template.mounts {
      if mount.isShared {
        let id = launch.sharedMounts.first { $0.source == mount.source }
        if id.map(machines[index].sharing.reportedReady.contains) ?? false { continue }
        violate(
          .tasksStartWithFiles, "\(name) starts before its node has mounted the files of \(mount.source)")
      } else if sharing.inForceAt.has(mount.source) {
        violate(.tasksStartWithFiles, "\(name) starts on the local copy of the shared volume \(mount.source)")
      }
    }
  }
}

// MARK: Goals

extension ClusterSimulation {
  /// A node keeps an unused mount for two minutes.
  private static let unusedMountEndsWithin = Duration.seconds(125)

  /// Describes a shared volume or a mount that is not as it should be in the end; nil if there is none.
  func sharingShortfall(_ state: State) -> String? {
    guard sharing.isActive else { return nil }
    for volume in state.sharedVolumes.values {
      if let lack = lack(of: volume, in: state) { return "shared volume \(volume.source) \(lack)" }
    }
    for index in taken {
      let host = machines[index].sharing
      let stranded = machines[index].containers.running.first { $0.isRunning && !host.serves($0) }
      if let stranded { return "\(stranded.name) has no ready mount" }
      for model in host.mounts.values {
        if let flaw = flaw(of: model, on: index, in: state) { return "the mount \(model.instance) \(flaw)" }
      }
    }
    return nil
  }

  private func lack(of volume: SharedVolume, in state: State) -> String? {
    if volume.isDeleted { return "is not deleted" }
    let users = state.services.users(of: [volume.source])
    if volume.fill != nil, !users.isEmpty {
      return awaitsOperator(toFill: volume, in: state) ? nil : "is not filled"
    }
    let isStorePinned =
      users.contains(ExampleStack.store) && state.pins.pinnedNode(of: ExampleStack.store) != nil
    return isStorePinned ? "pins the store" : nil
  }

  /// Whether the local volume is not the one that the cluster knows, and the status says so.
  private func awaitsOperator(toFill volume: SharedVolume, in state: State) -> Bool {
    state.services.users(of: [volume.source]).contains { hasReasonToWait($0, in: state) }
  }

  private func flaw(of model: MountModel, on index: Int, in state: State) -> String? {
    guard let volume = state.sharedVolumes[model.source], volume.mountID == model.mount.id else {
      return "is outdated"
    }
    guard model.isAlive else { return "has failed" }
    if state.sharedSources(on: machines[index].name).contains(model.source) { return nil }
    return volume.isInForce && now - model.usedAt <= Self.unusedMountEndsWithin ? nil : "is not needed"
  }

  /// Whether a fill waits for its next attempt, and the status says so.
  var awaitsFillRetry: Bool {
    let failed = sharing.known.values.filter { $0.fill?.failures ?? 0 > 0 && $0.fill?.attempt == nil }
    return !failed.isEmpty
      && reportedProblems.contains { problem in
        problem.code == .sharingFailed && failed.contains { $0.source == problem.subject }
      }
  }

  /// The delays after failed backups, according to `backups.md`.
  private static let backupRetries = RetryPolicy<Duration>(first: .seconds(60), limit: .seconds(64 * 60))

  /// Whether a fill needs its database's first backup, whose next attempt is not due yet, and the status says so.
  ///
  /// A backup that began after `lastEntry` had no reason to fail, so its delay does not count.
  func fillAwaitsRetry(ofBackupBegunBy lastEntry: Index) -> Bool {
    guard sharing.isActive, let leader, let state = newestState else { return false }
    return state.sharedVolumes.values.contains { volume in
      guard volume.fill != nil, state.volumes.backedUp(source: volume.source) != nil,
        let backups = state.databases[volume.specification.database]?.backups,
        backups.lastGoodBackup == nil, backups.failures > 0,
        let failed = backups.lastBackup, failed.id <= lastEntry
      else { return false }
      let delay = Self.backupRetries.delay(afterFailures: backups.failures)
      return abs(wallMilliseconds(of: leader) - failed.endedMilliseconds) < delay.milliseconds
        && reportedProblems.contains { $0.code == .sharingFailed && $0.subject == volume.source }
    }
  }
}
