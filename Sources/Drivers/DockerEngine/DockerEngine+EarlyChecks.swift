public import Cluster
internal import Support
internal import Timing

// MARK: Running a health check ahead of its interval

extension DockerEngine {
  /// Runs a container's health check once, and is done if it passes. The engine gives the command the container's user,
  /// environment and working directory, as it does for its own checks. The output is dropped, because it may hold secrets.
  public func perform(checkTask task: TaskID, containerName: String) async -> ActionResult {
    let what = "check the health of \(containerName)"
    do {
      guard let container = try await details(of: containerName), container.label(Labels.cluster) == cluster,
        let arguments = container.config.checkCommand
      else { return .failed("the container is gone, or has no health check") }
      guard await !isRunning(arguments, in: container, what: what) else {
        return .failed("another run of the check has not ended")
      }
      guard try await passes(ExecCommand(arguments), in: container, what: what) else { return .failedCheck }
      await archive?.markEarlyPass(of: task)
      return .done
    } catch {
      return .failed("\(error)")
    }
  }

  /// The engine may be running the check itself, or an earlier `tercetd` may have left a run behind.
  private func isRunning(_ arguments: [String], in container: ContainerDetails, what: String) async -> Bool {
    for id in container.executions ?? [] {
      // The engine forgets a command that has ended.
      guard let state = try? await execState(id, what: what) else { continue }
      if state.isRunning, state.arguments == arguments { return true }
    }
    return false
  }

  /// Returns whether the check ends with code 0 within its timeout.
  private func passes(_ command: ExecCommand, in container: ContainerDetails, what: String) async throws
    -> Bool
  {
    let id = try await createExec(command, in: container.id, what: what)
    let limit = (container.config.healthcheck ?? .init()).timeLimit
    do {
      let code = try await withDeadline(limit, what: what) {
        try await self.runExec(id, of: command, what: what, started: { _ in }, output: { _, _ in })
      }
      return code == 0
    } catch {
      try await endCheck(id, in: container.id, what: what)
      guard let error = error as? DockerError, case .timedOut = error else { throw error }
      return false
    }
  }

  /// Kills a check that is overdue, as the engine kills its own, and waits for its end. The Engine API has no call for
  /// that, so a check that this process cannot see runs until it ends by itself or with its container.
  private func endCheck(_ id: String, in container: String, what: String) async throws {
    try await waitUntil(every: .milliseconds(250)) {
      let state = try await execState(id, what: what)
      if state.isRunning, let process = state.process { ContainerProcess.kill(process, in: container) }
      return !state.isRunning
    }
  }
}
