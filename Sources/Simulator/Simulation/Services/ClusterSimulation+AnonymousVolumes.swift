import Cluster
import Manager
import Raft

/// The use that the stack files make of the `VOLUME` of their images.
public enum AnonymousVolumeKind: String, Hashable, Sendable, CaseIterable {
  case kept
  /// The services of the background stack call their anonymous volumes disposable.
  case disposable
}

/// The anonymous volumes on all machines. The images of the example, the cron job and the background stack declare one.
struct AnonymousVolumeModel: Sendable {
  static let target = "/data"

  /// The facts about a volume that its driver learns late, or never.
  struct Truth: Hashable, Sendable {
    var isWritten = false
    /// Since this volume's last task began, the slot has had a container on another machine.
    var isContested = false
    /// A container of the slot that had another volume has ended later on this machine.
    var isFollowed = false
  }

  struct Slot: Hashable, Comparable, Sendable {
    let service: ServiceName
    let number: Int

    init(_ service: ServiceName, _ number: Int) {
      self.service = service
      self.number = number
    }

    static func < (left: Self, right: Self) -> Bool {
      (left.service, left.number) < (right.service, right.number)
    }
  }

  /// A task that serves alone in its slot, and writes.
  struct Writer: Hashable, Sendable {
    let task: TaskID
    let machine: Int
    let since: Instant
    /// The log's index when the task had served for so long that the log must know of it.
    var knownFrom: Index?
  }

  /// The anonymous volumes by machine, as its driver lists them.
  var ledgers = SmallMap<Int, [AnonymousVolume]>()
  /// The truth about each volume, by the volume's name.
  var truths = SortedMap<String, Truth>()
  var writers = SortedMap<Slot, Writer>()
  /// The last of `writers` that the log must know of.
  var knownWriters = SortedMap<Slot, Writer>()
  var recoveries: UInt64 = 0

  func volumes(on machine: Int) -> [AnonymousVolume] { ledgers[machine] ?? [] }

  func isWritten(_ volume: AnonymousVolume) -> Bool { truths[volume.name]?.isWritten == true }
}

// MARK: The driver

extension ClusterSimulation {
  func declaresVolume(_ launch: TaskLaunch) -> Bool {
    let stacks = [ExampleStack.web.stack, ExampleStack.cron.stack, ExampleStack.backgroundStackName]
    return anonymous != nil && stacks.contains(launch.task.service.stack)
      && !launch.template.hasOwnMount(at: AnonymousVolumeModel.target)
  }

  /// An engine is about to create a container. One version in four never writes.
  mutating func mountAnonymousVolume(of launch: TaskLaunch, on index: Int) {
    let task = launch.task
    guard declaresVolume(launch), !machines[index].containers.has(task.id), var model = anonymous else {
      return
    }
    let inherited = launch.inheritedVolumes(imageVolumes: [AnonymousVolumeModel.target]).first { volume in
      model.volumes(on: index).contains { $0.name == volume.name && $0.isKept }
    }
    let volume = AnonymousVolume(
      name: inherited?.name ?? "v\(task.id)-\(counters[.starts])", target: AnonymousVolumeModel.target,
      task: task.id,
      identity: task.identity)
    if inherited != nil { counters[.inheritedVolumes] += 1 }
    var isContested = false
    for other in machines.indices where other != index {
      for rival in model.volumes(on: other) where rival.sharesPlace(with: volume) {
        model.truths.update(rival.name) { $0.isContested = true }
        if !rival.isKept { isContested = true }
      }
    }
    let writes = !isDrawn || chance.draw(.work, task.revision, fnv1a(task.service.service.utf8)) % 4 != 0
    model.truths[volume.name] = .init(isWritten: writes || inherited != nil, isContested: isContested)
    var ledger = model.volumes(on: index)
    ledger.noteMounted(volume)
    model.ledgers[index] = ledger
    anonymous = model
  }

  /// A task's container is about to be removed, or is gone.
  mutating func releaseAnonymousVolume(of task: TaskID, on index: Int) {
    guard let model = anonymous,
      let volume = model.volumes(on: index).first(where: { $0.task == task && !$0.isKept })
    else { return }
    let end = machines[index].containers.running.first { $0.task == task }.map { container in
      let hasSucceeded =
        if case .exited(code: 0, _, _) = container.condition { true } else { container.isHealthy }
      let runTime = Duration.milliseconds(Int(now.nanoseconds / 1_000_000 - container.startedMilliseconds))
      return AnonymousVolume.TaskEnd(hasFailed: !hasSucceeded, runTime: runTime)
    }
    var ledger = model.volumes(on: index)
    for earlier in ledger where earlier.isKept && earlier.sharesPlace(with: volume) {
      anonymous?.truths.update(earlier.name) { $0.isFollowed = true }
    }
    ledger.noteReleased(
      volume.name, isWritten: model.isWritten(volume), after: end, atMilliseconds: now.nanoseconds / 1_000_000
    )
    anonymous?.ledgers[index] = ledger
  }

  mutating func deleteAnonymousVolume(_ name: String, on index: Int) {
    guard let ledger = anonymous?.volumes(on: index),
      let volume = ledger.first(where: { $0.name == name && $0.isKept })
    else { return }
    checkDeletion(of: volume, on: index)
    counters[.deletedVolumes] += 1
    anonymous?.ledgers[index] = ledger.filter { $0.name != name }
    anonymous?.truths[name] = nil
  }

  /// This comes before the observation of the containers.
  mutating func observeAnonymousVolumes(on index: Int) {
    guard let before = anonymous?.volumes(on: index), !machines[index].containers.isDown else { return }
    for volume in before where !volume.isKept && !machines[index].containers.has(volume.task) {
      releaseAnonymousVolume(of: volume.task, on: index)
    }
    let seen = anonymous?.volumes(on: index) ?? []
    if machines[index].lastObservations.anonymousVolumes.change(to: seen) {
      tell(.anonymousVolumes(seen), on: index)
    }
  }

  /// Runs once a second: the drivers find the first writes.
  mutating func sampleAnonymousVolumes() {
    guard let model = anonymous else { return }
    for index in machines.indices where machines[index].process != nil {
      var ledger = model.volumes(on: index)
      for place in ledger.indices where model.isWritten(ledger[place]) { ledger[place].isWritten = true }
      guard ledger != model.volumes(on: index) else { continue }
      anonymous?.ledgers[index] = ledger
      changed(index)
    }
    noteWriters()
  }
}
