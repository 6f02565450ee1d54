public import Cluster
public import DockerEngine
public import VolumeStore

/// Gives the volume driver what it needs of the Docker driver.
public struct EngineVolumes: VolumeHost {
  private let engine: DockerEngine

  public init(_ engine: DockerEngine) { self.engine = engine }

  public func directory(ofVolume storage: Mount, creating: Bool) async throws -> String? {
    do {
      return try await engine.directory(ofVolume: storage, creating: creating)
    } catch let error as ForeignVolume {
      throw VolumeError("\(error)")
    }
  }

  public func containers(using storage: Mount, at directory: String, writing: Bool) async throws -> [String] {
    try await engine.containers(using: storage, at: directory, writing: writing)
  }

  public func writers(of storage: Mount, at directory: String) async throws -> [VolumeWriter] {
    try await engine.writers(of: storage, at: directory).map {
      VolumeWriter(name: $0.name, controlGroup: $0.controlGroup, tolerance: $0.tolerance)
    }
  }

  public func fetch(_ image: ImageRequest) async -> ActionResult {
    do { _ = try await engine.ensureImage(image) } catch { return .failed("\(error)") }
    return await engine.perform(fetchImage: image.from(.local))
  }

  public func exec(_ command: [String], in service: ServiceName) async throws -> (
    code: Int, lastOutput: String
  ) {
    try await engine.exec(command, in: service)
  }

  public func run(_ launch: TaskLaunch) async throws -> (code: Int, lastOutput: String) {
    try await engine.runToEnd(launch)
  }
}
