import Cluster
import Manager
import Raft

// MARK: `Invariant.anonymousVolumesLast`

extension ClusterSimulation {
  /// The time for a report and a commit, also with slow disks.
  private static let writerRecordedWithin = Duration.seconds(8)

  /// Follows the tasks that make all earlier volumes of their slot stale.
  mutating func noteWriters() {
    guard var model = anonymous else { return }
    defer { anonymous = model }
    let former = model.writers
    model.writers = SortedMap()
    guard canSchedule, let state = newestState, state.featureLevel >= .keepsAnonymousVolumes else { return }
    // A recovery may have lost the record.
    if state.recoveries != model.recoveries { model.knownWriters = SortedMap() }
    model.recoveries = state.recoveries
    for index in machines.indices {
      for volume in model.volumes(on: index) where !volume.isKept && volume.isWritten {
        guard let task = state.tasks[volume.task], state.workloads.isAloneInSlot(task),
          let service = state.services[task.service], service.passesOnVolumes,
          service.specification.mode != .global,
          leaderSeesServing(task)
        else { continue }
        let slot = AnonymousVolumeModel.Slot(task.service, task.slot)
        var writer =
          former[slot].flatMap { $0.task == task.id ? $0 : nil }
          ?? .init(task: task.id, machine: index, since: now)
        if writer.knownFrom == nil, now - writer.since >= Self.writerRecordedWithin {
          writer.knownFrom = state.appliedIndex
          model.knownWriters[slot] = writer
        }
        model.writers[slot] = writer
      }
    }
  }

  private func leaderSeesServing(_ task: DesiredTask) -> Bool {
    guard let leader, let view = machines[leader].manager?.view(at: machines[leader].clock.local(at: now))
    else {
      return false
    }
    return view.reports.contains { $0.report.tasks.contains { $0.task == task.id && $0.phase == .serving } }
  }

  /// A node has decided to launch a task.
  mutating func checkInheritance(of launch: TaskLaunch, on index: Int) {
    let task = launch.task
    guard declaresVolume(launch), !machines[index].containers.has(task.id), let model = anonymous,
      let state = machines[index].process?.read({ $0.state }), let service = state.services[task.service]
    else { return }
    let own = model.volumes(on: index).filter { $0.isOf(task.service, slot: task.slot) }
    // The node does not know yet of a container that its former process has asked for.
    guard !own.contains(where: { orphanedStarts.contains($0.task) }) else { return }
    let last = own.filter { model.truths[$0.name]?.isFollowed == false }.max {
      $0.keptMilliseconds ?? .max < $1.keptMilliseconds ?? .max
    }
    let siblings = state.tasks.values.filter {
      $0.service == task.service && $0.slot == task.slot && $0.id != task.id
    }
    let isGlobal = service.specification.mode == .global
    let predecessors = siblings.filter { !isGlobal || $0.node == task.node }
    let isStartFirst = service.replacement.order == .startFirst
    let needsFresh =
      service.isJob || service.specification.hasDisposableVolumes
      || isStartFirst && predecessors.contains { $0.revision != task.revision }
    let text = "\(machines[index].name) starts \(task.containerName)"
    guard let inherited = launch.inheritableVolumes.first else {
      guard let last, model.isWritten(last), !needsFresh, predecessors.isEmpty, service.owns(last),
        isGlobal || model.truths[last.name]?.isContested == false, state.recoveries == 0,
        // Only a single replica waits for its predecessor in every case.
        last.isKept || service.reliesOnOwnVolumes && !isStartFirst,
        // The slot has worked with the volume that an overlapping task had.
        !own.contains(where: { $0.task > last.task })
      else { return }
      return violate(.anonymousVolumesLast, "\(text) without the slot's written volume")
    }
    if needsFresh || !model.isWritten(inherited) {
      violate(.anonymousVolumesLast, "\(text) with a used volume, where it needs a fresh one")
    } else if inherited.name != last?.name || last?.isKept != true {
      violate(.anonymousVolumesLast, "\(text) with a volume that is in use, or is not the slot's last")
    } else if let writer = model.knownWriters[.init(task.service, task.slot)], let known = writer.knownFrom,
      state.recoveries == model.recoveries, writer.machine != index, inherited.task < writer.task,
      task.id.placedAt > known
    {
      violate(
        .anonymousVolumesLast,
        "\(text) with a stale volume, after \(machines[writer.machine].name) had the slot")
    }
  }

  /// A kept volume is about to be deleted.
  mutating func checkDeletion(of volume: AnonymousVolume, on index: Int) {
    guard let model = anonymous, model.isWritten(volume), !isDisposable(volume) else { return }
    let others = model.volumes(on: index).filter { $0.name != volume.name && $0.sharesPlace(with: volume) }
      .filter(model.isWritten)
    let later = others.filter { $0.keptMilliseconds ?? .max > volume.keptMilliseconds ?? 0 }
    let text = "\(machines[index].name) deletes a written volume of \(volume.service)"
    if others.count < 2 || later.isEmpty {
      violate(.anonymousVolumesLast, "\(text) that is one of the slot's last two")
    } else if volume.hasWorked, !later.contains(where: \.hasWorked) {
      violate(.anonymousVolumesLast, "\(text) for the sake of tasks that have failed")
    }
  }

  private func isDisposable(_ volume: AnonymousVolume) -> Bool {
    hasDisposableVolumes && volume.service.stack == ExampleStack.backgroundStackName
  }

  /// Whether no node keeps more than the last two written volumes of a slot, and one that waits for a task.
  func keepsFewAnonymousVolumes(_ state: State) -> Bool {
    guard let model = anonymous else { return true }
    return taken.allSatisfy { index in
      let kept = model.volumes(on: index).filter(\.isKept)
      return kept.allSatisfy { volume in
        let service = state.services[volume.service]
        let isShort =
          service.map { state.tasks(of: volume.service).count < state.desiredTasks(of: $0) } == true
        return model.isWritten(volume) && !(isDisposable(volume) && service != nil)
          && kept.count(where: volume.sharesPlace) <= (isShort ? 3 : 2)
      }
    }
  }
}
