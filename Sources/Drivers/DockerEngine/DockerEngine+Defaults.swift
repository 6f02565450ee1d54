internal import Cluster
internal import Logging
internal import Synchronization

// MARK: Defaults for containers

// They are applied when a container is created and are no part of a task's template, so a change restarts no task.

extension HostConfigBody {
  /// Above that of Postgres' sessions, so that the kernel kills tasks first. Lowering the servers' scores would not
  /// do: that takes CAP_SYS_RESOURCE, which a node in a system container lacks.
  static let taskOutOfMemoryScore = 500
  /// The default is 1,024.
  static let backgroundCPUShares = 256
}

extension LoggingBody {
  /// The only driver that fills the disk by default.
  private static let unlimitedDriver = "json-file"
  /// The defaults of Docker's `local` driver.
  private static let rotation = ["max-size": "20m", "max-file": "5"]

  /// Adds rotation unless the stack or the engine chooses a size or another driver.
  static func rotating(_ stack: LoggingBody?, engine: LoggingBody) -> LoggingBody? {
    guard stack?.driver ?? engine.driver == unlimitedDriver else { return stack }
    // The engine adds its own options only to its own driver's.
    let inherited = engine.driver == unlimitedDriver ? engine.options : [:]
    let own = stack?.options ?? [:]
    guard own["max-size"] ?? inherited["max-size"] == nil else { return stack }
    let missing = rotation.filter { own[$0.key] ?? inherited[$0.key] == nil }
    return LoggingBody(driver: unlimitedDriver, options: own.merging(missing) { own, _ in own })
  }
}

extension DockerEngine {
  func addingLogRotation(to body: ContainerBody) async throws -> ContainerBody {
    var body = body
    do {
      let engine = try await defaultLogging(probingWith: body.image)
      if let engine { body.hostConfig.logging = .rotating(body.hostConfig.logging, engine: engine) }
    } catch let error as DockerError where !error.isAbsence {
      // The task matters more than its log's size.
      logger.warning("a container's log may not be rotated", metadata: ["reason": "\(error)"])
    }
    return body
  }

  /// The API shows the engine's `log-opts` only in a container, so this creates one that is never started. They hold
  /// until the engine restarts.
  private func defaultLogging(probingWith image: String) async throws -> LoggingBody? {
    if let known = engineLogging.withLock({ $0 }) { return known }
    try await flights.run("log settings") { [self] in
      let name = "tercet-log-probe-\(cluster)-\(node)"
      let what = "read the engine's log settings"
      let path = "/containers/\(percentEncoded(name))"
      let remove = EngineRequest(.delete, path, query: ["v": "true"], what: what)
      // A process that was killed may have left it.
      try await client.send(remove).accept(404)
      let create = try EngineRequest(.post, "/containers/create", query: ["name": name], what: what)
        .body(HolderBody(image: image, labels: [:])).timeout(Self.launchLimit)
      try await client.send(create).accept()
      let probe = try await client.send(EngineRequest(.get, path + "/json", what: what)).decode(Probe.self)
      engineLogging.withLock { $0 = probe.hostConfig.logging }
      try await client.send(remove).accept(404)
    }
    return engineLogging.withLock { $0 }
  }
}

/// `GET /containers/{id}/json`
private struct Probe: Decodable {
  let hostConfig: HostConfig
  enum CodingKeys: String, CodingKey { case hostConfig = "HostConfig" }

  struct HostConfig: Decodable {
    let logging: LoggingBody
    enum CodingKeys: String, CodingKey { case logging = "LogConfig" }
  }
}
