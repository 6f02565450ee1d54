public import Cluster
import Support
internal import Synchronization
public import Timing

extension DockerEngine {
  /// Stops a task's container with its grace period and removes it. Its volumes stay. Succeeds if
  /// the container is already gone. Only containers with this cluster's and the task's labels are touched.
  ///
  /// - Parameters:
  ///   - containerName: for messages.
  ///   - stopGracePeriod: the time from the stop signal to the kill, rounded up to seconds. The container's
  ///     own value applies if it is longer, because the caller may no longer know it.
  public func perform(removeTask task: TaskID, containerName: String, stopGracePeriod: Duration) async
    -> ActionResult
  {
    do {
      await archive?.forgetStart(of: task)
      for container in try await containers(labels: [Labels.task: task.description]) {
        await archive?.beginStop(of: container.id)
        let before = try await stop(container, named: containerName, grace: stopGracePeriod)
        await archiveEnd(of: container.id, beforeStop: before)
        try await noteEnd(of: container, beforeStop: before)
        try await remove(container, named: containerName, withVolumes: false)
        await volumeLedger.release(container: container.id)
        killedContainers.withLock { _ = $0.remove(container.id) }
        // The watch may have seen the exit meanwhile.
        await archive?.forgetStart(of: task)
      }
      secrets.remove(task)
      try await removeOrphanedSecrets()
      return .done
    } catch {
      return .failed("\(error)")
    }
  }

  /// Kills a task's container, because a mount of its shared volumes has ended. The container stays, as one that has
  /// failed. Succeeds if it has ended or is gone already.
  ///
  /// - Parameter containerName: for messages.
  public func perform(killTask task: TaskID, containerName: String) async -> ActionResult {
    do {
      for container in try await containers(labels: [Labels.task: task.description])
      where container.isRunning {
        killedContainers.withLock { _ = $0.insert(container.id) }
        let request = EngineRequest(
          .post, "/containers/\(container.id)/kill", what: "kill the container \(containerName)")
        // 409: it has ended meanwhile.
        try await client.send(request).accept(404, 409)
      }
      return .done
    } catch {
      return .failed("\(error)")
    }
  }

  /// - Returns: the container as it was before; nil if it did not run.
  func stop(_ container: ContainerSummary, named name: String, grace: Duration) async throws
    -> ContainerDetails?
  {
    guard ["running", "restarting"].contains(container.state) else { return nil }
    let before = try await details(of: container.id)
    let grace = max(grace, .seconds(before?.config.stopTimeoutSeconds ?? 0))
    let request = EngineRequest(
      .post, "/containers/\(container.id)/stop", query: ["t": String(grace.wholeSeconds)],
      what: "stop the container \(name)"
    ).timeout(grace + .seconds(10))
    return try await client.send(request).accept(304, 404).isSuccess ? before : nil
  }

  func remove(_ container: ContainerSummary, named name: String, withVolumes: Bool) async throws {
    let request = EngineRequest(
      .delete, "/containers/\(container.id)", query: ["v": String(withVolumes), "force": "true"],
      what: "remove the container \(name)")
    let answer = try await client.send(request)
    if answer.status == 409, answer.reason.contains("already in progress") {
      return try await waitUntilGone(container.id, named: name)
    }
    try answer.accept(404)
  }

  func waitUntilGone(_ id: String, named name: String) async throws {
    try await withDeadline(.seconds(10), what: "remove the container \(name)") { [self] in
      try await waitUntil(every: .milliseconds(100)) { try await details(of: id) == nil }
    }
  }
}
