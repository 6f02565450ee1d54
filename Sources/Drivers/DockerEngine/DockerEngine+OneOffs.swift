package import Cluster
package import NIOCore
internal import Synchronization
internal import Timing

// MARK: One-off containers

extension DockerEngine {
  /// Docker's default would hold back Ctrl-P, and end the stream while the container runs.
  private static let detachKeys = percentEncoded("ctrl-^,ctrl-@,ctrl-_,ctrl-@,ctrl-^")

  /// Runs a command in a container of its own, and removes that afterwards. Cancelling stops the container.
  ///
  /// - Parameter command: without arguments, the launch's own command runs.
  /// - Returns: its exit code.
  package func run(
    _ command: ExecCommand, asOneOff launch: TaskLaunch, started: (ExecProcess) async throws -> Void,
    output: (LogLine.Stream, ByteBuffer) async throws -> Void
  ) async throws -> Int {
    let id = launch.task.id
    guard oneOffSessions.withLock({ $0.insert(id).inserted }) else {
      throw DockerError.nameTaken(container: Self.oneOffName(launch.task.service, id))
    }
    let result: Result<Int, any Error>
    do {
      result = .success(try await attend(command, launch, started: started, output: output))
    } catch {
      result = .failure(error)
    }
    oneOffSessions.withLock { _ = $0.remove(id) }
    // The removal runs in a task of its own, because this one may be cancelled. After a failure the watch
    // tries again.
    await Task { _ = try? await self.removeAbandonedOneOffs(only: id) }.value
    secrets.remove(id)
    return try result.get()
  }

  private func attend(
    _ command: ExecCommand, _ given: TaskLaunch, started: (ExecProcess) async throws -> Void,
    output: (LogLine.Stream, ByteBuffer) async throws -> Void
  ) async throws -> Int {
    let name = Self.oneOffName(given.task.service, given.task.id)
    var prepared = try await preparingNetworks(of: given)
    prepared.template.image = try await ensureImage(prepared.imageRequest)
    let serving = try await servingMounts(of: prepared)
    try await seed(serving, of: prepared, from: prepared.template.image)
    let launch = try substitutingSwarmSocket(in: try secrets.provide(for: prepared.binding(serving)))
    let body = try await addingLogRotation(to: ContainerBody(launch, running: command))
    let create = try EngineRequest(
      .post, "/containers/create", query: ["name": name], what: "make the container \(name)"
    ).body(body).timeout(Self.launchLimit)
    try await keepingNetworks(of: launch.task.service.stack) {
      for network in launch.networks { try await ensureNetwork(network, launch) }
      try await client.send(create).accept()
    }
    let what = "run the container \(name)"
    guard let container = try await details(of: name) else {
      throw DockerError.refused(what: what, status: 404, reason: "it was removed meanwhile")
    }
    let path = "/containers/\(container.id)"
    let streams = "stdin=\(command.hasInput ? 1 : 0)&stdout=1&stderr=1"
    // The streams are attached before the start, so that no output is missed.
    try await relay(
      path, "attach?stream=1&\(streams)&detachKeys=\(Self.detachKeys)", hasTerminal: command.hasTerminal,
      what: what,
      started: { process in
        try await connectAndStart(container, named: name, launch)
        try await started(process)
      }, output: output)
    // A command may close its output long before it ends.
    let wait = EngineRequest(.post, "\(path)/wait", what: what).timeout(Service.maximumDuration)
    return try await client.send(wait).decode(WaitAnswer.self).code
  }

  private static func oneOffName(_ service: ServiceName, _ id: TaskID) -> String {
    "\(service.stack)_\(service.service).run.\(id)"
  }

  /// The one-off tasks, as in `Observation.oneOffs`.
  func oneOffs(among containers: [ContainerSummary]) -> [TaskID] {
    let present = containers.compactMap { Labels.taskID($0.labels[Labels.oneOff]) }
    return oneOffSessions.withLock { $0 }.union(present).sorted()
  }

  /// Stops and removes the containers of `run` that no client attends, as after a crash of this process. Those
  /// that Docker clients have created are theirs to remove.
  func removeAbandonedOneOffs(only chosen: TaskID? = nil) async throws {
    let label = Labels.oneOff + (chosen.map { "=\($0)" } ?? "")
    for container in try await containers(matching: ["\(Labels.cluster)=\(cluster)", label]) {
      guard let id = Labels.taskID(container.labels[Labels.oneOff]),
        let stack = container.labels[Labels.stack],
        let service = container.labels[Labels.service], !oneOffSessions.withLock({ $0.contains(id) })
      else { continue }
      let name = Self.oneOffName(ServiceName(stack: stack, service: service), id)
      guard container.names.contains("/" + name) else { continue }
      _ = try await stop(container, named: name, grace: .zero)
      // As with `docker run --rm`: the container has no slot, and no successor.
      try await remove(container, named: name, withVolumes: true)
      secrets.remove(id)
    }
  }
}

extension ContainerBody {
  fileprivate init(_ launch: TaskLaunch, running exec: ExecCommand) {
    self.init(launch)
    let service = launch.task.service
    labels = Labels.ofOneOff(launch.task.id, cluster: launch.cluster)
    labels[Labels.stack] = service.stack
    labels[Labels.service] = service.service
    if !exec.arguments.isEmpty { command = exec.arguments }
    let names = exec.environment.map { String($0.prefix { $0 != "=" }) + "=" }
    environment = environment.filter { line in !names.contains { line.hasPrefix($0) } } + exec.environment
    if let name = exec.user { user = name }
    if let directory = exec.workingDirectory { workingDirectory = directory }
    hasTerminal = exec.hasTerminal
    keepsInputOpen = exec.hasInput
    closesInput = exec.hasInput
  }
}

/// The answer to `POST /containers/{id}/wait`.
private struct WaitAnswer: Decodable {
  let code: Int

  enum CodingKeys: String, CodingKey { case code = "StatusCode" }
}
