import Cluster
import Raft

// MARK: Commands around updates

/// The effects of the commands of `web`, judged by the machines and not by the log.
struct UpdateCommandModel: Sendable {
  fileprivate struct Work: Hashable {
    var stage: UpdateCommands.Stage
    var image: String
  }

  var hasDependent = false
  var hasAwaitedJob = false
  /// All four collections are looked up only.
  fileprivate var started: [TaskID: Work] = [:]
  fileprivate var succeeded: Set<Work> = []
  /// The first task of each run, by job and number.
  fileprivate var firstTasks: [String: TaskID] = [:]
  fileprivate var startedBeforeRecovery: Set<TaskID> = []

  /// The image of each task of the awaited job, and the images for which a task has succeeded. Both are looked up only.
  fileprivate var awaitedTasks: [TaskID: String] = [:]
  fileprivate var preparedImages: Set<String> = []

  /// A recovery may have lost the start or the end of any run.
  mutating func forgetRuns() {
    firstTasks = [:]
    startedBeforeRecovery = Set(started.keys)
  }

  mutating func succeed(_ task: TaskID) {
    if let work = started[task] { succeeded.insert(work) }
    if let image = awaitedTasks[task] { preparedImages.insert(image) }
  }

  /// Describes a command that is still owed; nil if there is none. A failure is reported, and then the operator's.
  func shortfall(in state: State) -> String? {
    guard let web = state.services[ExampleStack.web], web.rollout?.isPaused != true else { return nil }
    for stage in UpdateCommands.Stage.allCases {
      guard let run = state.workloads.latestRun(stage, of: ExampleStack.web) else {
        return "\(stage.label) has no run"
      }
      if run.phase.isActive { return "run \(run.number) of \(stage.label) is \(run.phase): \(run.reason)" }
      let work = Work(stage: stage, image: web.specification.template.image)
      if run.phase == .succeeded, web.rollout?.phase ?? .completed == .completed, !succeeded.contains(work) {
        return "\(stage.label) has not succeeded for \(work.image)"
      }
    }
    return nil
  }
}

extension ClusterSimulation {
  /// Makes the image of `ExampleStack.dependent` from that of `web`.
  private static let dependentPrefix = "mail-"
  private static let commandTime = Duration.seconds(4)

  var updateCommandShortfall: String? {
    updateCommands.flatMap { model in newestState.flatMap { model.shortfall(in: $0) } }
  }

  /// The example stack, with the commands if the scenario has them.
  func addingUpdateCommands(to stack: Stack) -> Stack {
    guard updateCommands != nil else { return stack }
    var stack = stack
    for place in stack.services.indices where stack.services[place].name == ExampleStack.web.service {
      stack.services[place].updateCommands = UpdateCommands(before: ["migrate"], after: ["upgrade"])
      guard updateCommands?.hasDependent == true else { continue }
      var dependent = stack.services[place]
      dependent.name = ExampleStack.dependent.service
      dependent.mode = .global
      dependent.updateCommands = nil
      dependent.template.image = Self.dependentPrefix + dependent.template.image
      dependent.template.ports = [Port(target: 6060, published: 6060)]
      dependent.endpoint = nil
      dependent.labels = []
      dependent.dependencies = [ExampleStack.web.service]
      if updateCommands?.hasAwaitedJob ?? false {
        var job = Service(
          name: ExampleStack.awaitedJob.service, template: TaskTemplate(image: dependent.template.image),
          restart: RestartPolicy(condition: .none))
        job.job = Job(runsOnDeploy: true)
        job.job?.isAwaited = true
        stack.services.append(job)
        dependent.dependencies = [job.name, ExampleStack.web.service]
      }
      stack.services.append(dependent)
    }
    stack.services.sort { $0.name < $1.name }
    return stack
  }

  /// Whether the log has dropped the task and cannot know of its container.
  private mutating func isWrittenOff(_ task: TaskID, on index: Int) -> Bool {
    guard newestState?.tasks.has(task) != true else { return false }
    return isExcused(
      .updateCommandsRunOnce,
      by: [
        .forgottenNode: forgottenNodes.contains(machines[index].name),
        .lateStart: orphanedStarts.contains(task),
        .lostTask: updateCommands?.startedBeforeRecovery.contains(task) == true,
      ])
  }

  private mutating func noteForAwaitedJob(_ task: DesiredTask, image: String, on index: Int) {
    guard let model = updateCommands, model.hasAwaitedJob else { return }
    if task.service == ExampleStack.dependent, !model.preparedImages.contains(image) {
      violate(
        .updateCommandsRunOnce, "\(task.containerName) starts before its job has succeeded for \(image)")
    }
    guard task.service == ExampleStack.awaitedJob else { return }
    updateCommands?.awaitedTasks[task.id] = image
    // The work outlasts the command, so the dependent is seen to wait for the job alone.
    schedule(.workEnds(machine: index, task.id, succeeded: true), after: Self.commandTime + .seconds(2))
  }

  /// An engine starts a task.
  mutating func noteForUpdateCommands(_ launch: TaskLaunch, on index: Int) {
    let task = launch.task
    let image = launch.template.image
    guard !machines[index].containers.running.contains(where: { $0.task == task.id }) else { return }
    let release =
      task.service == ExampleStack.dependent ? String(image.dropFirst(Self.dependentPrefix.count)) : image
    if ExampleStack.releasedTogether.contains(task.service),
      updateCommands?.succeeded.contains(.init(stage: .before, image: release)) == false
    {
      violate(
        .updateCommandsRunOnce, "\(task.containerName) starts before the command for \(image) has succeeded")
    }
    noteForAwaitedJob(task, image: image, on: index)
    guard let stage = task.service.updateStage else { return }
    let others = machines.indices.flatMap { host in
      machines[host].containers.running.filter {
        $0.isOfUpdateCommand && $0.isRunning && !isWrittenOff($0.task, on: host)
      }
    }
    if let other = others.first, !isWrittenOff(task.id, on: index) {
      violate(.updateCommandsRunOnce, "\(task.containerName) starts beside \(other.name)")
    }
    if let state = newestState, let run = state.workloads.run(of: task) {
      if let first = updateCommands?.firstTasks.updateValue(task.id, forKey: "\(task.service) \(run.number)")
      {
        violate(.updateCommandsRunOnce, "\(task.containerName) repeats the work of task \(first)")
      }
      // The same file again repeats a failed command, and a rollback may overtake its start.
      if stage == .after,
        let old = state.tasks(of: ExampleStack.web).first(where: {
          $0.revision < run.index && $0.id.placedAt < task.id.placedAt
            && state.services[$0.service]?.template(of: $0.revision)?.image != image
        })
      {
        violate(
          .updateCommandsRunOnce, "\(task.containerName) starts while \(old.containerName) is not replaced")
      }
    }
    counters[.updateCommands] += 1
    updateCommands?.started[task.id] = .init(stage: stage, image: image)
    schedule(.workEnds(machine: index, task.id, succeeded: true), after: Self.commandTime)
  }
}

extension ExampleStack {
  static let dependent = ServiceName(stack: "example", service: "mail")
  static let awaitedJob = ServiceName(stack: "example", service: "prepare")
  /// The services that wait for the command of `web`.
  fileprivate static let releasedTogether = [web, agent, work, store, dependent]
}

extension ServiceName {
  /// The stage, or nil unless the service is the job of a command of `web`.
  var updateStage: UpdateCommands.Stage? {
    UpdateCommands.Stage.allCases.first { $0.job(of: ExampleStack.web) == self }
  }
}

extension ContainerObservation {
  var isOfUpdateCommand: Bool {
    UpdateCommands.Stage.allCases.contains { isOf($0.job(of: ExampleStack.web)) }
  }
}
