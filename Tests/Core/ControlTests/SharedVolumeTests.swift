import Cluster
import Control
import Testing
import Timing
import WireFormat

@Suite("Shared volumes")
struct SharedVolumeTests {
  private static let reader = ServiceName(stack: "blog", service: "reader")
  private static let blog = Stack(name: "blog", services: [.stateful("reader")])

  @Test("a new volume gets no task before its fill, and then pins nothing")
  func new() throws {
    var scene = Scene.deployed(.sharing())
    let attempt = try #require(scene.shared?.fill?.attempt)
    #expect(scene.places == [] && attempt.origin == nil && attempt.phase == .finishing)
    #expect(scene.apply(.oneOff(.run(.web, node: "a"))).isRefused)
    try scene.endFillStep()
    #expect(scene.places.sorted() == ["a", "b"] && scene.state.pins.pinnedNode(of: .web) == nil)
    #expect(scene.state.localVolumes.isEmpty && scene.controllers.problems == [])
    #expect(scene.apply(.deploy(.sharing())) == .unchanged)
    #expect(try State(decoding: scene.state.encoded()) == scene.state)
  }

  @Test(
    "files that only Docker knows are found and copied, also for a global service", arguments: [false, true])
  func found(isGlobal: Bool) throws {
    let scene = Scene.deployed(.sharing { if isGlobal { $0.services[0].mode = .global } }, filled: ["b"])
    let attempt = try #require(scene.shared?.fill?.attempt)
    #expect(attempt.node == "b" && attempt.origin?.source == "shop_data" && scene.places == [])
  }

  @Test("a local volume serves during the first pass, stops for the last, and stays")
  func conversion() throws {
    var scene = Scene.deployed(.withLocalVolume)
    let first = scene.task(1)
    scene.deploy(.sharing())
    #expect(scene.shared?.fill?.attempt?.phase == .copying)
    #expect(scene.places == [first.node, first.node] && scene.task(1) == first)
    try scene.endFillStep()
    let step = try #require(scene.state.volumePlan(on: first.node).steps.first)
    #expect(scene.places == [] && step.awaitedServices == [.web])
    try scene.endFillStep()
    #expect(scene.places.sorted() == ["a", "b"] && scene.mountsAreShared() == [true])
    #expect(scene.state.localVolumes["shop_data"]?.homes.map(\.node) == [first.node])
    #expect(scene.apply(.volume(.forget(source: "shop_data"))) == .accepted)
  }

  @Test("after a failed last pass the services return to the local volume, and the next attempt waits")
  func failure() throws {
    var scene = Scene.deployed(.withLocalVolume)
    let node = scene.task(1).node
    scene.deploy(.sharing(replicas: 1))
    try scene.endFillStep()
    try scene.endFillStep(.failed)
    #expect(scene.places == [node] && scene.mountsAreShared() == [false])
    #expect(scene.controllers.problems.map(\.code) == [.sharingFailed])
    scene.act(after: .seconds(30))
    #expect(scene.shared?.fill?.attempt == nil)
    scene.act(after: .seconds(31))
    #expect(scene.shared?.fill?.attempt?.phase == .copying)
  }

  @Test("an empty volume's fill leaves a lost node at once, whatever has failed before")
  func lostCreator() throws {
    var scene = Scene.deployed(.sharing())
    try scene.endFillStep(.failed)
    scene.act(after: .seconds(3))
    #expect(scene.shared?.fill?.attempt?.node == "b")
    scene.silence("b")
    scene.pass(.seconds(20))
    scene.settle()
    #expect(scene.state.nodes["b"]?.health == .lost && scene.shared?.fill?.attempt?.node == "a")
  }

  @Test(
    "an empty volume's fill leaves a node whose disk hangs or whose engine is down", arguments: [true, false])
  func stuckCreator(hasEngine: Bool) throws {
    var scene = Scene.deployed(.sharing())
    let attempt = try #require(scene.shared?.fill?.attempt)
    if hasEngine {
      scene.appliedIndexes[attempt.node] = attempt.id - 1
    } else {
      scene.engineless = [attempt.node]
    }
    scene.act()
    scene.act(after: .seconds(5))
    #expect(scene.shared?.fill?.attempt == attempt)
    scene.act(after: .seconds(20))
    scene.act()
    scene.act(after: .seconds(3))
    #expect(attempt.node == "a" && scene.shared?.fill?.attempt?.node == "b")
  }

  @Test("after a release the services do not wait out the pause that spares them another stop")
  func releasedOrigin() throws {
    var scene = Scene.deployed(.withLocalVolume)
    let node = scene.task(1).node
    scene.deploy(.sharing(replicas: 1))
    try scene.endFillStep()
    try scene.endFillStep(.failed)
    scene.accept(.release(.web, from: node))
    scene.settle()
    scene.act(after: .seconds(3))
    let attempt = try #require(scene.shared?.fill?.attempt)
    #expect(attempt.origin == nil)
  }

  @Test("a deploy without the key gives up a conversion")
  func cancelled() throws {
    var scene = Scene.deployed(.withLocalVolume)
    scene.deploy(.sharing(replicas: 1))
    try scene.endFillStep()
    scene.deploy(.withLocalVolume)
    #expect(scene.shared == nil && scene.places.count == 1 && scene.database.specification.fileStores == nil)
  }

  @Test("the stop waits for a one-off container")
  func oneOff() throws {
    var scene = Scene.deployed(.withLocalVolume)
    scene.deploy(.sharing(replicas: 1))
    scene.accept(.oneOff(.run(.web, node: scene.task(1).node)))
    scene.oneOffs = scene.state.oneOffs.keys
    try scene.endFillStep()
    #expect(scene.shared?.fill?.attempt?.phase == .copying && scene.places.count == 1)
  }

  @Test("a move that waits for its services admits only a fill that they wait for", arguments: [false, true])
  func besideMove(hasServed: Bool) throws {
    var scene = Scene.deployed(hasServed ? .withLocalVolume : .sharing(replicas: 1), filled: ["b"])
    if hasServed { scene.deploy(.sharing(replicas: 1)) }
    try scene.endFillStep(.failed)
    let fill = Intent.volume(.shared(source: "shop_data", .beginAttempt(node: "a")))
    scene.accept(.volume(.move(.web, to: "a")))
    for _ in 1...4 {
      #expect(scene.state.obstacle(to: fill, isScheduled: true) != nil)
      let step = try #require(scene.state.volumeMoves[.web]?.stepID)
      scene.accept(.volume(.endStep(step, BackupOutcome(.succeeded, ""))))
    }
    #expect(scene.state.volumeMoves[.web]?.phase == .starting)
    #expect((scene.state.obstacle(to: fill, isScheduled: true) != nil) == hasServed)
  }

  @Test(
    "when a fill shares a moved volume, the move and its batch succeed once the service serves",
    arguments: [DataBatch.Goal.evacuate(node: "b"), .gather(.web, on: "a")])
  func filledDuringMove(goal: DataBatch.Goal) throws {
    var scene = Scene.deployed(.sharing(replicas: 1), filled: ["b"])
    try scene.endFillStep(.failed)
    scene.accept(.volume(.beginBatch(goal)))
    for _ in 1...4 {
      let step = try #require(scene.state.volumeMoves[.web]?.stepID)
      scene.accept(.volume(.endStep(step, BackupOutcome(.succeeded, ""))))
    }
    scene.accept(.volume(.shared(source: "shop_data", .beginAttempt(node: "a"))))
    #expect(scene.state.volumeMoves[.web]?.phase == .starting)
    if scene.shared?.fill?.attempt?.phase == .copying { try scene.endFillStep() }
    try scene.reportFillStep()
    for _ in 1...3 { scene.act() }
    #expect(scene.mountsAreShared() == [true] && scene.state.pins.pinnedNode(of: .web) == nil)
    #expect(scene.state.volumeMoves[.web]?.phase == .starting && scene.state.batches.last?.outcome == nil)
    scene.settle()
    #expect(scene.state.volumeMoves[.web]?.outcome?.verdict == .succeeded)
    #expect(scene.state.batches.last?.outcome?.verdict == .succeeded)
    #expect((scene.state.nodes["b"]?.availability == .drained) == (goal == .evacuate(node: "b")))
  }

  @Test("other stacks and earlier revisions get the shared files too")
  func everyMount() throws {
    var scene = Scene.deployed(.withLocalVolume)
    scene.deploy(Self.blog)
    scene.deploy(.sharing(replicas: 1) { $0.services[0].template.image = "web:2" })
    try scene.endFillStep()
    #expect(scene.state.tasks.isEmpty)
    try scene.endFillStep()
    #expect(scene.mountsAreShared() == [true, true] && scene.mountsAreShared(of: Self.reader) == [true])
    #expect(scene.apply(.deploy(Self.blog)) == .unchanged)
  }

  @Test("a takeover begins a generation with another login, and restarts the tasks of every stack")
  func generation() throws {
    var scene = try Scene.sharedAndServing()
    scene.deploy(Self.blog)
    let former = try #require(scene.shared)
    scene.take(.promoting(primary: "b", from: "a"), .solo(primary: "b"))
    #expect(scene.shared == former && scene.state.tasks.count == 3, "a failover loses no commit")
    scene.accept(.health(node: "b", .lost), .takeOver(database: "db", on: "a"))
    let store = try #require(scene.database.specification.fileStores?.first)
    #expect(store.name == former.store.name && store.login != former.store.login)
    #expect(store.password != former.store.password && scene.state.tasks.isEmpty)
  }

  @Test("a file system that a restore has left without its files is filled from the kept copy")
  func refill() throws {
    var scene = Scene.deployed(.sharing(), filled: ["b"])
    try scene.endFillStep()
    scene.reportMount(.unfilled, on: "a")
    scene.settle()
    #expect(scene.shared?.fill == nil, "the mount may be a moment behind")
    scene.pass(.seconds(3))
    scene.settle()
    #expect(scene.shared?.fill?.attempt?.node == "b" && scene.shared?.fill?.attempt?.origin != nil)
    scene.reportMount(.ready, on: "a")
    scene.settle()
    #expect(scene.shared?.fill == nil)
  }

  @Test("only a worker with a task gets the password")
  func workers() throws {
    var scene = Scene.deployed(.sharing(replicas: 1))
    try scene.endFillStep()
    let node = scene.task(1).node
    let projection = WorkerProjection(scene.state)
    let mount = try #require(scene.state.sharedMount(of: "shop_data"))
    #expect(
      mount.store.password.hasPrefix("s3cret")
        && projection.state(for: node).sharedMount(of: "shop_data") == mount)
    #expect(projection.state(for: node).sharedSources(on: node) == ["shop_data"])
    let other = projection.state(for: node == "a" ? "b" : "a").encoded()
    #expect(!String(decoding: other, as: UTF8.self).contains("s3cret"))
  }

  @Test("the files stay until an operator deletes the unused volume, and the database until then")
  func deletion() throws {
    var scene = try Scene.sharedAndServing()
    let delete = Intent.volume(.shared(source: "shop_data", .delete))
    #expect(
      scene.apply(delete).isRefused && Self.cause(scene.apply(.databaseChange("db", .remove))) == .inDatabase)
    scene.deploy(
      .sharing {
        $0.services = []
        $0.sharedVolumes = nil
      })
    #expect(Self.cause(scene.apply(.databaseChange("db", .remove))) == .inDatabase)
    scene.accept(delete)
    scene.settle()
    #expect(scene.database.specification.fileStores?.map(\.isDeleted) == [true])
    scene.settleWithStores()
    #expect(scene.shared == nil && scene.apply(.databaseChange("db", .remove)) == .accepted)
  }

  // MARK: The local copy until the fill has ended

  private static func backedUp(sharing: Bool) throws -> Stack {
    let backup = BackupSettings(repository: "/backups", schedule: try Schedule("@yearly"))
    var stack = sharing ? Stack.sharing(replicas: 1) : Stack.withLocalVolume
    stack.databases[0].backup = backup
    if !sharing { stack.volumes = [VolumeSpecification(name: "data", source: "shop_data", backup: backup)] }
    return stack
  }

  @Test("a volume keeps its backups until the database has its files")
  func keptBackups() throws {
    var scene = Scene.deployed(try Self.backedUp(sharing: false))
    scene.stampsProposals = true
    let before = try #require(scene.state.volumes["shop/data"])
    scene.deploy(try Self.backedUp(sharing: true))
    #expect(scene.shared?.fill?.attempt == nil, "the database has no backup yet")
    if scene.database.backups.run == nil { scene.accept(.backup("db", .begin(BackupRequest(.backup)))) }
    let run = try #require(scene.database.backups.run)
    scene.accept(.backup("db", .finish(run: run.id, BackupOutcome(.succeeded, ""))))
    scene.settle()
    try scene.endFillStep(.failed)
    #expect(scene.state.volumes["shop/data"] == before)
    #expect(scene.apply(.deploy(try Self.backedUp(sharing: true))) == .unchanged)
    #expect(scene.apply(.deploy(Self.blog)) == .accepted)
    scene.act(after: .seconds(3))
    scene.accept(.volume(.backup("shop/data", .begin(BackupRequest(.backup)))))
    try scene.endFillStep()
    #expect(scene.shared?.fill?.attempt?.phase == .copying, "the last pass waits for the backup")
    scene.accept(.volume(.backup("shop/data", .cancel)))
    try scene.endFillStep()
    #expect(scene.apply(.volume(.backup("shop/data", .begin(BackupRequest(.backup))))).isRefused)
    try scene.endFillStep()
    #expect(scene.shared?.fill == nil && scene.state.volumes.isEmpty)
    #expect(scene.apply(.deploy(try Self.backedUp(sharing: true))) == .unchanged)
  }

  @Test("an export from before the fill's end restores the volume first, and does not share an empty one")
  func importedBeforeFill() throws {
    var exported = try Self.backedUp(sharing: true)
    exported.volumes = try Self.backedUp(sharing: false).volumes
    exported.volumes?[0].awaitsRestore = true
    let scene = Scene.deployed(exported)
    #expect(scene.shared?.fill != nil && scene.shared?.fill?.attempt == nil && scene.places == [])
  }

  @Test(
    "the last pass marks the local copy, which only a log that knows the fill's end accepts",
    arguments: [BackupOutcome.Verdict.succeeded, .failed])
  func sentMark(verdict: BackupOutcome.Verdict) throws {
    var scene = Scene.deployed(.withLocalVolume)
    let node = scene.task(1).node
    var earlier = try #require(scene.state.storage.proof(ofVolume: "shop_data", on: node))
    // The node has confirmed its first mark.
    earlier.oldest = earlier.epoch
    scene.deploy(.sharing(replicas: 1))
    try scene.endFillStep()
    let sent = try #require(scene.state.volumePlan(on: node).steps.first?.proofs.first).epoch
    #expect(sent > earlier.epoch && earlier.verdict(on: .epoch(sent)) != .fits)
    try scene.endFillStep(verdict)
    #expect(scene.state.storage.proof(ofVolume: "shop_data", on: node)?.epoch == sent)
  }

  // MARK: Refusals

  private static func cause(_ outcome: Outcome) -> SharingRefusal.Cause? {
    if case .refused(.coded(.sharing(let refusal))) = outcome { refusal.cause } else { nil }
  }

  private static let harmfulChanges: [(SharingRefusal.Cause, Stack)] = [
    (.stillMounted, .withLocalVolume),
    (.moved, .sharing { $0.sharedVolumes?[0].name = "other" }),
    (.nameTaken, .sharing { $0.sharedVolumes?[0].source = "shop_other" }),
    (.unknownDatabase, .sharing { $0.sharedVolumes?[0].database = "none" }),
    (.invalidName, .sharing { $0.sharedVolumes?[0].source = "data_{{.Task.Slot}}" }),
    (.databaseWithoutService, .sharing { $0.databases[0].service = nil }),
    (
      .declaredAsLocal,
      .sharing { $0.volumes = [VolumeSpecification(name: "d", source: "shop_data", backup: nil)] }
    ),
  ]

  @Test("a deploy that would cut services off from the files is refused", arguments: harmfulChanges)
  func refused(cause: SharingRefusal.Cause, stack: Stack) throws {
    var scene = try Scene.sharedAndServing()
    #expect(Self.cause(scene.apply(.deploy(stack))) == cause)
  }

  @Test("a database whose owner could have a store's name gets no shared volume")
  func reservedName() {
    var local = Stack.withLocalVolume
    local.databases[0].owner = FileStore.prefix + "data"
    var scene = Scene.deployed(local)
    let shared = Stack.sharing { $0.databases[0].owner = local.databases[0].owner }
    #expect(Self.cause(scene.apply(.deploy(shared))) == .reservedName)
  }

  @Test("a backed-up volume is shared only in a database with backups")
  func backups() throws {
    let backup = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    var local = Stack.withLocalVolume
    local.volumes = [VolumeSpecification(name: "data", source: "shop_data", backup: backup)]
    var scene = Scene.deployed(local)
    #expect(Self.cause(scene.apply(.deploy(.sharing()))) == .losesBackup)
    #expect(scene.apply(.deploy(.sharing { $0.databases[0].backup = backup })) == .accepted)
    #expect(Self.cause(scene.apply(.deploy(.sharing()))) == .losesBackup, "the fill has not ended")
  }

  @Test("a volume that is being shared gets no backups that its database could not take over")
  func laterBackups() throws {
    var scene = Scene.deployed(.withLocalVolume)
    scene.deploy(.sharing(replicas: 1))
    var stack = Stack.sharing(replicas: 1)
    stack.volumes = try Self.backedUp(sharing: false).volumes
    #expect(Self.cause(scene.apply(.deploy(stack))) == .losesBackup)
  }

  @Test(
    "a volume with other files on each node is not shared", arguments: [Service.Mode.global, .replicated(2)])
  func severalCopies(mode: Service.Mode) {
    var local = Stack.withLocalVolume
    local.services[0].mode = mode
    local.services[0].labels = [Setting(Service.movableLabel, "true")]
    var scene = Scene.deployed(local)
    #expect(scene.places.sorted() == ["a", "b"])
    #expect(Self.cause(scene.apply(.deploy(.sharing()))) == .severalCopies)
  }

  @Test("a volume on a file server is not shared, also if the same deploy drops its options")
  func fileServer() {
    var local = Stack.withLocalVolume
    local.services[0].template.mounts[0].kind = .volume(driverOptions: [Setting("type", "nfs")])
    var scene = Scene.deployed(local)
    #expect(Self.cause(scene.apply(.deploy(.sharing()))) == .foreignDriver)
  }
}
