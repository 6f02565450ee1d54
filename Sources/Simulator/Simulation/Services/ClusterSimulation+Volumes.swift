import Cluster
import Raft

/// The store's volume on each machine, and the nodes' volume drivers. Content is a version number, and a running container
/// writes all the time: a copy that is made beside one is outdated at once.
struct VolumeModel: Sendable {
  struct Work: Sendable {
    let step: VolumeStep
    /// The process generation of the manager whose driver runs it.
    let life: Int
    var endsAt: Instant
    var attempts = 0
    var outcome: BackupOutcome?
  }

  /// The version with every write that the store has taken.
  var latest = 0
  /// By machine; missing for an empty volume.
  var content: [Int: Int] = [:]
  /// By machine and token.
  var staged: [Int: [String: Int]] = [:]
  var installed: [Int: Set<String>] = [:]
  /// By machine, in the plan's order.
  var work: [Int: [Work]] = [:]
  var backup: Int?
  /// The tokens of restores.
  var restores: Set<String> = []
  /// Containers that an operator has given up with their node, and those that only the model can start after their
  /// manager's death: a real engine shows such a container before it starts.
  var ignored: Set<TaskID> = []
  /// The data is followed from the first operation on the volume, unless an operator has left it behind.
  var isUsed = false
  var isAbandoned = false
  /// The step IDs that were counted.
  var counted: Set<String> = []
}

// MARK: The service with a local volume

extension ClusterSimulation {
  private static let volume = "example/data"

  private func hasWriter(_ index: Int) -> Bool {
    machines[index].containers.running.contains {
      $0.isOfStore && $0.condition == .running && !volumeData.ignored.contains($0.task)
    }
  }

  private mutating func violateData(_ text: String) {
    if volumeData.isUsed, !volumeData.isAbandoned { violate(.oneVolumeWriter, text) }
  }

  private mutating func write(on index: Int) {
    volumeData.latest += 1
    volumeData.content[index] = volumeData.latest
  }

  /// An engine starts a container of the store, and creates the volume if the machine has none.
  mutating func mountVolume(for task: Task, on index: Int) {
    machines[index].hasVolume = true
    if let text = volumes.started(task) { violate(.dataStaysWithTask, text) }
    guard !machines[index].containers.running.contains(where: { $0.task == task.id }) else { return }
    if orphanedStarts.contains(task.id), newestState?.tasks.has(task.id) != true {
      volumeData.ignored.insert(task.id)
    }
    guard !volumeData.ignored.contains(task.id) else { return }
    if let other = machines.indices.first(where: { $0 != index && hasWriter($0) }) {
      violateData("the store takes writes on \(task.node) and on \(machines[other].name)")
    } else if volumeData.content[index] ?? 0 != volumeData.latest {
      violateData("the store starts on \(task.node) without its latest writes")
    }
    write(on: index)
  }

  /// Counts the phases that the log has reached.
  mutating func noteVolumes(in state: State) {
    for move in state.volumeMoves.values where volumeData.counted.insert(move.stepID).inserted {
      switch move.phase {
      case .preparing: break
      case .copying: counters[.movesCopying] += 1
      case .stopping: counters[.movesStopping] += 1
      case .installing: counters[.movesInstalling] += 1
      case .ended where move.outcome?.verdict == .succeeded:
        counters[.moves] += 1
        volumes.allowMove(from: move.from)
      case .ended: break
      }
    }
    guard let run = state.volumes[Self.volume]?.backups.run, run.phase == .stopping else { return }
    if volumeData.counted.insert(run.stepID).inserted { counters[.volumeStops] += 1 }
  }

  // MARK: Operators

  /// Does what `tercet release` does; returns the request's token, or none if the store is not pinned.
  mutating func releaseStore(via index: Int) -> [UInt64] {
    guard let node = newestState?.pinnedNode(of: ExampleStack.store) else { return [] }
    volumes.allowMove(from: node)
    volumeData.isAbandoned = true
    return [submit(.release(ExampleStack.store, from: node), to: index)]
  }

  mutating func operate(_ operation: VolumeOperation, via index: Int) -> [UInt64] {
    guard let state = newestState, let node = state.pinnedNode(of: ExampleStack.store) else { return [] }
    volumeData.isUsed = true
    var request = BackupRequest(operation == .backup ? .backup : .restore)
    switch operation {
    case .move: return [submit(.volume(.move(ExampleStack.store, to: nil)), to: index)]
    case .cancelMove: return [submit(.volume(.cancelMove(ExampleStack.store)), to: index)]
    case .protect: return [submit(.deploy(stackWithVolumeBackups(state)), to: index)]
    case .backup, .restore: break
    case .restoreElsewhere:
      request.node = state.newNode(for: [ExampleStack.store], besides: node)
      volumes.allowMove(from: node)
      volumeData.ignored.formUnion(state.tasks(of: ExampleStack.store).map(\.id))
    }
    return [submit(.volume(.backup(Self.volume, .begin(request))), to: index)]
  }

  /// The backups stop the store. Only a year's first minute is scheduled.
  private func stackWithVolumeBackups(_ state: State) -> Stack {
    let name = ExampleStack.store.stack
    var stack = Stack(
      name: name, services: state.services.filter { $0.0.stack == name }.map(\.1.specification),
      databases: state.databases.values.map(\.specification))
    let settings = (try? Schedule("@yearly")).map { BackupSettings(repository: "/backups", schedule: $0) }
    var volume = VolumeSpecification(name: "data", source: "example_data", backup: settings)
    volume.procedure.stops = true
    stack.volumes = [volume]
    return addingIngress(to: stack)
  }

  // MARK: The driver

  mutating func apply(_ plan: VolumePlan, on index: Int, life: Int) -> ActionResult {
    // The driver is a part of its manager's process.
    guard isAlive(index, life) else { return .done }
    volumeData.staged[index] = volumeData.staged[index]?.filter { plan.tokens.contains($0.key) }
    let known = (volumeData.work[index] ?? []).filter { $0.life == life }
    var work: [VolumeModel.Work] = []
    for step in plan.steps {
      if let running = known.first(where: { $0.step.id == step.id }) {
        work.append(running)
        continue
      }
      let time: Duration =
        switch step.work {
        case .send(_, false), .backUp(_, .first), .restore: .seconds(2)
        default: .milliseconds(400)
        }
      work.append(.init(step: step, life: life, endsAt: now + time))
      schedule(.notice(machine: index), after: time)
      checkStopped(for: step, on: index)
    }
    volumeData.work[index] = work
    return .done
  }

  /// The real driver asks Docker too. Here only the core keeps a step from a running container.
  private mutating func checkStopped(for step: VolumeStep, on index: Int) {
    switch step.work {
    case .send(_, true), .backUp(_, .last), .install, .setAside:
      // A node that is behind may work on a step that the log has given up.
      guard hasWriter(index), newestState?.volumePlan(on: machines[index].name).steps.contains(step) == true
      else { return }
      violateData("\(machines[index].name) begins \(step.id) while the store runs there")
    default: break
    }
  }

  /// Ends the steps whose time has come, and reports all.
  mutating func observeVolumes(on index: Int) {
    guard let all = volumeData.work[index] else { return }
    var own = all.filter { $0.life == machines[index].life }
    for place in own.indices where own[place].outcome == nil && own[place].endsAt <= now {
      own[place].outcome = complete(own[place].step, on: index)
      own[place].attempts += 1
      guard own[place].outcome == nil else { continue }
      if own[place].attempts >= 12 {
        own[place].outcome = BackupOutcome(.failed, "the receiver does not answer")
      }
      own[place].endsAt = now + .seconds(2)
      schedule(.notice(machine: index), after: .seconds(2))
    }
    volumeData.work[index] = own
    let reports = own.map { work in
      var report = VolumeStepReport(id: work.step.id)
      report.outcome = work.outcome
      return report
    }
    if machines[index].lastObservations.volumes.change(to: reports) { tell(.volumes(reports), on: index) }
  }

  /// Nil if it has to be tried again.
  private mutating func complete(_ step: VolumeStep, on index: Int) -> BackupOutcome? {
    let version = volumeData.content[index] ?? 0
    if hasWriter(index) { write(on: index) }
    switch step.work {
    case .receive, .backUp(_, .first), .findRepository: break
    case .backUp(_, .last): volumeData.staged[index, default: [:]][step.token] = version
    case .backUp:
      volumeData.backup = volumeData.staged[index]?[step.token] ?? version
      counters[.volumeBackups] += 1
      return BackupOutcome(.succeeded, "backup \(step.token)")
    case .restore:
      guard let backup = volumeData.backup else { return BackupOutcome(.failed, "there is no backup") }
      volumeData.staged[index, default: [:]][step.token] = backup
      volumeData.restores.insert(step.token)
      return BackupOutcome(.succeeded, "restored")
    case .send(let node, let isLast):
      guard let receiver = machines.firstIndex(where: { $0.name == node }), machines[receiver].process != nil,
        volumeData.work[receiver]?.contains(where: {
          $0.life == machines[receiver].life && $0.receives(step.token)
        })
          == true
      else { return nil }
      volumeData.staged[receiver, default: [:]][step.token] = isLast ? version : nil
    case .install:
      guard volumeData.installed[index]?.contains(step.token) != true else { break }
      guard let staged = volumeData.staged[index]?[step.token] else {
        return BackupOutcome(.failed, "it is gone")
      }
      volumeData.installed[index, default: []].insert(step.token)
      volumeData.content[index] = staged
      machines[index].hasVolume = true
      guard volumeData.restores.contains(step.token) else { break }
      write(on: index)
      counters[.volumeRestores] += 1
    case .setAside:
      volumeData.content[index] = nil
      machines[index].hasVolume = false
    }
    return BackupOutcome(.succeeded, "")
  }
}

extension VolumeModel.Work {
  fileprivate func receives(_ token: String) -> Bool {
    if case .receive = step.work { step.token == token && outcome != nil } else { false }
  }
}

extension ContainerObservation {
  var isOfStore: Bool { name.hasPrefix("example_store.") }
}
