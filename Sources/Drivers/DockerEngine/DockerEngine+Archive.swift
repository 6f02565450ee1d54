package import Cluster
internal import Foundation
internal import Timing

// MARK: Keeping the result of ended tasks

extension DockerEngine {
  /// The last five ended tasks of each slot, and all that have ended since a time. The oldest is first.
  package func endedTasks(sinceMilliseconds: Int64? = nil) async -> [TaskRecord] {
    await archive?.records(since: sinceMilliseconds) ?? []
  }

  /// Forgets the tasks whose logs are no longer kept among these services.
  package func forgetEndedTasks(besides services: [ServiceName]) async {
    await archive?.removeRecords(besides: KeptLogs(services))
  }

  /// Records an exit as soon as it is seen, because a prune may remove the container before Tercet does.
  func archiveExit(of details: ContainerDetails, _ condition: ContainerObservation.Condition) async {
    guard let archive, await !archive.stopping.contains(details.id),
      let record = record(of: details, condition, beforeStop: nil)
    else { return }
    await archive.add(record)
    await archive.markEnded(record, container: details.id)
    // The task's replacement does not wait for the copy.
    Task { await self.archiveLog(of: details, task: record.task) }
  }

  /// Records a container that is about to be removed. A failure here must not keep it.
  ///
  /// - Parameter beforeStop: its state before Tercet stopped it; nil if it had ended by itself.
  func archiveEnd(of container: String, beforeStop: ContainerDetails?) async {
    guard let archive else { return }
    if let details = try? await details(of: container), let condition = try? await condition(details),
      let record = record(of: details, condition, beforeStop: beforeStop)
    {
      await archive.add(record)
      await archiveLog(of: details, task: record.task)
    }
    await archive.endStop(of: container)
  }

  func archiveFailure(of launch: TaskLaunch, _ message: FailureText) async {
    var record = TaskRecord(launch.task, image: launch.template.image)
    record.message = message.encoded
    record.endedMilliseconds = Self.wallClockMilliseconds
    await archive?.add(record)
  }

  static var wallClockMilliseconds: Int64 { Int64(Date().timeIntervalSince1970 * 1_000) }

  /// The container's record, or nil unless the container has exited.
  private func record(
    of details: ContainerDetails, _ condition: ContainerObservation.Condition, beforeStop: ContainerDetails?
  ) -> TaskRecord? {
    guard case .exited(let code, let isOutOfMemory, let message) = condition, var record = TaskRecord(details)
    else { return nil }
    record.exitCode = code
    record.isOutOfMemory = isOutOfMemory
    record.endedMilliseconds =
      details.state.finishedAt.flatMap { Timestamp.milliseconds($0) } ?? Self.wallClockMilliseconds
    // The engine calls every exited container unhealthy, and checks go on while it stops.
    let health = (beforeStop ?? details).state.health
    if beforeStop != nil, health?.status == "unhealthy" {
      record.message = isOutOfMemory ? "its health check failed, out of memory" : "its health check failed"
    } else if beforeStop != nil {
      record.outcome = .stopped
    } else if code == 0, !isOutOfMemory {
      record.outcome = .completed
    } else {
      record.message = message.encoded
    }
    if record.outcome != .completed, let check = health?.checks?.last, let result = check.exitCode,
      result != 0
    {
      let lines = (check.output ?? "").split(whereSeparator: \.isNewline).map(String.init)
      let output = masked(lines.joined(separator: " | "), of: details) ?? ""
      record.healthCheck = output.isEmpty ? "exit code \(result)" : output
    }
    return record
  }
}
