import Cluster
import Timing

extension ContainerObservation {
  var isHealthy: Bool {
    condition == .running && (health == .healthy || health == .unchecked)
      || hasPassedEarly && earlyCheck == .passed
  }

  /// Whether the container fails a check that it has passed before. It is then either busy or hung.
  var mayRecover: Bool {
    condition == .running && health == .unhealthy && wasHealthy || hasFailedAfterEarlyPass
  }

  /// The container has had traffic since its early pass, so a spike may be the cause.
  var hasFailedAfterEarlyPass: Bool {
    if hasPassedEarly { return earlyCheck != .passed }
    return condition == .running && health == .unhealthy && earlyCheck == .passed
  }

  /// Whether the container has also shown no progress for as long as its check takes to fail. A container
  /// whose progress the driver cannot see counts as busy.
  var isHung: Bool {
    guard mayRecover, let stall else { return false }
    // A program that has closed its ports after an early pass may be between two stages of its start.
    guard health == .unhealthy || listensOnPort else { return false }
    return checkTime > .zero && stall >= checkTime
  }

  /// - Parameter avoided: see `LocalTask.Stage.isAvoided`.
  func getsTraffic(avoiding avoided: [TaskID]) -> Bool { isHealthy || mayRecover && !avoided.contains(task) }

  /// Corrects an observation after an engine restart. The engine restarts the health check of a container
  /// that kept running (moby/moby#47051), so a healthy one stays healthy until the first result. A container
  /// that ended with the engine counts as failed even with code 0, at the risk of repeating a job that
  /// finished at that moment.
  func goingOn(from before: [ContainerObservation], afterAbsence wasAway: Bool) -> ContainerObservation {
    var same = self
    guard let last = before.first(where: { $0.task == task && $0.container == container }) else {
      same.followEarlyCheck(after: nil)
      return same
    }
    if condition == .running { same.listeners = listeners ?? last.listeners }
    // A slow engine may not have told when it began.
    let hasRunOn =
      [0, last.startedMilliseconds].contains(startedMilliseconds) || last.startedMilliseconds == 0
    if condition == .running, health == .starting, last.condition == .running, last.health == .healthy,
      hasRunOn
    {
      same.health = .healthy
    }
    same.followEarlyCheck(after: hasRunOn ? last : nil)
    if startedMilliseconds > 0, case .exited(0, _, _) = condition,
      last.condition == Self.endedWithEngine || wasAway && last.condition == .running
    {
      same.condition = Self.endedWithEngine
    }
    return same
  }

  private static let endedWithEngine = Condition.exited(
    code: 143, outOfMemory: false, message: "it ended with its container engine")
}
