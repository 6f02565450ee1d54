internal import Cluster
public import DockerEngine
public import Logging
internal import Manager
public import ServiceLifecycle
internal import Support
internal import Timing

/// Regularly removes the images that Tercet fetched and no longer needs. It only reads the state.
public struct ImagePruner: ServiceLifecycle.Service {
  private let engine: DockerEngine
  private let runtime: ManagerRuntime
  private let retentionSeconds: Int
  private let logger: Logger

  /// - Parameter retentionSeconds: how long an unused image is kept.
  public init(engine: DockerEngine, runtime: ManagerRuntime, retentionSeconds: Int, logger: Logger) {
    self.engine = engine
    self.runtime = runtime
    self.retentionSeconds = retentionSeconds
    self.logger = logger
  }

  public func run() async throws {
    await cancelWhenGracefulShutdown {
      while await pause(for: .seconds(min(retentionSeconds, 600))) {
        await prune()
      }
    }
  }

  private func prune() async {
    // Without a quorum the state may lack the service that needs an image.
    guard (try? await runtime.barrier()) != nil else { return }
    let view = await runtime.view()
    guard view.isCurrent else { return }
    do {
      _ = try await engine.pruneImages(
        retained: view.state.services.retainedImages, unusedFor: .seconds(retentionSeconds))
    } catch is CancellationError {
    } catch {
      logger.warning("cannot prune images", metadata: ["error": "\(error)"])
    }
  }
}
