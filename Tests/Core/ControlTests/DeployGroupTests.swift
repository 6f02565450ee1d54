import Cluster
import Control
import Testing
import Timing

@Suite("Services that get the same new image")
struct DeployGroupTests {
  private var scene = Scene(nodes: ["a1", "b1"])
  private let worker = ServiceName(stack: "shop", service: "worker")

  /// The worker's update takes a second, and that of `web` twenty.
  private func stack(_ version: Int, _ action: UpdatePolicy.FailureAction, _ change: (inout Stack) -> Void)
    -> Stack
  {
    let services = [("web", 20), ("worker", 1)].map { name, seconds in
      Service(
        name: name, template: TaskTemplate(image: "app:\(version)"),
        update: UpdatePolicy(monitor: .seconds(seconds), failureAction: action, order: .startFirst),
        rollback: UpdatePolicy(monitor: .seconds(1), order: .startFirst))
    }
    var stack = Stack(name: "shop", services: services)
    change(&stack)
    return stack
  }

  /// Deploys two versions, and stops when the worker has replaced its task.
  private mutating func update(
    _ action: UpdatePolicy.FailureAction = .rollBack, _ change: (inout Stack) -> Void = { _ in }
  ) {
    for version in [1, 2] {
      scene.accept(.deploy(stack(version, action, change)))
      pass(5)
    }
  }

  /// Lets the controllers act second by second. New tasks serve, and commands succeed.
  private mutating func pass(_ seconds: Int) {
    for _ in 0..<seconds {
      scene.pass(.seconds(1))
      for _ in 0..<10 {
        for task in scene.state.tasks.values where scene.phases[task.id] == nil {
          scene.phases[task.id] =
            scene.state.isJob(task.service) ? .ended(succeeded: true, message: "") : .serving
        }
        if scene.act().isEmpty { break }
      }
    }
  }

  private mutating func crash(_ name: ServiceName) {
    for task in scene.state.tasks(of: name) {
      scene.phases[task.id] = .ended(succeeded: false, message: "exit code 7")
    }
    scene.act()
    pass(4)
  }

  /// The tags that the tasks of `web` and the worker run.
  private var running: [String] {
    [.web, worker].flatMap { name in
      scene.state.tasks(of: name).map {
        String(scene.state.services[name]?.template(of: $0.revision)?.image.suffix(1) ?? "")
      }
    }
  }

  private var workerPhase: Rollout.Phase? { scene.state.services[worker]?.rollout?.phase }
  private let reason: FailureText = "the update of shop/web to the same image has failed"

  @Test("a failure also rolls back the service that had finished")
  mutating func lateFailure() {
    update()
    crash(.web)
    #expect(running == ["1", "1"])
    #expect(workerPhase == .rolledBack(reason: reason))
    #expect(scene.state.groups.isEmpty)
  }

  @Test("a deploy of the former file ends the report of a rollback")
  mutating func revertedFile() {
    update()
    crash(.web)
    let tasks = scene.state.tasks
    #expect(scene.apply(.deploy(stack(1, .rollBack) { _ in })) == .accepted)
    pass(2)
    #expect(scene.rollout == .completed && workerPhase == .completed && scene.state.tasks == tasks)
    #expect(scene.apply(.deploy(stack(1, .rollBack) { _ in })) == .unchanged)
  }

  @Test("a deploy of the former file during the rollback leaves no report")
  mutating func revertedEarly() {
    update()
    for task in scene.state.tasks(of: .web) { scene.phases[task.id] = .ended(succeeded: false, message: "") }
    scene.act()
    #expect(scene.rollout != .updating && scene.rollout != .completed)
    scene.accept(.deploy(stack(1, .rollBack) { _ in }))
    pass(5)
    #expect(scene.rollout == .completed && running == ["1", "1"])
  }

  @Test("after two bad deploys in a row, a job returns as far as its service")
  mutating func jobAfterTwoDeploys() {
    for version in [1, 2, 3] {
      var job = Service(name: "tidy", template: TaskTemplate(image: "app:\(version)"))
      job.job = Job()
      scene.accept(.deploy(stack(version, .rollBack) { $0.services.insert(job, at: 0) }))
      pass(5)
    }
    crash(.web)
    let job = scene.state.services[ServiceName(stack: "shop", service: "tidy")]
    #expect(running.first == "1" && job?.specification.template.image == "app:1")
  }

  enum ChangedPart: CaseIterable { case image, config, variable, unrelated }

  @Test(
    "a cron or event job returns with the service whose change it shares, and does not run for that",
    arguments: ChangedPart.allCases, [true, false])
  mutating func jobs(change: ChangedPart, isScheduled: Bool) throws {
    let name = ServiceName(stack: "shop", service: "tidy")
    var job = Service(name: name.service, template: TaskTemplate(image: "tidy:1"))
    job.job = Job(schedule: isScheduled ? try Schedule("@yearly") : nil)
    if !isScheduled { job.job?.runsAfterOutageOf = ["worker"] }
    var templates: [TaskTemplate?] = []
    for version in [1, 2] {
      let file = stack(version, .rollBack) { stack in
        let config = SecretID(.config, "settings")
        stack.secrets = [
          SecretDefinition(config, version: "v\(version)", content: SecretContent([UInt8(version)]))
        ]
        stack.services[0].template.secrets = [SecretMount(config, target: "/settings")]
        stack.services[0].template.environment = [Setting("MODE", "\(version)")]
        var changed = job
        switch change {
        case .image: changed.template.image = stack.services[0].template.image
        case .config: changed.template.secrets = stack.services[0].template.secrets
        case .variable: changed.template.environment = stack.services[0].template.environment
        case .unrelated: changed.template.image = "tidy:\(version)"
        }
        stack.services.insert(changed, at: 0)
      }
      scene.accept(.deploy(file))
      templates.append(scene.state.services[name]?.specification.template)
      pass(5)
    }
    crash(.web)
    #expect(running == ["1", "1"] && templates[0] != templates[1])
    #expect(scene.state.services[name]?.specification.template == templates[change == .unrelated ? 1 : 0])
    #expect(scene.state.jobs[name]?.runs == [])
    let returned = change == .unrelated ? [] : [name]
    let notes = scene.state.history.intents.filter {
      $0.summary.hasSuffix("; job shop/tidy returns with shop/web")
    }
    #expect(scene.state.returnedJobs(with: .web) == returned && notes.count == returned.count)
    scene.accept(.restart(.web))
    #expect(scene.state.returnedJobs(with: .web) == [])
  }

  @Test("a service that has finished stays under watch, and its crash fails the other")
  mutating func watch() {
    update()
    #expect(workerPhase == .updating && scene.state.awaitedUpdate(of: worker) == .web)
    #expect(scene.act(after: .seconds(1)).isEmpty)
    crash(worker)
    #expect(running == ["1", "1"])
  }

  @Test("all complete with the last one, and a later crash fails nothing")
  mutating func success() {
    update()
    pass(20)
    #expect(scene.rollout == .completed && workerPhase == .completed && scene.state.groups.isEmpty)
    crash(worker)
    #expect(running == ["2", "2"])
  }

  @Test("each fails by its own action, and the same file tries them again as one")
  mutating func ownAction() {
    let change: (inout Stack) -> Void = { $0.services[1].update.failureAction = .pause }
    update(.rollBack, change)
    crash(.web)
    #expect(running == ["1", "2"] && workerPhase == .paused(reason: reason))
    crash(worker)
    #expect(running == ["1", "1"])
    scene.accept(.deploy(stack(2, .rollBack, change)))
    pass(5)
    #expect(running == ["2", "2"] && scene.state.awaitedUpdate(of: worker) == .web)
  }

  @Test("a service that ignores its failures delays no other", arguments: [0, 1])
  mutating func proceeding(place: Int) {
    update { $0.services[place].update.failureAction = .proceed }
    #expect(workerPhase == .completed)
  }

  @Test("another name is the same image only if it has the same ID", arguments: [true, false])
  mutating func identity(isSame: Bool) {
    update { stack in
      let tag = String(stack.services[0].template.image.suffix(1))
      stack.services[1].template.image = "worker:\(tag)"
      for (place, digit) in [tag, isSame ? tag : "f"].enumerated() {
        let id = "sha256:" + String(repeating: digit, count: 64)
        stack.services[place].template.imagePin = ImagePin(ids: [Setting("a1", id)])
      }
    }
    #expect(workerPhase == (isSame ? .updating : .completed))
  }

  @Test("a change of settings with the old image forms no group")
  mutating func sameImage() {
    update { stack in
      for place in 0...1 {
        stack.services[place].template.command = [stack.services[place].template.image]
        stack.services[place].template.image = "app:1"
      }
    }
    #expect(workerPhase == .completed && scene.state.groups.isEmpty)
  }

  @Test("a fix or a restart of one service leaves it in the group", arguments: [true, false])
  mutating func laterChange(isRestart: Bool) {
    update()
    let fix = stack(2, .rollBack) { $0.services[0].template.command = ["fixed"] }
    scene.accept(isRestart ? .restart(.web) : .deploy(fix))
    pass(5)
    crash(.web)
    #expect(running == ["1", "1"])
  }

  @Test("an operator's rollback of one service ends the other's watch")
  mutating func requestedRollback() {
    update()
    scene.accept(.rollBack(.web))
    #expect(workerPhase == .completed && scene.state.groups.isEmpty)
  }

  @Test("a service without a node to run on delays no other")
  mutating func stranded() {
    update {
      $0.services[0].placement.constraints = [Constraint(attribute: .id, isEqual: true, value: "a1")]
    }
    scene.accept(.health(node: "a1", .lost))
    #expect(workerPhase == .completed)
  }

  @Test("the command after an update waits for the group, and is skipped if that fails")
  mutating func afterUpdate() {
    update { $0.services[1].updateCommands = UpdateCommands(after: ["upgrade"]) }
    #expect(scene.state.workloads.latestRun(.after, of: worker)?.phase == .waiting)
    crash(.web)
    #expect(scene.state.workloads.latestRun(.after, of: worker)?.phase == .skipped)
  }

  @Test("Docker's client, which sends the services one by one, forms a group too")
  mutating func dockerStackDeploy() {
    scene.accept(.deploy(stack(1, .rollBack) { _ in }))
    pass(5)
    let start = scene.state.appliedIndex
    for service in stack(2, .rollBack, { _ in }).services {
      var edit = Edit(
        .service(service, stack: "shop", login: nil, restarts: false),
        version: scene.state.version(ofService: ServiceName(stack: "shop", service: service.name)),
        document: "{}")
      edit.deployment = start
      scene.accept(.edit(edit))
    }
    scene.accept(.endDeployment(start, stack: "shop"))
    pass(5)
    #expect(scene.state.isInLastDeploy(.web) && scene.state.isInLastDeploy(worker))
    crash(.web)
    #expect(running == ["1", "1"])
  }
}
