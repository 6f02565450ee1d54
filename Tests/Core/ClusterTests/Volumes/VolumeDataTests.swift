import Cluster
import Testing
import Timing
import WireFormat

@Suite("Backups, restores and moves of volumes in the state")
struct VolumeDataTests {
  private var replica = Replica()
  private var stack: Stack
  private let zeo = ServiceName(stack: "shop", service: "zeo")
  private let pack = ServiceName(stack: "shop", service: "pack")
  private var state: State { replica.state }
  private var backups: Backups { state.volumes["shop/data"]?.backups ?? Backups() }

  init() throws {
    var zeo = Service(name: "zeo", template: template())
    zeo.template.mounts = ["shop_data", "shop_blobs"].map {
      Mount(kind: .volume(driverOptions: []), source: $0, target: "/\($0)")
    }
    var pack = Service(name: "pack", template: template())
    pack.job = Job()
    stack = Stack(name: "shop", services: [zeo, pack] + shop().services)
    var settings = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    settings.passphraseSecret = "shop_key"
    stack.volumes = ["blobs", "data"].map {
      VolumeSpecification(name: $0, source: "shop_\($0)", backup: settings)
    }
    stack.secrets = [
      SecretDefinition(
        SecretID(.secret, "shop_key"), version: "1", content: SecretContent(Array("words".utf8)))
    ]
    replica.accept(.raise(.current), .register(described("a")), .register(described("b")), .deploy(stack))
    try #require(start(self.zeo, on: "a") == .accepted && start(shopWeb, on: "b") == .accepted)
  }

  private func assignment(_ name: ServiceName, on node: String) -> Assignment {
    Assignment(service: name, slot: 1, node: node, revision: state.services[name]?.revision ?? 0)
  }

  private mutating func start(_ name: ServiceName, on node: String) -> Outcome {
    replica.apply(.assign(remove: [], add: [assignment(name, on: node)]))
  }

  @discardableResult
  private mutating func begin(
    _ kind: BackupRequest.Kind, of name: String = "shop/data", on node: String? = nil
  )
    -> Outcome
  {
    var request = BackupRequest(kind)
    request.node = node
    return replica.apply(.volume(.backup(name, .begin(request))))
  }

  /// Ends the present phases of the only run or move, one for each message.
  private mutating func end(_ messages: String..., as verdict: BackupOutcome.Verdict = .succeeded) {
    for message in messages {
      let id = state.volumes.values.compactMap(\.backups.run?.stepID).first ?? state.volumeMoves[zeo]?.stepID
      replica.accept(.volume(.endStep(id ?? "", BackupOutcome(verdict, FailureText(message)))))
    }
  }

  private mutating func redeploy(_ change: (inout BackupProcedure) -> Void) {
    if var volumes = stack.volumes {
      change(&volumes[1].procedure)
      stack.volumes = volumes
    }
    replica.accept(.deploy(stack))
  }

  @Test("the declaration survives Docker's edits, and its secret is neither removed nor changed by them")
  mutating func edits() throws {
    var changed = try #require(state.services[zeo]?.specification)
    changed.template.image = "web:2"
    let update = Edit(
      .service(changed, stack: "shop", login: nil, restarts: false), version: state.version(ofService: zeo))
    replica.accept(.edit(update))
    #expect(state.volumes.specifications(ofStack: "shop") == stack.volumes)
    #expect(replica.apply(.edit(Edit(.removeSecret(SecretID(.secret, "shop_key"))))).isRefused)
    let volume = try #require(state.volumes["shop/data"])
    #expect(state.secrets.effectiveSpecification(of: volume).backup?.passphrase == "words")
    #expect(try State(decoding: state.encoded()) == state)
  }

  @Test(
    "a backup with `stop` holds only the writer, and only until the last pass or a failure",
    arguments: [true, false])
  mutating func stop(succeeds: Bool) {
    redeploy { $0.stops = true }
    begin(.backup)
    #expect(backups.run?.node == "a" && state.storage.volumeHold(on: zeo) == nil)
    end("", "")
    #expect(state.tasks.values.map(\.service) == [shopWeb] && start(zeo, on: "a").isRefused)
    end("", as: succeeds ? .succeeded : .failed)
    #expect(start(zeo, on: "a") == .accepted && backups.lastGoodBackup == nil)
    if succeeds { end("backup 1") }
    #expect(backups.run == nil && (backups.lastGoodBackup != nil) == succeeds)
  }

  @Test("a backup does not stop a service that could not start again")
  mutating func drained() {
    redeploy { $0.stops = true }
    replica.accept(.drain(node: "a"))
    #expect(begin(.backup).isRefused)
  }

  @Test("with the profile zodb, a backup and a pack job wait for each other")
  mutating func packing() throws {
    redeploy { $0.profile = .zodb }
    replica.accept(.job(pack, .run), .job(pack, .start(run: 1, [assignment(pack, on: "b")])))
    begin(.backup)
    #expect(backups.run?.phase == .waiting && state.volumePlan(on: "a").steps.isEmpty)
    replica.accept(.job(pack, .stop), .job(pack, .run))
    end("")
    #expect(state.volumePlan(on: "a").steps.count == 1)
    #expect(replica.apply(.job(pack, .start(run: 2, [assignment(pack, on: "b")]))).isRefused)
    end("backup 1")
    replica.accept(.job(pack, .start(run: 2, [assignment(pack, on: "b")])))
  }

  @Test("a restore in place stops the whole stack once the data is ready, and begins a history")
  mutating func inPlace() throws {
    begin(.backup)
    end("backup 1")
    let stanza = try #require(backups.generation?.stanza)
    begin(.restore)
    #expect(state.tasks.count == 2)
    end("backup 1 restored", "")
    #expect(state.tasks.isEmpty && start(shopWeb, on: "b").isRefused)
    #expect(replica.apply(.volume(.backup("shop/data", .cancel))).isRefused)
    #expect(replica.apply(.remove(stack: "shop")).isRefused)
    end("kept")
    #expect(backups.formerStanzas == [stanza] && backups.generation == nil && state.staleCopies.isEmpty)
    #expect(start(zeo, on: "a") == .accepted)
  }

  @Test("a lost node's service moves only by a restore on a named node, and waits for all of its volumes")
  mutating func elsewhere() {
    begin(.backup, of: "shop/blobs")
    end("backup 1")
    replica.accept(.health(node: "a", .lost))
    #expect(begin(.restore).isRefused && begin(.restore, on: "b") == .accepted)
    end("no backup", as: .failed)
    #expect(state.pins.pinnedNode(of: zeo) == "a" && state.staleCopies.isEmpty)
    begin(.restore, on: "b")
    end("restored", "", "")
    #expect(state.pins.pinnedNode(of: zeo) == "b" && start(zeo, on: "b").isRefused)
    begin(.restore, of: "shop/blobs")
    end("restored", "", "")
    #expect(start(zeo, on: "b") == .accepted)
    #expect(state.volumePlan(on: "a").steps.map(\.work) == [.setAside])
  }

  @Test(
    "a move pins the service to its new node once the data is there, and not back before the old data is set aside"
  )
  mutating func move() throws {
    replica.accept(.volume(.move(zeo, to: nil)))
    #expect(begin(.backup).isRefused)
    end("", "", "")
    #expect(
      state.pins.pinnedNode(of: zeo) == "a" && start(zeo, on: "a").isRefused && start(zeo, on: "b").isRefused)
    #expect(try State(decoding: state.encoded()) == state)
    end("")
    #expect(start(zeo, on: "b") == .accepted && replica.apply(.volume(.move(zeo, to: "a"))).isRefused)
    replica.accept(
      .volume(.endStep(try #require(state.staleCopies.keys.first), BackupOutcome(.succeeded, ""))))
    replica.accept(.volume(.move(zeo, to: "a")))
  }

  @Test("a move that ends in any phase leaves the data where it was", arguments: 0...3, [true, false])
  mutating func undone(phases: Int, byDeploy: Bool) throws {
    replica.accept(.volume(.move(zeo, to: "b")))
    for _ in 0..<phases { end("") }
    let step = try #require(state.volumeMoves[zeo]?.stepID)
    stack.services[2].template.mounts.append(Mount(kind: .bind, source: "/srv/more", target: "/more"))
    replica.accept(byDeploy ? .deploy(stack) : .volume(.cancelMove(zeo)))
    #expect(replica.apply(.volume(.endStep(step, BackupOutcome(.succeeded, "")))).isRefused)
    #expect(state.pins.pinnedNode(of: zeo) == "a" && state.storage.volumeHold(on: zeo) == nil)
    #expect(state.staleCopies.values.map(\.node) == (phases == 3 ? ["b"] : []))
  }

  @Test(
    "an imported volume keeps its service from starting until it is restored or starts over",
    arguments: [true, false])
  mutating func imported(restores: Bool) {
    replica = Replica()
    stack.volumes?.removeFirst()
    stack.volumes?[0].awaitsRestore = true
    replica.accept(.raise(.current), .register(described("a")), .deploy(stack))
    #expect(start(zeo, on: "a").isRefused && begin(.backup).isRefused && start(shopWeb, on: "a") == .accepted)
    var request = BackupRequest(restores ? .restore : .backup)
    request.startsOver = !restores
    replica.accept(.volume(.backup("shop/data", .begin(request))))
    if restores { end("restored", "", "") }
    #expect(replica.apply(.deploy(stack)) == .unchanged && start(zeo, on: "a") == .accepted)
  }

  @Test("a service with an update command moves")
  mutating func updateCommand() {
    stack.services[2].updateCommands = UpdateCommands(after: ["true"])
    replica.accept(.deploy(stack))
    #expect(state.services.users(of: ["shop_data"], writing: true).count == 2)
    replica.accept(.volume(.move(zeo, to: "b")))
    end("", "", "", "")
    #expect(state.pins.pinnedNode(of: zeo) == "b")
  }

  @Test("a move is refused if a reader could not follow, and a tmpfs with the volume's name is no user")
  mutating func otherUsers() {
    var reader = Service(name: "reader", template: template())
    reader.placement.constraints = [Constraint(attribute: .hostname, isEqual: true, value: "a")]
    reader.template.mounts = [stack.services[2].template.mounts[0]]
    reader.template.mounts[0].isReadOnly = true
    replica.accept(.deploy(Stack(name: "other", services: [reader])))
    #expect(replica.apply(.volume(.move(zeo, to: "b"))).isRefused)
    reader.template.mounts = [Mount(kind: .temporary, source: "shop_data", target: "/data")]
    replica.accept(.deploy(Stack(name: "third", services: [reader])), .remove(stack: "other"))
    #expect(state.services.users(of: ["shop_data"]) == [zeo])
    replica.accept(.volume(.move(zeo, to: "b")))
  }

  @Test("on a drained node a restore stops nothing, and the service of a move that is undone returns once")
  mutating func drainedHolder() {
    replica.accept(.drain(node: "a"))
    #expect(begin(.restore).isRefused)
    replica.accept(.volume(.move(zeo, to: "b")))
    end("", "")
    replica.accept(.volume(.cancelMove(zeo)))
    #expect(start(shopWeb, on: "a").isRefused && start(zeo, on: "a") == .accepted)
    #expect(start(zeo, on: "a").isRefused)
  }

  @Test(
    "the drain of its target cancels a move until the data is there, and the service starts", arguments: 0...4
  )
  mutating func drainedTarget(phases: Int) throws {
    replica.accept(.volume(.move(zeo, to: "b")))
    for _ in 0..<phases { end("") }
    replica.accept(.drain(node: "b"))
    #expect(try State(decoding: state.encoded()) == state)
    #expect(state.volumeMoves[zeo]?.outcome?.verdict == (phases < 4 ? .cancelled : nil))
    #expect(start(zeo, on: phases < 4 ? "a" : "b") == .accepted)
  }

  @Test("a new node checks the bound paths that do not come with the data", arguments: [true, false])
  mutating func boundPaths(moves: Bool) {
    stack.services[2].template.mounts += ["/etc/zeo.conf", "/var/run/docker.sock", "/etc/{{.Node.ID}}"].map {
      Mount(kind: .bind, source: $0, target: "/\($0.count)", isReadOnly: true)
    }
    replica.accept(.deploy(stack))
    begin(.backup, of: "shop/blobs")
    end("backup 1")
    if moves { replica.accept(.volume(.move(zeo, to: "b"))) } else { begin(.restore, on: "b") }
    for seen in [state, WorkerProjection(state).state(for: "b")] {
      #expect(seen.volumePlan(on: "b").steps.map(\.boundPaths) == [["/etc/zeo.conf"]])
    }
  }

  @Test("a recovery spreads the volumes, and its import can be repeated during a restore")
  mutating func recovery() {
    replica = Replica()
    stack.services[2].template.mounts.removeLast()
    var other = Service(name: "files", template: template())
    other.template.mounts = [Mount(kind: .volume(driverOptions: []), source: "shop_blobs", target: "/blobs")]
    stack.services.append(other)
    for place in 0..<2 { stack.volumes?[place].awaitsRestore = true }
    replica.accept(
      .raise(.current), .register(described("a")), .register(described("b")),
      .volume(.hold(stack: "shop", true)),
      .deploy(stack))
    for name in ["shop/data", "shop/blobs"] {
      begin(.restore, of: name)
      end("restored")
      #expect(!replica.apply(.deploy(stack)).isRefused)
      end("", "")
    }
    #expect(state.pins.pinnedNode(of: zeo) == "a")
    #expect(state.pins.pinnedNode(of: ServiceName(stack: "shop", service: "files")) == "b")
  }

  @Test("after a backup, the next one must find it, and the other nodes look for the directory")
  mutating func repository() throws {
    #expect(state.storage.repositorySteps(on: "b").isEmpty)
    begin(.backup)
    end("backup 20260105-020000 of 1 MB")
    #expect(state.storage.repositorySteps(on: "a").isEmpty)
    #expect(
      state.storage.repositorySteps(on: "b").map(\.work) == [
        .findRepository(directory: "/backups", volume: "shop/data")
      ])
    begin(.backup)
    let work = try #require(state.volumePlan(on: "a").steps.first).work
    guard case .backUp(let job, _) = work else {
      Issue.record("the step is \(work)")
      return
    }
    #expect(job.lastLabel == "20260105-020000")
  }

  @Test("a stack that is held before its deploy starts nothing until it is resumed")
  mutating func held() {
    replica = Replica()
    replica.accept(
      .raise(.current), .register(described("a")), .volume(.hold(stack: "shop", true)), .deploy(stack))
    #expect(start(shopWeb, on: "a").isRefused && replica.apply(.oneOff(.run(zeo, node: "a"))).isRefused)
    replica.accept(.volume(.hold(stack: "shop", false)))
    #expect(start(shopWeb, on: "a") == .accepted)
  }

  @Test("a worker gets the plan that a manager would make, and only the data's node gets the keys")
  mutating func workers() {
    func check() {
      for node in ["a", "b"] {
        #expect(WorkerProjection(state).state(for: node).volumePlan(on: node) == state.volumePlan(on: node))
      }
    }
    redeploy { $0.stops = true }
    begin(.backup)
    for message in ["", "", "", "backup 1"] {
      check()
      end(message)
    }
    #expect(WorkerProjection(state).state(for: "b").volumes.isEmpty)
    begin(.drill)
    check()
    replica.accept(.volume(.move(zeo, to: "b")))
    for _ in 1...4 {
      check()
      end("")
    }
    check()
  }
}
