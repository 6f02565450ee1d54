internal import Cluster
internal import Glibc
internal import Synchronization
internal import Timing

extension DockerEngine {
  private static let maximumMessage = 300
  /// The longest that a hung container delays reports about the others.
  private static let inspectLimit = Duration.seconds(3)

  /// The inspection, or nil when the container is gone, or about to be.
  ///
  /// - Parameter last: the previous inspection of the same container.
  func inspect(_ container: String, task: TaskID, last: Inspection?) async throws -> Inspection? {
    guard let details = try await details(of: container, within: Self.inspectLimit),
      details.state.status != "removing"
    else {
      return nil
    }
    try await noteAnonymousVolumes(of: details)
    var observation = ContainerObservation(
      task: task, identity: Labels.identity(details.config.labels ?? [:]),
      name: String(details.name.drop { $0 == "/" }), container: details.id,
      condition: try await condition(details), health: details.health)
    observation.startedMilliseconds = Timestamp.milliseconds(details.state.startedAt) ?? 0
    observation.sharedMounts = Labels.sharedMounts(in: details.config.labels ?? [:])
    if observation.hasExited { await archiveExit(of: details, observation.condition) }
    guard observation.condition == .running else { return Inspection(observation: observation) }
    observation.address = details.networkSettings?.address(in: details.hostConfig?.networkMode)
    if observation.health != .unchecked {
      observation.checkTime = (details.config.healthcheck ?? .init()).checkTime
    }
    if observation.health == .starting, details.config.checkCommand != nil {
      observation.earlyCheck = .pending
      observation.checkRules = (details.config.healthcheck ?? .init()).rules
      if let check = details.state.health?.checks?.last, check.exitCode != 0 {
        observation.failedCheckMilliseconds = check.start.flatMap { Timestamp.milliseconds($0) } ?? 0
      }
    }
    var inspection = Inspection(observation: observation)
    inspection.process = details.state.process.flatMap {
      ContainerProcess($0, container: details.id, in: processDirectory)
    }
    inspection.isFailing = observation.health == .unhealthy || details.state.health?.failures ?? 0 > 0
    inspection.readListeners(
      after: last, age: .milliseconds(Int(Self.now(CLOCK_REALTIME) - observation.startedMilliseconds)))
    return inspection
  }

  func condition(_ details: ContainerDetails) async throws -> ContainerObservation.Condition {
    let state = details.state
    switch state.status {
    case "created": return .created
    case "running", "paused", "restarting": return .running
    default: break
    }
    if state.exitCode == 0, let started = Timestamp.milliseconds(state.startedAt), try await started < start()
    {
      return .exited(code: 143, outOfMemory: false, message: "it ended with its container engine")
    }
    return .exited(
      code: state.exitCode, outOfMemory: state.isOutOfMemory, message: await message(details))
  }

  /// Why a container ended: its exit code, what killed it, and its last lines of output.
  private func message(_ details: ContainerDetails) async -> FailureText {
    let state = details.state
    let wasKilled = state.exitCode == 128 + SIGKILL && killedContainers.withLock { $0.contains(details.id) }
    let causes: [FailureText] = [
      wasKilled ? "killed because the mount of its shared volume ended" : "",
      state.isOutOfMemory ? "out of memory" : "", "\(quoting: details.redaction.apply(to: state.error))",
    ]
    var output = ""
    // Output that cannot be read or masked is omitted; the exit code is still reported.
    if state.exitCode != 0 || state.isOutOfMemory, let lines = try? await lastLines(of: details, count: 2) {
      output = masked(lines.joined(separator: " | "), of: details) ?? ""
    }
    let message = ContainerObservation.exitMessage(
      code: state.exitCode, causes: causes.filter { !$0.isEmpty }, output: output)
    return message.prefix(Self.maximumMessage)
  }

  /// The start of a container's output without its secrets; nil if its secret files are gone.
  func masked(_ output: String, of details: ContainerDetails) -> String? {
    secrets.contents(mountedBy: details).map { files in
      let text = details.redaction.apply(to: output).prefix(4 * Self.maximumMessage)
      return Redaction.mask(String(text), contents: files)
    }
  }
}

extension DockerEngine {
  /// When the engine or its machine started, in milliseconds since 1970. A container that started earlier was
  /// stopped with the engine at the latest. It may have exited with 0 on the stop signal, and still has to
  /// run again; a job that really completed is recorded as done in the Raft log. The container's finish time
  /// is no substitute, because the engine may report the present time for it (moby/moby#45788).
  private func start() async throws -> Int64 {
    // The engine recreates this network at each start, unless containers kept running.
    let request = EngineRequest(.get, "/networks/bridge", what: "inspect the default network")
      .timeout(Self.inspectLimit)
    let answer = try await client.send(request)
    guard answer.status != 404 else { return Self.machineStart }
    let bridge = try answer.decode(NetworkSummary.self)
    // Ignore a creation time in the future: the clock has been set back.
    let created = Timestamp.milliseconds(bridge.created).flatMap { $0 <= Self.now(CLOCK_REALTIME) ? $0 : nil }
    return max(Self.machineStart, created ?? 0)
  }

  /// The boot time according to the current system clock.
  private static var machineStart: Int64 { now(CLOCK_REALTIME) - now(CLOCK_BOOTTIME) }

  /// The clock's time, in milliseconds.
  private static func now(_ clock: clockid_t) -> Int64 {
    var time = timespec()
    clock_gettime(clock, &time)
    return Int64(time.tv_sec) * 1_000 + Int64(time.tv_nsec) / 1_000_000
  }
}

extension ContainerDetails {
  fileprivate var redaction: Redaction {
    let environment: [Setting] = (config.environment ?? []).compactMap { line in
      line.firstIndex(of: "=").map { Setting(String(line[..<$0]), String(line[line.index(after: $0)...])) }
    }
    return Redaction(environment)
  }

  fileprivate var health: ContainerObservation.Health {
    switch state.health?.status {
    case "starting": .starting
    case "healthy": .healthy
    case "unhealthy": .unhealthy
    default: .unchecked
    }
  }
}
