import Cluster
import DockerEngine
import Support

/// Follows the log of each container on this node, and hands its lines to the export.
actor LogForwarder {
  private let engine: DockerEngine
  private let telemetry: Telemetry
  /// Lines from before were forwarded by the manager's earlier process, or are not forwarded.
  private let startNanoseconds = wallClock() * 1_000_000
  /// By container; an entry stays until its container is removed.
  private var readers: [String: Task<Void, Never>] = [:]
  private var running: Set<String> = []

  init(engine: DockerEngine, telemetry: Telemetry) {
    self.engine = engine
    self.telemetry = telemetry
  }

  func follow(_ containers: [ContainerObservation], in state: State) {
    running = Set(containers.filter { $0.condition == .running }.map(\.container))
    // A reader ends by itself with its container's last line.
    readers = readers.filter { id, _ in containers.contains { $0.container == id } }
    for container in containers where container.condition != .created && readers[container.container] == nil {
      guard let task = state.tasks[container.task] else { continue }
      readers[container.container] = Task { await read(task, container: container.container) }
    }
  }

  func stop() { for reader in readers.values { reader.cancel() } }

  private nonisolated func read(_ task: DesiredTask, container: String) async {
    let resource = OTLP.resource(telemetry.attributes(of: task))
    // The container keeps its secrets when the cluster has replaced or removed them.
    let atStart = telemetry.redactor
    var since = startNanoseconds
    var failures = 0
    repeat {
      do {
        for try await line in engine.logs(
          LogQuery(scope: .task(task.id), sinceNanoseconds: since, follows: true))
        {
          let current = telemetry.redactor
          let text = current === atStart ? line.text : atStart.apply(to: line.text, isWhole: true)
          let record = OTLP.logRecord(
            current.apply(to: text, isWhole: true), nanoseconds: line.nanoseconds, level: nil,
            attributes: [("log.iostream", line.stream.rawValue)])
          telemetry.add(logRecord: record, of: resource)
          since = max(since, line.nanoseconds + 1)
        }
      } catch {
        // The engine is unreachable, or the container's log driver cannot be read. `tercet logs` reports
        // both.
      }
      failures += 1
      await pause(for: retryDelay(afterFailures: failures))
    } while await running.contains(container) && !Task.isCancelled
  }
}
