import Cluster
import Raft
import Testing
import WireFormat

@Suite("Batches of restores and moves")
struct BatchTests {
  private var replica = Replica()
  private var state: State { replica.state }
  private var batch: DataBatch { state.batches.last ?? .blank }
  private let recover = Intent.volume(.beginBatch(.recover(stacks: ["shop"])))

  init() {
    replica.accept(.raise(.current))
    for node in ["a", "b", "c"] { replica.accept(.register(described(node))) }
  }

  private func service(_ name: String, _ volumes: [String]) -> Service {
    var service = Service(name: name, template: template())
    service.template.mounts = volumes.map {
      Mount(kind: .volume(driverOptions: []), source: "shop_\($0)", target: "/\($0)")
    }
    return service
  }

  /// Two volumes and their database, which has no node yet.
  private mutating func importShop(isHeld: Bool = true) throws {
    let settings = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    var stack = Stack(
      name: "shop", services: [service("web", ["files", "images"])],
      databases: [DatabaseSpecification(name: "db", zones: ["a", "b"], owner: "ana")])
    stack.databases[0].backup = settings
    stack.volumes = ["files", "images"].map {
      var volume = VolumeSpecification(name: $0, source: "shop_\($0)", backup: settings)
      volume.procedure.database = "db"
      volume.awaitsRestore = true
      return volume
    }
    if isHeld { replica.accept(.volume(.hold(stack: "shop", true, owner: .recovery))) }
    replica.accept(.deploy(stack))
  }

  /// A service and its volume on each of these nodes; `web` mounts all the volumes if they are `joined`.
  private mutating func pin(to nodes: String..., joined: Bool = false) {
    let names = nodes.indices.map { "s\($0)" }
    var stack = Stack(name: "shop", services: names.map { service($0, [$0]) })
    replica.accept(.deploy(stack))
    for ((name, service), node) in zip(state.services, nodes) {
      let task = Assignment(service: name, slot: 1, node: node, revision: service.revision)
      replica.accept(.assign(remove: [], add: [task]))
    }
    stack.services.append(service("web", names))
    if joined { replica.accept(.deploy(stack)) }
  }

  private mutating func startDatabase() {
    for mode in [Database.Mode.initializing(primary: "a"), .solo(primary: "a")] {
      let epoch = state.databases["db"]?.epoch ?? 0
      replica.accept(
        .database(DatabaseStep(database: "db", expectedEpoch: epoch, mode: mode, systemIdentifier: 7)))
    }
  }

  @discardableResult
  private mutating func advance() -> Outcome { replica.apply(.volume(.advanceBatch(batch.id, summary: ""))) }

  /// Ends the phases of the running restore or move, as the nodes would.
  private mutating func endStep(_ verdict: BackupOutcome.Verdict = .succeeded) {
    var outcome = BackupOutcome(verdict, "so it went")
    outcome.restorePoint = RestorePoint(text: "5:db-1:p:1:0/5")
    while let id = state.volumes.values.compactMap(\.backups.run).first?.stepID
      ?? state.volumeMoves.values.first(where: { $0.phase != .ended })?.stepID
    {
      replica.accept(.volume(.endStep(id, outcome)))
      if let run = state.databases["db"]?.backups.run, run.phase == .working {
        replica.accept(.backup("db", .finish(run: run.id, outcome)))
      }
    }
  }

  @Test("a recovery restores the database with its last volume, and only then starts the stack")
  mutating func recovery() throws {
    try importShop()
    replica.accept(recover)
    #expect(batch.step?.subject == "shop/files" && replica.apply(recover) == .unchanged)
    endStep()
    #expect(advance().isRefused)
    startDatabase()
    advance()
    #expect(batch.step?.summary == "restoring database db with volume shop/images")
    endStep()
    #expect(advance().isRefused && state.heldStacks == ["shop"])
    startDatabase()
    advance()
    #expect(batch.outcome?.verdict == .succeeded && state.heldStacks.isEmpty, "\(batch)")
    #expect(batch.warnings == [])
  }

  enum Ending: CaseIterable { case failure, cancellation, lostEntries }

  @Test("any other end leaves the stack stopped, and the command can be repeated", arguments: Ending.allCases)
  mutating func ended(by ending: Ending) throws {
    try importShop()
    replica.accept(recover)
    let id = try #require(state.operations.first { $0.kind == .recovery }).id
    switch ending {
    case .failure: endStep(.failed)
    case .cancellation: replica.accept(try #require(id.cancellation))
    case .lostEntries: replica.accept(.recovery(Recovery(survivor: NodeID(1), excluded: [], reason: "fire")))
    }
    #expect(state.operations.map(\.kind) == [.stackHold] && state.result(of: id) != .succeeded)
    #expect(replica.apply(recover) == .accepted && batch.step != nil)
  }

  @Test("a restore whose node is lost is repeated, but not for ever")
  mutating func lostNode() throws {
    try importShop()
    replica.accept(recover)
    for _ in 0...3 {
      let node = try #require(state.volumes["shop/files"]?.backups.run).node
      replica.accept(.health(node: node, .lost))
      endStep(.failed)
      replica.accept(.health(node: node, .ready))
      advance()
    }
    #expect(batch.outcome?.verdict == .failed)
  }

  @Test("a recovery gives up a wait at its deadline")
  mutating func deadline() throws {
    try importShop()
    replica.accept(recover)
    endStep()
    let deadline = try #require(state.operations.first?.deadline)
    replica.accept(.elapsed(deadline: deadline.key, deadline.limit))
    #expect(advance() == .accepted && batch.outcome?.verdict == .failed && state.heldStacks == ["shop"])
  }

  @Test("a stack that has run keeps its database", arguments: [false, true])
  mutating func running(isResumed: Bool) throws {
    try importShop(isHeld: isResumed)
    startDatabase()
    replica.accept(recover)
    endStep()
    if isResumed {
      advance()
      replica.accept(.volume(.hold(stack: "shop", false, owner: .recovery)))
    }
    advance()
    #expect(batch.outcome?.verdict == (isResumed ? .cancelled : .failed))
    #expect(state.databases["db"]?.backups.run == nil)
  }

  @Test("a recovery goes on with its other stacks when one is resumed", arguments: ["blog", "shop"])
  mutating func resumed(stack: String) throws {
    try importShop()
    startDatabase()
    replica.accept(
      .volume(.hold(stack: "blog", true, owner: .recovery)),
      .deploy(Stack(name: "blog", services: [service("web", [])])),
      .volume(.beginBatch(.recover(stacks: ["blog", "shop"]))),
      .volume(.hold(stack: stack, false, owner: .recovery)))
    #expect((state.volumes["shop/files"]?.backups.run != nil) == (stack == "blog"))
    if stack == "blog" {
      endStep()
      advance()
      endStep()
      startDatabase()
    }
    advance()
    #expect(state.heldStacks.isEmpty && batch.outcome?.verdict == .cancelled)
  }

  @Test("an abandoned volume awaits its turn, unless it starts over", arguments: [false, true])
  mutating func abandoned(startsOver: Bool) throws {
    let settings = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    var stack = Stack(name: "shop", services: [service("web", ["files", "images"])])
    stack.volumes = ["files", "images"].map {
      VolumeSpecification(name: $0, source: "shop_\($0)", backup: settings)
    }
    replica.accept(.deploy(stack))
    replica.accept(
      .assign(remove: [], add: [task(1, on: "a", revision: state.appliedIndex)]), .health(node: "a", .lost))
    var restore = BackupRequest(.restore)
    var backup = BackupRequest(.backup)
    restore.node = "b"
    restore.abandonsData = true
    backup.startsOver = true
    replica.accept(.volume(.beginBatch(.restore(volumes: ["shop/files", "shop/images"], restore))))
    endStep()
    #expect(state.storage.volumeHold(on: shopWeb) != nil)
    if startsOver { replica.accept(.volume(.backup("shop/images", .begin(backup)))) }
    advance()
    #expect(batch.step?.subject == (startsOver ? nil : "shop/images"))
  }

  @Test("a volume that an operator restores meanwhile is not restored again")
  mutating func overtaken() throws {
    try importShop(isHeld: false)
    var request = BackupRequest(.restore)
    request.node = "b"
    replica.accept(.volume(.beginBatch(.restore(volumes: ["shop/files", "shop/images"], request))))
    endStep()
    replica.accept(.volume(.backup("shop/images", .begin(request))))
    while let run = state.volumes["shop/images"]?.backups.run {
      try #require(advance().isRefused)
      replica.accept(.volume(.endStep(run.stepID, BackupOutcome(.succeeded, ""))))
    }
    advance()
    #expect(batch.outcome?.verdict == .succeeded && batch.finished.count == 1)
  }

  @Test("a node is drained after its last move, and not after a failed one", arguments: [true, false])
  mutating func evacuation(succeeds: Bool) {
    pin(to: "a", "a")
    replica.accept(.volume(.beginBatch(.evacuate(node: "a"))))
    endStep()
    advance()
    #expect(batch.step?.subject == "shop/s1" && state.nodes["a"]?.availability == .active)
    endStep(succeeds ? .succeeded : .failed)
    advance()
    #expect(state.batches.running.isEmpty && (state.nodes["a"]?.availability == .drained) == succeeds)
  }

  @Test("no second move takes the place of a batch's while its service starts")
  mutating func secondMove() throws {
    pin(to: "a")
    replica.accept(.volume(.beginBatch(.evacuate(node: "a"))))
    while let move = state.volumeMoves.values.first(where: \.isTransferring) {
      replica.accept(.volume(.endStep(move.stepID, BackupOutcome(.succeeded, ""))))
    }
    let second = Intent.volume(.move(try #require(state.services.keys.first), to: "c"))
    #expect(replica.apply(second).isRefused)
    endStep()
    #expect(batch.finished.count == 1 && replica.apply(second) == .accepted)
  }

  @Test("restores go on after one that follows the first has failed")
  mutating func failedVolume() throws {
    let names = ["x", "y", "z"]
    let settings = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    var stack = Stack(name: "shop", services: [service("web", names)])
    stack.volumes = names.map { VolumeSpecification(name: $0, source: "shop_\($0)", backup: settings) }
    for place in names.indices { stack.volumes?[place].awaitsRestore = true }
    var request = BackupRequest(.restore)
    request.node = "b"
    replica.accept(
      .deploy(stack), .volume(.beginBatch(.restore(volumes: names.map { "shop/\($0)" }, request))))
    for verdict in [BackupOutcome.Verdict.succeeded, .failed, .succeeded] {
      endStep(verdict)
      advance()
    }
    #expect(batch.outcome == BackupOutcome(.failed, "volume shop/y: so it went") && batch.finished.count == 2)
  }

  @Test("activating the node takes its drain back, with the running move")
  mutating func activated() {
    pin(to: "a", "a")
    replica.accept(.volume(.beginBatch(.evacuate(node: "a"))), .activate(node: "a"))
    #expect(batch.outcome?.verdict == .cancelled && state.operations.isEmpty)
  }

  @Test("two drains do not hand their data to each other")
  mutating func twoEvacuations() {
    pin(to: "a", "b")
    replica.accept(.volume(.beginBatch(.evacuate(node: "a"))), .health(node: "c", .lost))
    #expect(replica.apply(.volume(.beginBatch(.evacuate(node: "b")))).isRefused)
  }

  @Test("the volumes of two nodes come together on a third")
  mutating func gathering() {
    pin(to: "a", "b", joined: true)
    replica.accept(.volume(.beginBatch(.gather(shopWeb, on: "c"))))
    for _ in 0..<2 {
      endStep()
      advance()
    }
    #expect(batch.outcome?.verdict == .succeeded)
    #expect(state.pins.pinnedNode(of: shopWeb) == "c" && state.pins.volumeSplit(of: shopWeb) == nil)
  }

  @Test(
    "a batch that cannot begin is refused",
    arguments: [
      DataBatch.Goal.recover(stacks: ["none"]), .evacuate(node: "none"), .gather(shopWeb, on: "a"),
      .restore(volumes: ["shop/none"], BackupRequest(.restore)),
      .restore(volumes: [], BackupRequest(.backup)),
    ])
  mutating func refused(goal: DataBatch.Goal) {
    #expect(replica.apply(.volume(.beginBatch(goal))).isRefused && state.batches.isEmpty)
  }
}
