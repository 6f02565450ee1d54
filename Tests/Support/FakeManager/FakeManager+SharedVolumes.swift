public import Cluster
import Manager

// Scenes with the shared volume `shop/uploads` in the database `site`.

extension FakeManager {
  public static let sharedSource = "shop_uploads"

  /// The service `web` writes to the volume.
  public static func sharingStack(replicas: Int = 2, isShared: Bool = true) -> Stack {
    var stack = webStack(replicas: replicas)
    stack.services[0].template.mounts = [
      Mount(kind: .volume(driverOptions: []), source: sharedSource, target: "/uploads")
    ]
    var database = DatabaseSpecification(
      name: "site", zones: ["zone-a", "zone-b"], owner: "site", password: "p")
    database.service = ProvidedService(name: "db")
    stack.databases = [database]
    if isShared {
      stack.sharedVolumes = [
        SharedVolumeSpecification(name: "uploads", source: sharedSource, database: "site")
      ]
    }
    return stack
  }

  /// A manager with nodes and an active cluster network.
  public static func withNetwork(level: FeatureLevel = .current) -> FakeManager {
    let manager = FakeManager(level: level)
    manager.registerNodes()
    manager.decide(.network(.enable(NetworkSettings())))
    manager.decide(.network(.activate(NetworkSettings())))
    return manager
  }

  /// Ends the searches without a find, and brings `site` to replicating from a to b with all that it has to set up.
  public func startSite() async {
    var state = await view().state
    decide(.volume(.endSearches(state.localVolumes.values.compactMap { $0.searchResult(nil) })))
    let modes: [Database.Mode] = [
      .initializing(primary: "a"), .solo(primary: "a"), .syncing(primary: "a", secondary: "b"),
      .sync(primary: "a", secondary: "b"),
    ]
    if state.databases["site"]?.primary == nil {
      for (ordinal, mode) in modes.enumerated() {
        let step = DatabaseStep(
          database: "site", expectedEpoch: UInt64(ordinal + 1), mode: mode, systemIdentifier: 7)
        decide(.database(step))
      }
    }
    state = await view().state
    var primary = DatabaseObservation(
      database: "site", data: .present(systemIdentifier: 7, timeline: 4, standby: false, shutdown: nil),
      server: .primary(position: LSN(5_000), synchronousStandby: "tercet_b_4", standbys: []), epoch: 5)
    primary.setup = state.databases["site"].flatMap { SetupResult(of: $0.specification) }
    updateReport(of: "a") { $0.databases = [primary] }
  }

  /// Node a begins an attempt to fill the volume, and reports its progress.
  public func beginFill(progress: String = "") async {
    decide(.volume(.shared(source: Self.sharedSource, .beginAttempt(node: "a"))))
    await reportMount(.unfilled, on: "a")
    guard let attempt = await view().state.sharedVolumes[Self.sharedSource]?.fill?.attempt else { return }
    var step = VolumeStepReport(id: attempt.stepID)
    step.progress = progress
    updateReport(of: "a") { $0.volumeSteps = [step] }
  }

  /// Ends the attempt: with the failure of its present phase, or else with the success of all.
  public func endFill(failure: FailureText? = nil) async {
    let outcome = BackupOutcome(failure == nil ? .succeeded : .failed, failure ?? "")
    for _ in 1...2 {
      guard let attempt = await view().state.sharedVolumes[Self.sharedSource]?.fill?.attempt else { return }
      decide(.volume(.shared(source: Self.sharedSource, .endStep(attempt.stepID, outcome))))
    }
  }

  public func reportMount(_ condition: MountObservation.Condition, on node: String, message: FailureText = "")
    async
  {
    guard let id = await view().state.sharedVolumes[Self.sharedSource]?.mountID else { return }
    var mount = MountObservation(id: id, instance: "i", address: "", condition: condition)
    mount.message = message
    mount.usedBytes = condition == .ready ? 3 << 20 : nil
    updateReport(of: node) { $0.sharedMounts = [mount] }
  }

  /// The stack's one replica has been writing to the local volume on a.
  public static func withLocalUploads(_ stack: Stack = sharingStack(replicas: 1, isShared: false)) async
    -> FakeManager
  {
    let manager = withNetwork()
    manager.decide(.deploy(stack))
    await manager.startSite()
    await manager.place(ServiceName(stack: "shop", service: "web"))
    await manager.reportTasks(.serving)
    return manager
  }

  /// The volume was filled from a, which keeps its local copy. A replica serves on each node.
  public static func withSharedUploads(_ stack: Stack = sharingStack()) async -> FakeManager {
    let manager = await withLocalUploads()
    manager.decide(.deploy(stack))
    await manager.startSite()
    await manager.beginFill()
    await manager.endFill()
    await manager.serveSharedUploads()
    return manager
  }

  /// Places the replicas, which serve from ready mounts.
  public func serveSharedUploads() async {
    await place(ServiceName(stack: "shop", service: "web"))
    await reportTasks(.serving)
    for node in ["a", "b"] { await reportMount(.ready, on: node) }
  }
}
