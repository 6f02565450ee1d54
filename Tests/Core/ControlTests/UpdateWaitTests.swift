import Cluster
import Control
import Testing
import Timing

@Suite("Services that wait for another one's command")
struct UpdateWaitTests {
  private var scene = Scene(nodes: ["a1", "b1"])

  private func name(_ service: String) -> ServiceName { ServiceName(stack: "shop", service: service) }

  private func service(_ name: String, _ image: String, migrates: Bool = false, after: [String]? = nil)
    -> Service
  {
    let policy = UpdatePolicy(monitor: .seconds(1), order: .startFirst)
    var service = Service(name: name, template: TaskTemplate(image: image), update: policy, rollback: policy)
    service.updateCommands = migrates ? UpdateCommands(before: ["migrate"]) : nil
    service.dependencies = after
    return service
  }

  private func web(_ version: Int) -> Service { service("web", "app:\(version)", migrates: true) }
  private func worker(_ version: Int) -> Service { service("worker", "app:\(version)") }

  /// Such as `web=1 worker=1`: each running task with its image's tag. A command is `web!`.
  private var running: String {
    let state = scene.state
    let tasks = state.tasks.values.filter { !$0.isDone }.map { task -> String in
      let image = state.services[task.service]?.template(of: task.revision)?.image ?? ""
      let name =
        state.services.updatedService(of: task.service).map { $0.service + "!" } ?? task.service.service
      return "\(name)=\(image.suffix(1))"
    }
    return tasks.sorted().joined(separator: " ")
  }

  private func isPaused(_ service: String) -> Bool {
    scene.state.services[name(service)]?.rollout?.isPaused == true
  }

  /// Lets the controllers act second by second, while every task serves. No decision may be refused.
  private mutating func pass(_ seconds: Int = 3) {
    for _ in 0..<seconds {
      scene.pass(.seconds(1))
      for _ in 0..<10 {
        for task in scene.state.tasks.keys where scene.phases[task] == nil { scene.phases[task] = .serving }
        let intents = scene.reconcile()
        for intent in intents { #expect(!scene.apply(intent).isRefused, "\(intent.summary)") }
        if intents.isEmpty { break }
      }
    }
  }

  private mutating func submit(_ intent: Intent) {
    #expect(!scene.apply(intent).isRefused)
    pass()
  }

  private mutating func deploy(_ services: Service...) {
    submit(.deploy(Stack(name: "shop", services: services)))
  }

  /// As Docker's client does.
  private mutating func write(_ service: Service, in deployment: UInt64? = nil) {
    var edit = Edit(
      .service(service, stack: "shop", login: nil, restarts: false),
      version: scene.state.version(ofService: name(service.name)), document: "{}")
    edit.deployment = deployment
    submit(.edit(edit))
  }

  private mutating func end(_ job: String = "web-before-update", succeeded: Bool = true) {
    for task in scene.state.tasks(of: name(job)) where !task.isDone {
      scene.phases[task.id] = .ended(succeeded: succeeded, message: "code 3")
    }
    pass()
  }

  private mutating func failSecondVersion() {
    deploy(web(1), worker(1))
    end()
    deploy(web(2), worker(2))
    end(succeeded: false)
  }

  @Test("the same image waits, and so does `depends_on`, also through another service; the rest does not")
  mutating func selection() {
    for (version, meanwhile) in [(1, "cache=1 web!=1"), (2, "cache=2 far=1 mail=1 web!=2 web=1 worker=1")] {
      deploy(
        web(version), service("worker", "docker.io/library/app:\(version)"),
        service("cache", "cache:\(version)"),
        service("mail", "mail:\(version)", after: ["web"]), service("far", "far:\(version)", after: ["mail"]))
      #expect(running == meanwhile)
      end()
    }
    #expect(running == "cache=2 far=2 mail=2 web=2 worker=2")
  }

  @Test("a stop-first service that has waited for a migration does not start its former version again")
  mutating func fallback() {
    for version in 1...2 {
      var waiting = worker(version)
      waiting.update.order = .stopFirst
      deploy(web(version), waiting)
      #expect(scene.state.fallbackObstacle(of: name("worker")) == nil)
      end()
    }
    #expect(scene.state.fallbackObstacle(of: name("worker")) != nil)
    #expect(scene.state.fallbackObstacle(of: name("web")) == nil)
  }

  @Test(
    "after a failure the old version is kept up, until the command is repeated", arguments: [true, false])
  mutating func failure(deploysAgain: Bool) {
    failSecondVersion()
    submit(.restart(name("worker")))
    write(worker(2))
    submit(.scale(name("worker"), replicas: 2))
    #expect(running == "web=1 worker=1 worker=1" && isPaused("worker"))
    submit(.scale(name("worker"), replicas: 1))
    if deploysAgain { deploy(web(2), worker(2)) } else { submit(.job(name("web-before-update"), .run)) }
    #expect(running == "web!=2 web=1 worker=1" && !isPaused("worker"))
    end()
    #expect(running == "web=2 worker=2")
  }

  @Test("a rollback takes the waiting services along, and a new one does not start")
  mutating func rollback() {
    failSecondVersion()
    deploy(web(2), worker(2), service("new", "app:2"))
    end(succeeded: false)
    submit(.rollBack(.web))
    #expect(running == "web=1 worker=1" && !isPaused("worker") && isPaused("new"))
    #expect(scene.apply(.rollBack(name("worker"))).isRefused)
  }

  @Test(
    "neither another image's command nor the removal of its service ends a wait", arguments: [true, false])
  mutating func takenBack(isRemoved: Bool) {
    failSecondVersion()
    if isRemoved { submit(.edit(Edit(.removeService(.web)))) } else { write(web(1)) }
    end()
    #expect(running.hasSuffix("worker=1") && isPaused("worker"))
    deploy(service("web", "app:2"), worker(2))
    #expect(running == "web=2 worker=2")
  }

  @Test("commands run in the order of `depends_on`, and together in a cycle", arguments: [true, false])
  mutating func order(isCycle: Bool) {
    deploy(
      service("api", "app:1", migrates: true, after: ["web"]),
      service("web", "app:1", migrates: true, after: isCycle ? ["api"] : nil))
    #expect(running == (isCycle ? "api!=1 web!=1" : "web!=1"))
    end()
    #expect(running == (isCycle ? "api!=1" : "api!=1 web=1"))
    end("api-before-update")
    #expect(running == "api=1 web=1")
  }

  @Test("a service that the command may need starts at the first deploy, and waits at later ones")
  mutating func needed() {
    for (version, meanwhile) in [(1, "web!=1 worker=1"), (2, "web!=2 web=1 worker=1")] {
      deploy(service("web", "app:\(version)", migrates: true, after: ["worker"]), worker(version))
      #expect(running == meanwhile)
      end()
    }
  }

  @Test("a job's deploy waits and is rolled back without a run, and other runs take the old version")
  mutating func jobs() {
    for version in 1...3 {
      var once = service("once", "app:\(version)")
      var report = service("report", "app:\(version)")
      once.job = Job(runsOnDeploy: true)
      report.job = Job()
      deploy(web(version), once, report)
      submit(.job(name("report"), .run))
      #expect(running == (version == 1 ? "web!=1" : "report=1 web!=\(version) web=1"))
      end(succeeded: version == 1)
      #expect(running == (version == 1 ? "once=1 report=1 web=1" : "report=1 web=1"))
      end("once")
      end("report")
    }
    submit(.rollBack(.web))
    #expect(running == "web=1" && scene.state.jobs[name("once")]?.activeRuns.isEmpty == true)
  }

  @Test("`docker stack deploy` may write the services in either order", arguments: [true, false])
  mutating func docker(isWebFirst: Bool) {
    for (version, meanwhile) in [(1, "web!=1"), (2, "web!=2 web=1 worker=1")] {
      let run = scene.state.appliedIndex
      for service in isWebFirst ? [web(version), worker(version)] : [worker(version), web(version)] {
        write(service, in: run)
      }
      submit(.endDeployment(run, stack: "shop"))
      #expect(running == meanwhile)
      end()
    }
    #expect(running == "web=2 worker=2")
  }

  @Test(
    "after a `docker stack deploy` that broke off, a worker waits for the next", arguments: [nil, ["web"]],
    [1, 2])
  mutating func brokenOff(dependencies: [String]?, nextVersion: Int) {
    deploy(web(1), worker(1))
    end()
    let second = service("worker", "app:2", after: dependencies)
    write(second, in: scene.state.appliedIndex)
    pass(30)
    write(second)
    #expect(running == "web=1 worker=1" && isPaused("worker"))
    let run = scene.state.appliedIndex
    for service in [web(nextVersion), second] { write(service, in: run) }
    submit(.endDeployment(run, stack: "shop"))
    end()
    #expect(running == "web=\(nextVersion) worker=2")
  }

  @Test("a service whose host name the command gets starts at the first deploy")
  mutating func named() {
    var first = web(1)
    first.template.environment = [
      Setting("FLAGS", "--worker-class sync"), Setting("STORE", "tcp://zeo:8100"),
    ]
    deploy(first, worker(1), service("zeo", "app:1"))
    #expect(running == "web!=1 zeo=1")
  }

  @Test("the leader ends a `docker stack deploy` that has fallen silent")
  mutating func silence() {
    write(worker(1), in: 7)
    pass(20)
    write(service("cache", "cache:1"), in: 7)
    pass(20)
    #expect(scene.apply(.endDeployment(8, stack: "shop")) == .unchanged && running == "")
    pass(10)
    #expect(running == "cache=1 worker=1")
  }
}

// MARK: Awaited jobs

extension UpdateWaitTests {
  private func job(_ name: String, _ version: Int, after: [String]? = nil) -> Service {
    var job = service(name, "app:\(version)", after: after)
    job.job = Job(runsOnDeploy: true)
    job.job?.isAwaited = true
    job.restart.condition = .none
    return job
  }

  private func site(_ version: Int, after: [String] = ["migrate"]) -> Service {
    service("web", "app:\(version)", after: after)
  }

  private mutating func failSecondJob() {
    deploy(job("migrate", 1), site(1))
    end("migrate")
    deploy(job("migrate", 2), site(2))
    end("migrate", succeeded: false)
  }

  @Test("only the dependents of an awaited job wait for it, also at the first deploy")
  mutating func awaitedJob() {
    for (version, meanwhile) in [(1, "migrate=1 worker=1"), (2, "far=1 migrate=2 web=1 worker=2")] {
      deploy(
        job("migrate", version), site(version), worker(version),
        service("far", "far:\(version)", after: ["web"]))
      #expect(running == meanwhile)
      end("migrate")
    }
    #expect(running == "far=2 web=2 worker=2")
  }

  @Test("a failed job pauses its dependents, until it is repeated", arguments: [true, false])
  mutating func failedJob(deploysAgain: Bool) {
    failSecondJob()
    #expect(running == "web=1" && isPaused("web"))
    if deploysAgain { deploy(job("migrate", 2), site(2)) } else { submit(.job(name("migrate"), .run)) }
    #expect(running == "migrate=2 web=1" && !isPaused("web"))
    end("migrate")
    deploy(job("migrate", 2), site(2))
    #expect(running == "web=2")
  }

  @Test("a rollback of the job or the stack does not run the earlier job", arguments: [true, false])
  mutating func rolledBackJob(wholeStack: Bool) {
    failSecondJob()
    submit(wholeStack ? .rollBackStack("shop") : .rollBack(name("migrate")))
    #expect(running == "web=1" && !isPaused("web"))
    deploy(job("migrate", 2), site(2))
    #expect(running == "migrate=2 web=1")
  }

  @Test("jobs run in the order of `depends_on`, and again for a dependent's new version")
  mutating func chain() {
    for version in 1...2 {
      let old = version == 1 ? "" : " web=1"
      deploy(
        job("assets", 1), job("migrate", 1), job("seed", 1, after: ["migrate"]),
        site(version, after: ["assets", "seed"]))
      #expect(running == "assets=1 migrate=1" + old)
      end("migrate")
      #expect(running == "assets=1 seed=1" + old)
      end("seed")
      #expect(running == "assets=1" + old)
      end("assets")
      #expect(running == "web=\(version)")
    }
  }

  @Test("jobs in a cycle run together, and a command that needs a job of its image runs after it")
  mutating func cycles() {
    deploy(
      job("a", 1, after: ["b"]), job("b", 1, after: ["a"]),
      service("web", "app:1", migrates: true, after: ["a"]))
    #expect(running == "a=1 b=1")
    end("a")
    end("b")
    #expect(running == "web!=1")
    end()
    #expect(running == "web=1")
  }

  @Test("a job's prerequisite does not wait for a command of its image that waits for the job")
  mutating func prerequisiteOfCommand() {
    for version in 1...2 {
      deploy(
        service("api", "app:\(version)"), job("migrate", version, after: ["api"]),
        service("web", "app:\(version)", migrates: true, after: ["migrate"]))
      end("migrate")
      end()
      #expect(running == "api=\(version) web=\(version)")
    }
  }

  @Test("a job starts when the services that it depends on are ready")
  mutating func prerequisites() {
    let services = [service("db", "db:1"), job("migrate", 1, after: ["db"]), site(1)]
    scene.accept(.deploy(Stack(name: "shop", services: services)))
    for _ in 0..<5 {
      scene.pass(.seconds(1))
      for intent in scene.reconcile() { _ = scene.apply(intent) }
      for task in scene.state.tasks.keys { scene.phases[task] = .starting }
    }
    #expect(running == "db=1")
    for task in scene.state.tasks.keys {
      scene.phases[task] = .serving
      scene.earlyPasses.insert(task)
    }
    pass()
    #expect(running == "db=1", "an early check does not count")
    scene.earlyPasses = []
    pass()
    #expect(running == "db=1 migrate=1")
  }

  @Test("an ordinary service becomes the job, and its dependent's update waits for it")
  mutating func conversion() {
    deploy(service("migrate", "app:1"), service("web", "app:1"))
    deploy(job("migrate", 1), site(2))
    #expect(running == "migrate=1 web=1")
    end("migrate")
    #expect(running == "web=2")
  }
}
