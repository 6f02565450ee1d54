internal import Cluster
public import DockerEngine
internal import Glibc
public import Logging
internal import Manager
public import ServiceLifecycle
internal import Support

/// Protects the services' images from Docker's pruning, notes which are builds, and forgets the ended tasks of removed stacks. It only
/// reads the state.
public struct EngineUpkeep: ServiceLifecycle.Service {
  private static let interval = Swift.Duration.seconds(2)
  /// Finds images that were built on the node, and restores the containers that a prune has removed.
  private static let repairInterval = Swift.Duration.seconds(30)

  private let engine: DockerEngine
  private let runtime: ManagerRuntime
  private let logger: Logger

  public init(engine: DockerEngine, runtime: ManagerRuntime, logger: Logger) {
    self.engine = engine
    self.runtime = runtime
    self.logger = logger
  }

  public func run() async throws {
    await cancelWhenGracefulShutdown { await keepUp() }
  }

  /// The data path probe needs the bridge, and has to prove a node before a failover brings its first task. The range is
  /// fixed once any task has an address, and the tunnel shows that it fits this host.
  private func prepareBridge(_ view: ClusterView) async {
    guard let network = view.state.network, !network.attachments.isEmpty,
      let subnet = network.nodes[view.node]?.subnet,
      if_nametoindex(ClusterNetwork.bridgeDevice) == 0, if_nametoindex(ClusterNetwork.tunnelDevice) != 0
    else { return }
    // The next round repeats it, and `doctor` names a node without a result.
    try? await engine.prepareBridge(
      for: TaskInterface(address: subnet.probeAddress, subnet: subnet, mtu: network.settings.mtu))
  }

  private func keepUp() async {
    var retained: [ImageRequest] = []
    var nextRepair = ContinuousClock.now
    var lastFailure: String?
    while await nextTick(of: Self.interval) {
      let view = await runtime.view()
      // After a start the state may lack services until it has caught up.
      guard view.isCurrent else { continue }
      await prepareBridge(view)
      await engine.forgetEndedTasks(besides: view.state.services.keys)
      let images = view.state.services.retainedImages.map(\.image)
      guard images != retained || engine.needsRetention || ContinuousClock.now >= nextRepair else { continue }
      retained = images
      nextRepair = ContinuousClock.now + Self.repairInterval
      do {
        try await engine.retainImages(images)
        try await engine.claimBuilds(view.state.builtImages)
        lastFailure = nil
      } catch {
        guard !Task.isCancelled, lastFailure != "\(error)" else { continue }
        lastFailure = "\(error)"
        logger.warning("cannot protect images from pruning", metadata: ["error": "\(error)"])
      }
    }
  }
}
