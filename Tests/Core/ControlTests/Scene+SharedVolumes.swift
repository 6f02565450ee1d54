import Cluster
import Testing
import Timing

extension Stack {
  /// The service `web` with the volume `shop_data`, which is shared in the database `db` unless the change says otherwise.
  static func sharing(replicas: Int = 2, _ change: (inout Stack) -> Void = { _ in }) -> Stack {
    var web = Service.stateful("web")
    web.mode = .replicated(replicas)
    var database = DatabaseSpecification(name: "db", zones: ["a", "b"], owner: "ana")
    database.service = ProvidedService(name: "db")
    var volume = SharedVolumeSpecification(name: "data", source: "shop_data", database: "db")
    volume.secret = "s3cret"
    var stack = Stack(name: "shop", services: [web], databases: [database])
    stack.sharedVolumes = [volume]
    change(&stack)
    return stack
  }

  static let withLocalVolume = sharing(replicas: 1) { $0.sharedVolumes = nil }
}

extension Scene {
  var shared: SharedVolume? { state.sharedVolumes["shop_data"] }

  /// Nodes a and b with an active network, and the stack's database in sync.
  static func deployed(_ stack: Stack, filled: [String] = []) -> Scene {
    var scene = Scene(nodes: ["a", "b"], holdsImages: true)
    for node in filled { scene.filledVolumes[node] = ["shop_data"] }
    scene.accept(.network(.enable(NetworkSettings())), .network(.activate(NetworkSettings())), .deploy(stack))
    scene.take(.initializing(primary: "a"), .solo(primary: "a"))
    scene.replicate(from: "a", to: "b")
    scene.settleWithStores()
    return scene
  }

  /// The primary has set up the stores of its specification.
  mutating func settleWithStores() {
    let setup = SetupResult(of: database.specification)
    databases.updateAll { $0.setup = setup }
    settle()
  }

  mutating func deploy(_ stack: Stack) {
    accept(.deploy(stack))
    settleWithStores()
  }

  /// Ends the fill's present step, and settles.
  mutating func endFillStep(_ verdict: BackupOutcome.Verdict = .succeeded) throws {
    try reportFillStep(verdict)
    settle()
    sharedMounts = SortedMap()
  }

  /// Lets the node report the end of the fill's present step.
  mutating func reportFillStep(_ verdict: BackupOutcome.Verdict = .succeeded) throws {
    let attempt = try #require(shared?.fill?.attempt)
    var step = VolumeStepReport(id: attempt.stepID)
    step.outcome = BackupOutcome(verdict, verdict == .succeeded ? "" : "the disk is full")
    volumeSteps = [step]
    reportMount(.unfilled, on: attempt.node)
  }

  mutating func reportMount(_ condition: MountObservation.Condition, on node: String) {
    guard let id = shared?.mountID else { return }
    sharedMounts[node] = [MountObservation(id: id, instance: "i", address: "", condition: condition)]
  }

  /// The volume is in force, and has a replica on each node.
  static func sharedAndServing() throws -> Scene {
    var scene = deployed(.sharing())
    try scene.endFillStep()
    return scene
  }

  func mountsAreShared(of name: ServiceName = .web) -> [Bool] {
    state.services[name]?.revisions.flatMap(\.template.mounts).map(\.isShared) ?? []
  }
}
