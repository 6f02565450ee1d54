import Cluster
import DockerEngine
import Eventually
import Foundation
import Logging
import Synchronization
import Testing
import Timing

/// A cluster of its own on the tests' engine, with everything it made removed at the end.
final class Lab: Sendable {
  let fixture: EngineFixture
  let engine: DockerEngine
  let cluster: String
  let stack: String

  private init(_ fixture: EngineFixture) {
    self.fixture = fixture
    cluster = "c\(UInt32.random(in: 0 ... .max))"
    stack = "s\(UInt32.random(in: 0 ... .max))"
    engine = DockerEngine(
      socket: fixture.socket, cluster: cluster, node: "a", logger: Logger(label: "test"),
      credentialsFile: "/nonexistent")
  }

  static func with(_ body: (Lab) async throws -> Void) async throws {
    let lab = Lab(try await EngineFixture.shared)
    do { try await body(lab) } catch {
      try await lab.end()
      throw error
    }
    try await lab.end()
  }

  private func end() async throws {
    for container in try await engine.containers() {
      _ = try await engine.client.send(
        EngineRequest(
          .delete, "/containers/\(container.id)", query: ["force": "true", "v": "true"], what: "clean up"))
    }
    // The engine has addresses for about thirty networks.
    for network in try await networks() {
      _ = try await engine.client.send(EngineRequest(.delete, "/networks/\(network)", what: "clean up"))
    }
    try await engine.shutdown()
  }

  func networks() async throws -> [String] {
    let answer = try await engine.client.send(
      EngineRequest(
        .get, "/networks", query: ["filters": filters(["label": ["tercet.cluster=\(cluster)"]])],
        what: "list networks"))
    return try answer.decode([NamedAnswer].self).map(\.name)
  }

  /// A task whose container runs a line of shell.
  func launch(
    _ id: UInt64, service: String = "web", _ line: String, change: (inout TaskTemplate) -> Void = { _ in }
  ) -> TaskLaunch {
    var template = TaskTemplate(image: EngineFixture.image)
    template.command = ["/bin/sh", "-c", line]
    template.stopGracePeriod = .seconds(1)
    change(&template)
    let task = DesiredTask(
      id: TaskID(id), service: ServiceName(stack: stack, service: service), slot: 1, node: "a", revision: 7,
      attempt: 0)
    return TaskLaunch(task: task, template: template, networks: ["\(stack)_default"], cluster: cluster)
  }

  func details(_ launch: TaskLaunch) async throws -> ContainerDetails {
    try #require(try await engine.details(of: launch.task.containerName))
  }

  func remove(_ launch: TaskLaunch, grace: Duration = .seconds(1)) async -> ActionResult {
    await engine.perform(
      removeTask: launch.task.id, containerName: launch.task.containerName, stopGracePeriod: grace)
  }

  /// Makes a directory of the test's own, and what lets its containers see it as `/out`.
  func shareDirectory() throws -> (path: String, mount: Mount) {
    let path = "\(fixture.directory)/\(stack)"
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    return (path, Mount(kind: .bind, source: path, target: "/out"))
  }

  /// Runs the watch while the body runs.
  func watching(_ body: (Sightings) async throws -> Void) async throws { try await watching(engine, body) }

  /// Watches as a newly started daemon does, which keeps its memory of tasks in the directory.
  func watching(archive directory: String, _ body: (Sightings) async throws -> Void) async throws {
    let engine = DockerEngine(
      socket: fixture.socket, cluster: cluster, node: "a", logger: Logger(label: "test"),
      tasks: (directory, "secret"))
    try await watching(thenShuttingDown: engine, body)
  }

  /// Watches as a daemon in the engine's PID namespace does, which sees the containers' sockets and cgroups.
  func watchingProcesses(_ body: (Sightings) async throws -> Void) async throws {
    let engine = DockerEngine(
      socket: fixture.socket, cluster: cluster, node: "a", logger: Logger(label: "test"),
      processDirectory: try fixture.processDirectory())
    try await watching(thenShuttingDown: engine, body)
  }

  private func watching(thenShuttingDown engine: DockerEngine, _ body: (Sightings) async throws -> Void)
    async throws
  {
    do { try await watching(engine, body) } catch {
      try await engine.shutdown()
      throw error
    }
    try await engine.shutdown()
  }

  private func watching(_ engine: DockerEngine, _ body: (Sightings) async throws -> Void) async throws {
    let sightings = Sightings()
    let watch = Task { await engine.run { sightings.add($0) } }
    do { try await body(sightings) } catch {
      watch.cancel()
      await watch.value
      throw error
    }
    watch.cancel()
    await watch.value
  }
}

/// The engine's reports.
final class Sightings: Sendable {
  private let all = Mutex<[Observation]>([])
  /// Kept apart, because the machine that runs the tests may have a limit.
  private let limits = Mutex<[Int64]>([])

  func add(_ observation: Observation) {
    if case .memoryLimit(let bytes) = observation {
      limits.withLock { $0.append(bytes) }
    } else {
      all.withLock { $0.append(observation) }
    }
  }

  var memoryLimits: [Int64] { limits.withLock { $0 } }

  var count: Int { all.withLock { $0.count } }
  var last: Observation? { all.withLock { $0.last } }

  func container(_ launch: TaskLaunch) -> ContainerObservation? {
    guard case .containers(let containers) = last else { return nil }
    return containers.first { $0.task == launch.task.id }
  }

  /// Waits until the task's container is seen so.
  @discardableResult
  func wait(
    for launch: TaskLaunch, seconds: Double = 15, _ comment: Comment,
    until isSo: @escaping (ContainerObservation) -> Bool
  ) async throws -> ContainerObservation {
    var found: ContainerObservation?
    do {
      try await eventually(within: seconds, comment) {
        found = self.container(launch).flatMap { isSo($0) ? $0 : nil }
        return found != nil
      }
    } catch {
      Issue.record("last seen: \(self.container(launch).map { "\($0.condition)" } ?? "no container")")
      throw error
    }
    return try #require(found)
  }
}

/// Waits for a condition, with a deadline.
func eventually(
  within seconds: Double = 15, _ comment: Comment, file: String = #fileID, line: Int = #line,
  _ condition: () async throws -> Bool
) async throws {
  try await Eventually.eventually("\(comment)", within: .seconds(seconds), file: file, line: line, condition)
}

extension ActionResult {
  var failure: String? {
    switch self {
    case .failed(let message), .refused(let message): message.encoded
    default: nil
    }
  }
}
