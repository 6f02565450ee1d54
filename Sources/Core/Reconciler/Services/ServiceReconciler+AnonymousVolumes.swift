import Cluster

// MARK: Passing anonymous volumes on

extension ServiceReconciler {
  enum Inheritance {
    /// A container of the slot has to be gone first, because it may have a volume that the task continues with.
    case pending
    /// The task may start, with these volumes in the place of fresh ones.
    case ready([AnonymousVolume])
  }

  func inheritance(of task: DesiredTask, _ pass: Pass, _ state: State) -> Inheritance {
    let volumes = anonymousVolumes.filter { $0.isOf(task.service, slot: task.slot) }
    guard !volumes.isEmpty, let service = state.services[task.service], service.passesOnVolumes,
      !startsBesidePredecessor(task, in: service, state)
    else { return .ready([]) }
    // An earlier attempt has made its container, and chosen its volumes.
    if containers?.contains(where: { $0.task == task.id }) == true { return .ready([]) }
    let orphans = (containers ?? []).filter {
      $0.identity.service == task.service && $0.identity.slot == task.slot
    }
    let launching = attempts.compactMapUnderWay {
      if case .runTask(let launch) = $0, launch.task.id != task.id { launch.task } else { nil }
    }
    if launching.contains(where: { $0.service == task.service && $0.slot == task.slot }) { return .pending }
    if orphans.contains(where: { !isAwaitedForVolumes($0, in: service) }) { return .ready([]) }
    guard orphans.isEmpty, volumes.allSatisfy(\.isKept) else { return .pending }
    return .ready(
      volumes.filter {
        $0.isWritten && service.isCurrent($0, on: node) && !isOvertaken($0, in: service, pass)
      })
  }

  /// Whether another node reports later data of the slot. The log misses a task that has left soon after its first write.
  private func isOvertaken(_ volume: AnonymousVolume, in service: ServiceState, _ pass: Pass) -> Bool {
    guard service.specification.mode != .global else { return false }
    return pass.others.contains { report in
      report.anonymousVolumes.contains {
        $0.sharesPlace(with: volume) && $0.task > volume.task && $0.isWritten && $0.hasWorked
          && service.isCurrent($0, on: report.description.name)
      }
    }
  }

  /// Whether the log has another task in the slot that goes on using its own volumes: one on this node, or the task
  /// that a `start-first` update replaces.
  private func startsBesidePredecessor(_ task: DesiredTask, in service: ServiceState, _ state: State) -> Bool
  {
    let isUpdatedFirst = service.replacement.order == .startFirst && service.specification.mode != .global
    return state.tasks.values.contains {
      $0.id != task.id && $0.slot == task.slot && $0.service == task.service
        && ($0.node == node || isUpdatedFirst && $0.revision != task.revision)
    }
  }

  /// Whether a slot's next task waits for the removal of an orphan. With `start-first`, a running orphan may be waiting for
  /// that task in turn. A container that the engine cannot remove holds back only a task that needs its data.
  private func isAwaitedForVolumes(_ orphan: ContainerObservation, in service: ServiceState) -> Bool {
    if orphan.condition == .running, service.replacement.order == .startFirst { return false }
    return service.reliesOnOwnVolumes || records[orphan.task]?.stage != .stopping(hasFailed: true)
  }

  func reportedVolumes(_ state: State) -> [AnonymousVolume] {
    anonymousVolumes.filter { volume in
      guard volume.isWritten || !volume.isKept, let service = state.services[volume.service] else {
        return false
      }
      return service.passesOnVolumes && service.owns(volume)
    }
  }
}

// MARK: Deleting anonymous volumes

extension ServiceReconciler {
  /// How many written volumes a node keeps for each path of a slot.
  private static let keptVolumeCount = 2

  mutating func deleteUnneededVolumes(
    _ tasks: [OwnTask], _ pass: Pass, _ state: State, _ desired: inout [Action]
  ) {
    forgetVolumes(state)
    // Missed entries arrive in steps, and an earlier state may have a label that the service has lost since.
    guard containers != nil, !pass.isCatchingUp else { return }
    let kept = anonymousVolumes.filter(\.isKept)
    for volume in kept where !isNeeded(volume, among: kept, tasks, state) {
      // An operator may have adopted it as an `external` volume.
      guard state.services.users(of: [volume.name]).isEmpty else { continue }
      desired.append(.deleteAnonymousVolume(name: volume.name))
    }
  }

  private func isNeeded(
    _ volume: AnonymousVolume, among kept: [AnonymousVolume], _ tasks: [OwnTask], _ state: State
  )
    -> Bool
  {
    guard volume.isWritten else { return false }
    if disposableVolumes.contains(volume.name) { return false }
    if awaitsSuccessor(volume, tasks, state) { return true }
    let rivals = kept.filter {
      $0.isWritten && $0.sharesPlace(with: volume) && !awaitsSuccessor($0, tasks, state)
    }
    .sorted { $0.keptMilliseconds ?? 0 > $1.keptMilliseconds ?? 0 }
    var survivors = Array(rivals.prefix(Self.keptVolumeCount))
    // A crash loop must not push out the volume of the last task that worked.
    if !survivors.contains(where: \.hasWorked), let valuable = rivals.first(where: \.hasWorked) {
      survivors[survivors.count - 1] = valuable
    }
    return survivors.contains(volume)
  }

  /// Whether a kept volume is probably between two tasks, so that it does not count as one of the last two.
  private func awaitsSuccessor(_ volume: AnonymousVolume, _ tasks: [OwnTask], _ state: State) -> Bool {
    guard let service = state.services[volume.service], service.passesOnVolumes,
      service.isCurrent(volume, on: node)
    else { return false }
    let own = tasks.filter { volume.isOf($0.task.service, slot: $0.task.slot) }
    guard own.isEmpty else {
      return own.allSatisfy { task in !anonymousVolumes.contains { $0.task == task.id && !$0.isKept } }
    }
    return state.tasks.values.count { $0.service == volume.service } < state.desiredTasks(of: service)
  }

  /// Follows the services' labels, and drops the memory of volumes that are gone.
  private mutating func forgetVolumes(_ state: State) {
    disposableVolumes = anonymousVolumes.filter { volume in
      // The label of a later service of the same name does not apply.
      guard let service = state.services[volume.service], service.owns(volume) else {
        return disposableVolumes.contains(volume.name)
      }
      // The job of an update command follows its service.
      let labelled =
        state.services.updatedService(of: volume.service).flatMap { state.services[$0] } ?? service
      return labelled.specification.hasDisposableVolumes
    }.map(\.name)
    guard attempts.hasFailures else { return }
    attempts.forgetFailures { [anonymousVolumes] target in
      target.kind == .anonymousVolume && !anonymousVolumes.contains { $0.name == target.name && $0.isKept }
    }
  }
}
