import Cluster
import Control
import Testing
import Timing

@Suite("Commands around updates")
struct UpdateCommandTests {
  private static let before = UpdateCommands.Stage.before.job(of: ServiceName.web)
  private static let after = UpdateCommands.Stage.after.job(of: ServiceName.web)

  private var scene = Scene(nodes: ["a1", "b1"])
  private var images: [String] { scene.tasks.map(image) }

  private static func deploy(_ image: String, _ change: (inout Service) -> Void = { _ in }) -> Intent {
    .deploy(image: image, update: UpdatePolicy(monitor: .seconds(1), order: .startFirst)) {
      $0.rollback = $0.update
      $0.template.ports = [Port(target: 80, published: 80)]
      $0.template.environment = [Setting("NAME", "{{.Service.Name}}")]
      $0.updateCommands = UpdateCommands(before: ["migrate"], after: ["upgrade"], timeLimit: .seconds(900))
      change(&$0)
    }
  }

  private func image(of task: DesiredTask) -> String {
    scene.state.services[task.service]?.template(of: task.revision)?.image ?? ""
  }

  private func running(_ job: ServiceName) -> [DesiredTask] {
    scene.state.tasks(of: job).filter { !$0.isDone }
  }
  private func phases(_ job: ServiceName) -> [JobRun.Phase] { scene.state.jobs[job]?.runs.map(\.phase) ?? [] }

  /// Lets the controllers act second by second, while every task of the service serves. No decision may be refused.
  private mutating func pass(_ seconds: Int = 3) {
    for second in 0...seconds {
      if second > 0 { scene.pass(.seconds(1)) }
      for round in 0... {
        for task in scene.tasks where scene.phases[task.id] == nil { scene.phases[task.id] = .serving }
        let intents = scene.reconcile()
        for intent in intents { #expect(!scene.apply(intent).isRefused, "\(intent.summary)") }
        if intents.isEmpty { break }
        precondition(round < 30, "the controllers do not come to an end: \(intents.map(\.summary))")
      }
    }
  }

  private mutating func end(_ job: ServiceName, succeeded: Bool = true) {
    for task in running(job) { scene.phases[task.id] = .ended(succeeded: succeeded, message: "code 3") }
    pass()
  }

  private mutating func release(_ image: String) {
    scene.accept(Self.deploy(image))
    pass()
    end(Self.before)
    end(Self.after)
  }

  @Test("a migration waits for the extensions of its deploy")
  mutating func awaitsExtensions() {
    guard case .deploy(var stack) = Self.deploy("web:1") else { preconditionFailure("it is a deploy") }
    stack.databases = [DatabaseSpecification(name: "db", zones: ["a"], owner: "db")]
    stack.databases[0].extensions = [DatabaseExtension(name: "postgis")]
    scene.accept(.deploy(stack))
    scene.take(.initializing(primary: "a1"), .solo(primary: "a1"))
    scene.report(.primary(position: LSN(5), synchronousStandby: nil, standbys: []), on: "a1")
    pass()
    #expect(running(Self.before).isEmpty)
    scene.databases["a1"]?.setup = SetupResult(of: stack.databases[0])
    pass()
    #expect(running(Self.before).count == 1)
  }

  @Test("the first deploy runs one command before any task, and the other when all serve")
  mutating func first() throws {
    scene.accept(Self.deploy("web:1"))
    pass()
    #expect(scene.tasks.isEmpty && running(Self.after).isEmpty)
    let task = try #require(running(Self.before).first)
    let template = try #require(scene.state.launch(of: task, cluster: "c1")).template
    #expect(template.image == "web:1" && template.command == ["migrate"] && template.ports.isEmpty)
    #expect(template.environment["NAME"] == "shop_web")
    end(Self.before)
    #expect(images == ["web:1", "web:1"] && scene.rollout == nil && running(Self.after).count == 1)
  }

  @Test("the old version serves, and is repaired, until the command has succeeded")
  mutating func update() {
    release("web:1")
    scene.accept(Self.deploy("web:2"))
    pass(700)
    scene.phases[scene.task(1).id] = .ended(succeeded: false, message: "crashed")
    scene.accept(.scale(.web, replicas: 3))
    pass()
    #expect(images == ["web:1", "web:1", "web:1"] && scene.rollout == .updating)
    #expect(running(Self.before).map(image) == ["web:2"] && running(Self.after).isEmpty)
    let early = Assignment(service: .web, slot: 4, node: "a1", revision: scene.revision)
    #expect(scene.apply(.assign(remove: [], add: [early])).isRefused)
    end(Self.before)
    #expect(images == ["web:2", "web:2", "web:2"] && running(Self.after).map(image) == ["web:2"])
  }

  @Test(
    "a failure pauses the update, and the same file or `job run` repeats the command",
    arguments: [true, false])
  mutating func failure(deploysAgain: Bool) {
    release("web:1")
    scene.accept(Self.deploy("web:2"))
    pass()
    end(Self.before, succeeded: false)
    scene.accept(.restart(.web))
    pass()
    #expect(images == ["web:1", "web:1"] && scene.state.services[.web]?.rollout?.isPaused == true)
    scene.accept(deploysAgain ? Self.deploy("web:2") : .job(Self.before, .run))
    pass()
    end(Self.before)
    #expect(images == ["web:2", "web:2"] && phases(Self.before) == [.succeeded, .failed, .succeeded])
    #expect(phases(Self.after) == [.succeeded, .running])
  }

  @Test("after a failure at the first deploy, no version starts or can be rolled back to")
  mutating func firstFailure() {
    for image in ["web:1", "web:2"] {
      scene.accept(Self.deploy(image))
      pass()
      end(Self.before, succeeded: false)
      #expect(scene.tasks.isEmpty && scene.apply(.rollBack(.web)).isRefused)
    }
    release("web:3")
    #expect(images == ["web:3", "web:3"] && scene.apply(.rollBack(.web)).isRefused)
  }

  @Test("neither the same file, a restart, a rollback nor a new leader runs a command again")
  mutating func once() {
    release("web:1")
    scene.accept(Self.deploy("web:2"))
    pass()
    scene.controllers = Controllers()
    #expect(scene.apply(Self.deploy("web:2")) == .unchanged)
    end(Self.before)
    end(Self.after)
    for intent in [Intent.restart(.web), .rollBack(.web)] {
      scene.accept(intent)
      pass()
    }
    #expect(images == ["web:1", "web:1"])
    #expect(
      phases(Self.before) == [.succeeded, .succeeded] && phases(Self.after) == [.succeeded, .succeeded])
  }

  @Test("a rollback takes back the command that has not started")
  mutating func rollback() {
    release("web:1")
    scene.accept(Self.deploy("web:2"))
    pass()
    end(Self.before, succeeded: false)
    scene.accept(.rollBack(.web))
    pass()
    #expect(images == ["web:1", "web:1"] && scene.rollout == .completed)
    #expect(phases(Self.after) == [.succeeded, .skipped])
    scene.accept(.job(Self.before, .run))
    pass()
    #expect(running(Self.before).map(image) == ["web:1"])
  }

  @Test("Docker's rollback starts no command, unless it returns to a version that has not had its own")
  mutating func dockerRollback() throws {
    func rollBack(to image: String) throws {
      guard case .deploy(let stack) = Self.deploy(image) else { preconditionFailure() }
      let change = Edit.Change.service(
        try #require(stack.services.first), stack: "shop", login: nil, restarts: false)
      var edit = Edit(change, version: scene.state.version(ofService: .web), document: "{}")
      edit.isRollback = true
      scene.accept(.edit(edit))
      pass()
    }
    release("web:1")
    scene.accept(Self.deploy("web:2"))
    pass()
    end(Self.before, succeeded: false)
    try rollBack(to: "web:1")
    #expect(scene.rollout == .completed && running(Self.before).isEmpty && running(Self.after).isEmpty)
    try rollBack(to: "web:2")
    #expect(images == ["web:1", "web:1"] && running(Self.before).map(image) == ["web:2"])
    end(Self.before)
    #expect(images == ["web:2", "web:2"] && running(Self.after).map(image) == ["web:2"])
  }

  @Test("a command waits for the service's other one, and for a lost node")
  mutating func neverTwo() throws {
    scene.accept(Self.deploy("web:1"))
    pass()
    end(Self.before)
    scene.accept(Self.deploy("web:2"))
    scene.silence(try #require(running(Self.after).first).node)
    pass(1_000)
    #expect(phases(Self.before) == [.succeeded, .waiting] && phases(Self.after) == [.running, .waiting])
  }

  @Test("a command is stopped at its time limit, which is a failure")
  mutating func timeLimit() {
    scene.accept(Self.deploy("web:1"))
    pass(901)
    #expect(phases(Self.before) == [.failed] && scene.tasks.isEmpty)
  }

  /// One replica, whose volume is backed up first.
  private static func deployWithVolume(_ image: String, isImported: Bool = false) throws -> Intent {
    let intent = deploy(image) {
      $0.mode = .replicated(1)
      $0.labels = [Setting(Service.backupFirstLabel, "shop/data")]
      $0.template.mounts = [Mount(kind: .volume(driverOptions: []), source: "shop_data", target: "/data")]
    }
    guard case .deploy(var stack) = intent else { preconditionFailure() }
    let settings = BackupSettings(repository: "/backups", schedule: try Schedule("@yearly"))
    stack.volumes = [VolumeSpecification(name: "data", source: "shop_data", backup: settings)]
    if isImported { stack.volumes?[0].awaitsRestore = true }
    return .deploy(stack)
  }

  private var volumeRun: BackupRun? { scene.state.volumes["shop/data"]?.backups.run }

  private mutating func endVolumeStep(_ outcome: BackupOutcome = BackupOutcome(.succeeded, "done")) throws {
    scene.accept(.volume(.endStep(try #require(volumeRun).stepID, outcome)))
  }

  @Test("a volume is backed up first, unless it has had no writer yet")
  mutating func volumeBackupFirst() throws {
    // Otherwise a scheduled backup is always due.
    scene.stampsProposals = true
    for succeeds in [false, true] {
      scene.accept(try Self.deployWithVolume("web:1"))
      pass()
      #expect(running(Self.before).count == 1 && volumeRun == nil)
      end(Self.before, succeeded: succeeds)
    }
    #expect(images == ["web:1"] && running(Self.after).isEmpty)
    try endVolumeStep()
    pass()
    end(Self.after)
    scene.accept(try Self.deployWithVolume("web:2"))
    pass()
    #expect(running(Self.before).isEmpty)
    try endVolumeStep()
    pass()
    #expect(running(Self.before).map(image) == ["web:2"])
  }

  @Test("a volume that an update adds is not backed up first, also after the command has failed")
  mutating func addedVolume() throws {
    scene.stampsProposals = true
    release("web:1")
    for succeeds in [false, true] {
      scene.accept(try Self.deployWithVolume("web:2"))
      pass()
      #expect(running(Self.before).count == 1 && volumeRun == nil)
      end(Self.before, succeeded: succeeds)
    }
  }

  @Test("in a recovered stack both commands wait for the data, and then need no backup")
  mutating func recovery() throws {
    scene.accept(.volume(.hold(stack: "shop", true)), try Self.deployWithVolume("web:1", isImported: true))
    pass()
    scene.accept(.volume(.backup("shop/data", .begin(BackupRequest(.restore)))))
    var restored = BackupOutcome(.succeeded, "restored")
    restored.origin = RestoreOrigin(cluster: "former", stanza: "data-1", label: "1")
    for _ in 1...3 { try endVolumeStep(restored) }
    pass()
    #expect(volumeRun == nil && phases(Self.before) == [.waiting] && phases(Self.after) == [.waiting])
    scene.accept(.volume(.hold(stack: "shop", false)))
    pass()
    end(Self.before)
    #expect(images == ["web:1"] && running(Self.after).count == 1)
  }

  @Test("the command and a single replica share the node of their volume")
  mutating func volume() throws {
    func deploy(_ image: String) -> Intent {
      Self.deploy(image) {
        $0.mode = .replicated(1)
        $0.template.mounts = [Mount(kind: .volume(driverOptions: []), source: "shop_data", target: "/data")]
      }
    }
    scene.accept(.drain(node: "a1"), deploy("web:1"))
    pass()
    scene.accept(.activate(node: "a1"))
    end(Self.before)
    #expect(scene.places == ["b1"] && running(Self.after).map(\.node) == ["b1"])
  }

  @Test("a release holds although the last command ran on that node")
  mutating func releasedNode() throws {
    scene.accept(try Self.deployWithVolume("web:1"))
    pass()
    let node = try #require(running(Self.before).first).node
    end(Self.before, succeeded: false)
    #expect(scene.state.pins.pinnedNode(of: .web) == node)
    scene.accept(.release(.web, from: node))
    #expect(scene.state.pins.pinnedNode(of: .web) == nil)
  }

  @Test("the jobs come and go with the labels, and are no part of the stack's file")
  mutating func lifetime() {
    scene.accept(Self.deploy("web:1"))
    #expect(scene.state.services.declared(inStack: "shop").map(\.name) == ["web"])
    let taken = Service(name: Self.before.service, template: TaskTemplate(image: "other:1"))
    #expect(scene.apply(.deploy(Stack(name: "shop", services: [taken]))).isRefused)
    scene.accept(Self.deploy("web:1") { $0.updateCommands = nil })
    pass()
    #expect(scene.state.jobs.isEmpty && images == ["web:1", "web:1"])
    scene.accept(Self.deploy("web:2"), .remove(stack: "shop"))
    #expect(scene.state.services.isEmpty && scene.state.jobs.isEmpty)
  }
}
