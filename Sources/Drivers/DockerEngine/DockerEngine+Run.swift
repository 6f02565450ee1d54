public import Cluster
internal import Support
internal import Timing

extension DockerEngine {
  /// Creating a container fills new volumes from the image, and a busy disk after a reboot delays a start.
  /// Disconnecting too early would leave a volume half filled.
  static let launchLimit = Duration.seconds(300)

  /// Creates and starts a task's container with its networks and volumes, reusing any that exist. It pulls no image. A
  /// container of the task that has exited is left alone, because a task runs only once.
  ///
  /// - Parameter checkVolumes: throws if the container must not mount its volumes. Docker would create a missing one.
  /// - Returns: on failure, a message with the task's environment redacted. Nothing is rolled back; the next
  ///   attempt resumes from there. It is `refused` if another node may succeed.
  public func perform(runTask launch: TaskLaunch, checkVolumes: @Sendable () async throws -> Void = {}) async
    -> ActionResult
  {
    do {
      try await runThroughRestart(launch, checkVolumes)
      return .done
    } catch DockerError.imageMissing {
      guard let message = launch.imageFailure else { return .lacksImage }
      await archiveFailure(of: launch, message)
      return .failed(message)
    } catch {
      let message = FailureText(Redaction(launch.template.environment).apply(to: "\(error)"))
      if !(error is CancellationError) { await archiveFailure(of: launch, message) }
      return (error as? DockerError)?.isFaultOfNode == true ? .refused(message) : .failed(message)
    }
  }

  /// Retries while the engine is down. An engine that is being upgraded returns soon, and that should not
  /// fail a launch.
  private func runThroughRestart(_ launch: TaskLaunch, _ checkVolumes: @Sendable () async throws -> Void)
    async throws
  {
    var deadline: ContinuousClock.Instant?
    try await waitUntil(every: .milliseconds(500)) {
      do {
        try await run(preparingNetworks(of: launch), checkVolumes)
        return true
      } catch let error as DockerError where error.isAbsence {
        let end = deadline ?? .now + .seconds(30)
        guard ContinuousClock.now < end else { throw error }
        deadline = end
        return false
      }
    }
  }

  private func run(_ launch: TaskLaunch, _ checkVolumes: @Sendable () async throws -> Void) async throws {
    let name = launch.task.containerName
    var launch = launch
    // The engine blocks this request while it starts the container, perhaps for an earlier manager process.
    if let container = try await details(of: name, within: Self.launchLimit) {
      switch container.state.status {
      case "removing":
        // The container is being removed by hand; the task gets a new one.
        try await waitUntilGone(container.id, named: name)
      case "created":
        try requireOwn(container, launch)
        let serving = try await servingMounts(of: launch)
        if container.binds(serving) {
          try await seed(serving, of: launch, from: nil)
          try await checkVolumes()
          // A reboot since its creation has emptied the tmpfs.
          _ = try secrets.provide(for: launch)
          return try await start(container, launch)
        }
        let inherited = try await discard(container, of: launch)
        launch.inheritableVolumes.removeAll { volume in inherited.contains { $0.target == volume.target } }
        launch.inheritableVolumes += inherited
      default: return try await start(container, launch)
      }
    }
    // The watch reports such a task as ended.
    guard await archive?.hasStarted(launch.task.id) != true else { return }
    guard let image = try await heldImage(launch.imageRequest) else {
      throw DockerError.imageMissing(image: launch.template.imageKey)
    }
    launch.template.image = image.reference
    let serving = try await servingMounts(of: launch)
    try await seed(serving, of: launch, from: image.reference)
    launch = try await mountingInheritedVolumes(launch, imageVolumes: image.details.volumes)
    try await checkVolumes()
    try await keepingNetworks(of: launch.task.service.stack) { [launch] in
      for network in launch.networks { try await ensureNetwork(network, launch) }
      let container = try await made(try secrets.provide(for: launch), binding: serving)
      // An earlier manager process may have created it just now.
      guard container.binds(serving) || container.state.status != "created" else {
        throw DockerError.refused(
          what: "start the container \(name)", status: 409,
          reason: "it has an earlier mount of a shared volume")
      }
      try await start(container, launch)
    }
  }

  /// Creates the container, or waits for its creation. If the name is taken but cannot be inspected, the
  /// engine is still creating it for an earlier manager process.
  private func made(_ launch: TaskLaunch, binding serving: [ServingMount]) async throws -> ContainerDetails {
    let name = launch.task.containerName
    let container = try await waitFor(
      every: .milliseconds(500), within: .nanoseconds(Self.launchLimit.nanoseconds)
    ) {
      try await create(launch, binding: serving)
      return try await details(of: name, within: Self.launchLimit)
    }
    guard let container else {
      throw DockerError.refused(
        what: "start the container \(name)", status: 404, reason: "it was removed meanwhile")
    }
    return container
  }

  /// Starts an existing container, resuming where an earlier attempt stopped.
  private func start(_ container: ContainerDetails, _ launch: TaskLaunch) async throws {
    let name = launch.task.containerName
    try requireOwn(container, launch)
    try await noteAnonymousVolumes(of: container)
    guard container.state.status == "created" else { return }
    if launch.startsOnce { try await archive?.markStarted(launch.task, container: container.id) }
    try await connectAndStart(container, named: name, launch)
  }

  private func requireOwn(_ container: ContainerDetails, _ launch: TaskLaunch) throws {
    guard container.label(Labels.cluster) == launch.cluster,
      Labels.taskID(container.label(Labels.task)) == launch.task.id
    else { throw DockerError.nameTaken(container: launch.task.containerName) }
  }

  func connectAndStart(_ container: ContainerDetails, named name: String, _ launch: TaskLaunch) async throws {
    let connected = container.networkSettings?.networks ?? [:]
    for network in launch.networks where !connected.keys.contains(network) {
      try await ensureNetwork(network, launch)
      try await connect(container, to: network, launch)
    }
    let request = EngineRequest(
      .post, "/containers/\(container.id)/start", what: "start the container \(name)"
    ).timeout(Self.launchLimit)
    try await client.send(request).accept(304)
  }

  private func create(_ launch: TaskLaunch, binding serving: [ServingMount]) async throws {
    let name = launch.task.containerName
    var body = try await addingLogRotation(
      to: ContainerBody(substitutingSwarmSocket(in: launch.binding(serving))))
    body.labels[Labels.sharedMounts] = serving.instances.joined(separator: ",")
    var request = try EngineRequest(
      .post, "/containers/create", query: ["name": name], what: "make the container \(name)"
    ).body(body).timeout(Self.launchLimit)
    // The engine drops `StartInterval` from a request of an earlier version.
    if body.healthcheck?.startInterval != nil { request.desiredVersion = EngineVersion(major: 1, minor: 44) }
    // 409: another attempt created it first. The caller inspects that container.
    try await client.send(request).accept(409)
  }

  // MARK: Networks

  func ensureNetwork(_ network: String, _ launch: TaskLaunch) async throws {
    try await flights.run("network \(network)") { [client] in
      let inspect = EngineRequest(
        .get, "/networks/\(percentEncoded(network))", what: "inspect the network \(network)")
      if try await client.send(inspect).accept(404).isSuccess { return }
      let make = try EngineRequest(.post, "/networks/create", what: "make the network \(network)")
        .body(NetworkBody(name: network, labels: Labels.shared(launch)))
      try await client.send(make).accept(409)
    }
  }

  private func connect(_ container: ContainerDetails, to network: String, _ launch: TaskLaunch) async throws {
    let request = try EngineRequest(
      .post, "/networks/\(percentEncoded(network))/connect",
      what: "connect the container \(launch.task.containerName) to the network \(network)"
    ).body(ConnectBody(container: container.id, endpoint: EndpointBody(aliases: launch.aliases)))
    let answer = try await client.send(request)
    // 403 with this text: another attempt connected it first.
    if !answer.reason.contains("already exists in network") { try answer.accept() }
  }
}
