import Cluster

// MARK: Slots with anonymous volumes

typealias PlacedVolume = (node: String, volume: AnonymousVolume)

extension Controllers {
  /// Keeps each `SlotData` at the task that serves its slot with a written anonymous volume. A task that never serves, as
  /// in a crash loop on another node, does not make the earlier data stale.
  func decideSlotData(_ input: ControllerInput, _ pass: inout ControllerPass) {
    guard input.state.featureLevel >= .keepsAnonymousVolumes else { return }
    // The volumes, by service. The map is looked up only.
    var volumes: [ServiceName: [PlacedVolume]] = [:]
    for (node, report) in input.reports {
      for volume in report.anonymousVolumes where input.isCurrent(volume, on: node) {
        volumes[volume.service, default: []].append((node, volume))
      }
    }
    for (node, report) in input.reports where !report.anonymousVolumes.isEmpty {
      guard input.silence(of: node) < settings.nodeHeardWithin else { continue }
      let writers = Set(report.anonymousVolumes.filter { $0.isWritten && !$0.isKept }.map(\.task))
      for entry in report.tasks where entry.phase == .serving && writers.contains(entry.task) {
        guard let task = input.state.tasks[entry.task],
          let intent = input.slotDataChange(for: task, among: volumes[task.service] ?? []),
          input.state.workloads.isAloneInSlot(task)
        else { continue }
        pass.propose(intent)
      }
    }
  }
}

extension ControllerInput {
  /// The change to record, or nil if the log says enough about a task that has its slot's data.
  ///
  /// - Parameter volumes: the current volumes of the task's service.
  fileprivate func slotDataChange(for task: DesiredTask, among volumes: [PlacedVolume]) -> Intent? {
    guard let service = state.services[task.service], service.passesOnVolumes,
      service.specification.mode != .global
    else { return nil }
    guard let data = service.data(ofSlot: task.slot) else { return .slotData(task.id, formerNode: nil) }
    guard data.node == task.node else { return .slotData(task.id, formerNode: data.node) }
    if let former = data.formerNode, let report = reports[former], !report.awaitsEngine, !report.lacksEngine,
      !report.anonymousVolumes.contains(where: { $0.isOf(task.service, slot: task.slot) })
    {
      return .slotData(task.id, formerNode: nil)
    }
    // A replacement that was withdrawn has left its volume on another node. The new entry makes that volume stale.
    let hasRival = volumes.contains {
      $0.node != task.node && $0.volume.slot == task.slot
    }
    return hasRival ? .slotData(task.id, formerNode: data.formerNode) : nil
  }

  /// Whether a task has the reported volume, or may continue with it.
  fileprivate func isCurrent(_ volume: AnonymousVolume, on node: String) -> Bool {
    guard let service = state.services[volume.service] else { return false }
    return service.passesOnVolumes && service.isCurrent(volume, on: node)
  }

  fileprivate func currentVolumes(of name: ServiceName) -> [PlacedVolume] {
    reports.flatMap { node, report in
      report.anonymousVolumes.filter { $0.service == name && isCurrent($0, on: node) }.map { (node, $0) }
    }
  }

  /// The newest of a slot's current volumes. An unwritten one counts: its task may have written just before it ended.
  func currentVolume(of name: ServiceName, slot: Int) -> PlacedVolume? {
    currentVolumes(of: name).filter { $0.volume.slot == slot }.max { $0.volume.task < $1.volume.task }
  }
}

extension ServicePlan {
  /// Whether a single `stop-first` replica has written to an anonymous volume on the task's node. Its replacement then
  /// waits there for that volume.
  func hasOnlyCopy(_ task: DesiredTask) -> Bool {
    guard let volumes = input.reports[task.node]?.anonymousVolumes, !volumes.isEmpty,
      service.reliesOnOwnVolumes
    else { return false }
    return volumes.contains {
      $0.isOf(name, slot: task.slot) && $0.isWritten && service.isCurrent($0, on: task.node)
    }
  }

  /// The empty slots whose volumes should get the next tasks, the most recently emptied first. After a scale-down the slots
  /// have gaps, so the lowest empty slot is not always the one that an update or a stop has emptied.
  var slotsWithWaitingVolumes: [Int] {
    // A slot's number may also be part of a named volume's name.
    guard service.isUpdating || service.specification.isSingle && service.localVolumes.isEmpty else {
      return []
    }
    let waiting = input.currentVolumes(of: name).map(\.volume)
      .filter { volume in !places.contains { $0.slot == volume.slot } }
      .sorted { ($0.keptMilliseconds ?? .max, $1.slot) > ($1.keptMilliseconds ?? .max, $0.slot) }
    return waiting.reduce(into: []) { slots, volume in
      if !slots.contains(volume.slot) { slots.append(volume.slot) }
    }
  }
}
