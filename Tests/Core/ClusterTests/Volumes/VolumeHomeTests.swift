import Raft
import Testing
import WireFormat

@testable import Cluster

@Suite("The homes and identities of volumes")
struct VolumeHomeTests {
  private var replica = Replica()
  private var state: State { replica.state }
  private let app = Self.name("app")
  private let proxy = Self.name("proxy")
  private let tidy = Self.name("tidy")

  init() { reset(to: .current) }

  private mutating func reset(to level: FeatureLevel) {
    replica = Replica()
    replica.accept(.raise(level), .register(described("a")), .register(described("b")))
  }

  private static func name(_ service: String) -> ServiceName { ServiceName(stack: "shop", service: service) }

  /// Each line is a service and its volumes, such as `proxy media:ro logs @b`. `tidy` is a job.
  private mutating func deploy(
    _ lines: String..., backups: [String] = [], imported: Bool = false, replicas: Int = 1
  ) throws {
    let services = lines.map { line in
      let words = line.split(separator: " ").map(String.init)
      var service = Service(name: words[0], template: template(), mode: .replicated(replicas))
      if service.name == "tidy" { service.job = Job() }
      for word in words.dropFirst() {
        if word.hasPrefix("@") {
          service.placement.constraints = [
            Constraint(attribute: .hostname, isEqual: true, value: String(word.dropFirst()))
          ]
          continue
        }
        var mount = Mount(storageNamed: String(word.prefix { $0 != ":" }))
        mount.target = "/at/\(service.template.mounts.count)"
        mount.isReadOnly = word.hasSuffix(":ro")
        service.template.mounts.append(mount)
      }
      return service
    }
    var stack = Stack(name: "shop", services: services)
    let settings = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    stack.volumes = backups.map {
      var volume = VolumeSpecification(name: $0, source: $0, backup: settings)
      volume.awaitsRestore = imported ? true : nil
      return volume
    }
    replica.accept(.deploy(stack))
  }

  /// Replaces the service's task, completes its rollout, and lets the node mark its volumes.
  @discardableResult
  private mutating func start(_ name: ServiceName, on node: String) -> Bool {
    let revision = state.services[name]?.revision ?? 0
    let task = Assignment(service: name, slot: 1, node: node, revision: revision)
    guard replica.apply(.assign(remove: state.tasks(of: name).map(\.id), add: [task])) == .accepted else {
      return false
    }
    _ = replica.apply(.rollout(name, revision: revision, .completed))
    for proof in state.volumePlan(on: node).watched {
      guard let confirmation = VolumeSighting(proof: proof, mark: .epoch(proof.epoch)).confirmation else {
        continue
      }
      replica.accept(.volume(.confirm(confirmation, node: node)))
    }
    return true
  }

  /// Lets the steps of runs, moves and stale copies succeed.
  private mutating func endSteps(atMost count: Int = 10) {
    for _ in 0..<count {
      let moves = state.volumeMoves.values.filter { $0.phase != .ended }.map(\.stepID)
      guard
        let id = (state.volumes.values.compactMap(\.backups.run?.stepID) + moves + state.staleCopies.keys)
          .first
      else { return }
      replica.accept(.volume(.endStep(id, BackupOutcome(.succeeded, "backup 1"))))
    }
  }

  private mutating func move(_ name: ServiceName, to node: String) {
    replica.accept(.volume(.move(name, to: node)))
    endSteps()
  }

  @discardableResult
  private mutating func run(
    _ kind: BackupRequest.Kind, _ volume: String, on node: String? = nil, abandoning: Bool = false
  )
    -> Outcome
  {
    var request = BackupRequest(kind)
    request.node = node
    request.abandonsData = abandoning
    defer { endSteps() }
    return replica.apply(.volume(.backup("shop/\(volume)", .begin(request))))
  }

  private func homes(_ names: String...) -> [String] {
    names.flatMap { state.localVolumes[$0]?.homes.map(\.node) ?? [] }
  }

  private func mounts(_ mark: VolumeMark, as volume: String, on node: String) throws -> Bool {
    let verdict = try #require(state.storage.proof(ofVolume: volume, on: node)).verdict(on: mark)
    return verdict == .fits || verdict == .needsMark
  }

  // MARK: Places

  @Test("volumes that a job connects are restored on one node")
  mutating func recovery() throws {
    try deploy(
      "app pages", "proxy uploads", "tidy pages uploads", backups: ["pages", "uploads"], imported: true)
    #expect(run(.restore, "pages") == .accepted && run(.restore, "uploads") == .accepted)
    #expect(homes("pages", "uploads") == ["a", "a"])
    #expect([app, proxy, tidy].allSatisfy { state.pins.pinnedNode(of: $0) == "a" })
  }

  @Test("a reader moves with the volume, and takes its own along")
  mutating func reader() throws {
    try deploy("app media", "proxy media:ro logs")
    #expect(start(app, on: "a") && !start(proxy, on: "b") && start(proxy, on: "a"))
    move(app, to: "b")
    #expect(homes("media", "logs") == ["b", "b"] && !start(proxy, on: "a") && start(proxy, on: "b"))
  }

  @Test("a rollback returns to the node of the volume that it mounts again")
  mutating func rollback() throws {
    try deploy("app first")
    start(app, on: "a")
    try deploy("app second")
    #expect(!start(app, on: "b") && start(app, on: "a"))
    move(app, to: "b")
    start(app, on: "b")
    let second = state.services[app]?.revision
    try deploy("app first")
    #expect(state.pins.pinnedNode(of: app) == "a" && state.pins.pinnedNode(of: app, revision: second) == "b")
    #expect(!start(app, on: "b") && start(app, on: "a"))
  }

  @Test(
    "a service whose volumes are on two nodes starts on neither, until a move joins them",
    arguments: ["a", "b"])
  mutating func split(node: String) throws {
    try deploy("app pages", "proxy uploads")
    #expect(start(app, on: "a") && start(proxy, on: "b"))
    try deploy("app pages uploads:ro", "proxy uploads")
    #expect(state.pins.volumeSplit(of: app)?.contains("pages on a, uploads on b") == true)
    #expect(!start(app, on: "a") && !start(app, on: "b") && state.tasks.count == 2)
    move(app, to: node)
    #expect(homes("pages", "uploads") == [node, node] && start(app, on: node))
  }

  @Test(
    "a constraint gives a service a copy of its own only of a host path, or if it can never join the writer",
    arguments: [("data", "", false), ("data", " @a", true), ("/srv/data", "", true)])
  mutating func separateCopy(volume: String, constraint: String, isSeparate: Bool) throws {
    try deploy("app \(volume)\(constraint)", "proxy \(volume) @b")
    start(app, on: "a")
    #expect(start(proxy, on: "b") == isSeparate && state.pins.pinnedNode(of: app) == "a")
  }

  @Test(
    "no rollback gives a service a separate, empty volume", arguments: ["data", "data:ro", "/srv/data"],
    [FeatureLevel.locatesVolumes, .checksVolumesOnRollback])
  mutating func separatingRollback(mount: String, level: FeatureLevel) throws {
    reset(to: level)
    let writer = "app \(mount.prefix { $0 != ":" }) @a"
    try deploy(writer, "proxy \(mount)")
    start(app, on: "a")
    try deploy(writer, "proxy @b")
    let revision = state.appliedIndex
    for intent in [
      Intent.rollBack(proxy), .rollout(proxy, revision: revision, .rollBack(reason: "it failed")),
    ] {
      var trial = replica
      let isRefused = "\(trial.apply(intent))".contains("shop/proxy would get a separate, empty")
      #expect(isRefused == (level >= .checksVolumesOnRollback))
    }
    #expect((state.fallbackObstacle(of: proxy) != nil) == (level >= .restartsFormerVersions))
    try deploy(writer, "proxy")
    replica.accept(.rollBack(proxy))
  }

  @Test(
    "no rollback separates the users of a volume before its writer has run", arguments: ["data", "data:ro"],
    [FeatureLevel.checksVolumesOnRollback, .checksUnwrittenVolumesOnRollback])
  mutating func earlySeparatingRollback(mount: String, level: FeatureLevel) throws {
    reset(to: level)
    try deploy("app data @a", "proxy \(mount)")
    try deploy("app data @a", "proxy @b")
    let isRefused = "\(replica.apply(.rollBack(proxy)))".contains("would each get a separate")
    #expect(isRefused == (level >= .checksUnwrittenVolumesOnRollback))
  }

  @Test("a name with the service's placeholder connects no services")
  mutating func placeholder() throws {
    try deploy("app {{.Service.Name}}", "proxy {{.Service.Name}}")
    #expect(start(app, on: "a") && start(proxy, on: "b") && !start(app, on: "b"))
  }

  @Test(
    "a restore elsewhere gives up a volume without a backup only on an operator's word",
    arguments: [[], ["notes"]])
  mutating func unprotectedCompanion(declared: [String]) throws {
    try deploy("app data notes", backups: ["data"] + declared)
    start(app, on: "a")
    run(.backup, "data")
    #expect(run(.restore, "data", on: "b").isRefused && homes("data", "notes") == ["a", "a"])
    #expect(run(.restore, "data", on: "b", abandoning: true).isRefused)
    replica.accept(.health(node: "a", .lost))
    #expect(run(.restore, "data", on: "b", abandoning: true) == .accepted && start(app, on: "b"))
  }

  @Test("a stack that returns to its data goes on with its backups")
  mutating func returningStack() throws {
    try deploy("app data", backups: ["data"])
    start(app, on: "b")
    run(.backup, "data")
    let before = try #require(state.volumes["shop/data"])
    replica.accept(.remove(stack: "shop"))
    #expect(try State(decoding: state.encoded()) == state)
    #expect(WorkerProjection(state).state(for: "a").localVolumes["data"]?.formerBackups == nil)
    try deploy("app data", backups: ["data"])
    #expect(state.volumes["shop/data"] == before && state.pins.pinnedNode(of: app) == "b")
  }

  @Test("an upgrade adopts the pins of running, moved and removed services, and changes no task")
  mutating func upgrade() throws {
    reset(to: .managesVolumeData)
    try deploy("app media", "proxy logs", "old notes")
    #expect(start(app, on: "a") && start(proxy, on: "a") && start(Self.name("old"), on: "b"))
    move(app, to: "b")
    start(app, on: "b")
    try deploy("app media", "proxy logs")
    #expect(try state.localVolumes.isEmpty && State(decoding: state.encoded()) == state)
    let tasks = state.tasks
    replica.accept(.raise(.current))
    #expect(
      homes("media", "logs", "notes") == ["b", "a", "b"] && state.tasks == tasks
        && state.volumeRecords.isEmpty)
    #expect(state.volumePlan(on: "b").watched.filter { $0.verdict(on: .unmarked) == .needsMark }.count == 2)
  }

  @Test("a host path pins the readers of its writer's stack, and no others")
  mutating func hostPath() throws {
    try deploy("app /var/log", "proxy /var/log:ro")
    start(app, on: "a")
    replica.accept(
      .deploy(Stack(name: "other", services: [try #require(state.services[proxy]).specification])))
    #expect(!start(proxy, on: "b") && start(ServiceName(stack: "other", service: "proxy"), on: "b"))
    #expect(state.pins.pinGroup(of: app) == [app, proxy])
  }

  @Test(
    "a constraint does not take replicas away from a volume with backups",
    arguments: [FeatureLevel.minimum, .current])
  mutating func replicas(level: FeatureLevel) throws {
    reset(to: level)
    try deploy("app data @a", backups: ["data"], replicas: 2)
    start(app, on: "a")
    try deploy("app data @b", backups: ["data"], replicas: 2)
    #expect(
      level == .current ? state.pins.pinnedNode(of: app) == "a" : state.pins.volumeSplit(of: app) != nil)
    #expect(!start(app, on: "b"))
    replica.accept(.scale(app, replicas: 1))
    move(app, to: "b")
    replica.accept(.scale(app, replicas: 2))
    #expect(start(app, on: "b"))
  }

  @Test("an imported volume awaits its restore after its stack was removed")
  mutating func removedImport() throws {
    try deploy("app data", backups: ["data"], imported: true)
    replica.accept(.remove(stack: "shop"))
    try deploy("app data", backups: ["data"])
    #expect(!start(app, on: "a"))
  }

  // MARK: Identities

  @Test("once a volume is marked, only that directory is mounted, until an operator accepts another")
  mutating func identity() throws {
    try deploy("app data")
    start(app, on: "a")
    let proof = try #require(state.launch(of: state.tasks.values[0], cluster: "")?.volumes.first)
    let others: [VolumeMark] = [.absent, .unmarked, .epoch(proof.epoch - 1), .epoch(proof.epoch + 1)]
    #expect(proof.verdict(on: .epoch(proof.epoch)) == .fits)
    for mark in others { #expect(try !mounts(mark, as: "data", on: "a")) }
    replica.accept(.volume(.accept(source: "data", node: nil)))
    for mark in others { #expect(try mounts(mark, as: "data", on: "a")) }
    #expect(replica.apply(.volume(.accept(source: "data", node: "c"))).isRefused)
    replica.accept(.volume(.accept(source: "data", node: "b")))
    #expect(state.tasks.isEmpty && state.pins.pinnedNode(of: app) == "b")
  }

  @Test(
    "data that a move has sent is mounted again after a cancellation, and not after a recovery",
    arguments: [true, false])
  mutating func sentData(isCancelled: Bool) throws {
    try deploy("app data")
    start(app, on: "a")
    let unsent = try #require(state.storage.proof(ofVolume: "data", on: "a")).epoch
    replica.accept(.volume(.move(app, to: "b")))
    endSteps(atMost: 2)
    let sent = try #require(state.volumePlan(on: "a").steps.first?.proofs.first).epoch
    endSteps(atMost: 1)
    replica.accept(
      isCancelled
        ? .volume(.cancelMove(app)) : .recovery(Recovery(survivor: NodeID(1), excluded: [], reason: "fire")))
    #expect(try mounts(.epoch(unsent), as: "data", on: "a"))
    #expect(try mounts(.epoch(sent), as: "data", on: "a") == isCancelled)
    #expect(state.staleCopies.isEmpty != isCancelled)
  }

  @Test("a node reports a copy from a move that the log lacks")
  mutating func newerCopy() throws {
    try deploy("app data")
    start(app, on: "a")
    let before = replica
    move(app, to: "b")
    let moved = try #require(state.storage.proof(ofVolume: "data", on: "b"))
    #expect(try moved.oldest == moved.epoch && mounts(.epoch(moved.epoch), as: "data", on: "a"))
    replica = before
    #expect(try !mounts(.epoch(moved.epoch), as: "data", on: "b"))
  }
}
