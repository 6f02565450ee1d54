import Cluster
import Timing

/// A program that answers nothing.
struct Hang: Sendable {
  enum Lock: Sendable {
    /// The service's other tasks wait for it.
    case row
    /// The service's new tasks need it to become healthy.
    case start
  }

  let since: Instant
  /// Whether the task only waits for another task's lock, and works again once that is free.
  var isWaiting = false
  var lock: Lock?
  /// Whether the task's requests never end, and it ignores the stop signal.
  var isStuck = true
  /// Since when a driver has seen the task unhealthy.
  var watchedSince: Instant?
  /// The end of the task's grace period, once it has been signalled.
  var killedAt: Instant?
}

/// The program in a container. It has one queue, so its health check waits behind the visitors' requests.
struct ApplicationModel: Sendable {
  let service: ServiceName
  let image: String
  /// How long its checks must time out until Docker calls it unhealthy; nil without a health check.
  let unhealthyAfter: Duration?
  let gracePeriod: Duration
  /// When its check last began to pass.
  var healthyAt: Instant?
  var wasHealthy: Bool { healthyAt != nil }
  /// The result of the application's first check, which a slow start delays.
  var firstHealth: ContainerObservation.Health?
  /// From when the application passes an early check; nil if it gets none.
  var passesEarlyFrom: Instant?
  var passedEarlyAt: Instant?
  /// Whether the application passed early during its own revision's update, which has to wait for Docker's
  /// verdict.
  var holdsUpdate = false
  /// The time in which the application's queue is not empty.
  var busy: Range<Instant>?
  /// Whether the application is unhealthy only because of its queue.
  var isOverloaded = false
  /// The hang, or nil unless the application has worked, and now makes no progress.
  var hang: Hang?
  /// The limit of the application's last drain.
  var drainEnd: Instant?

  init(_ launch: TaskLaunch) {
    service = launch.task.service
    image = launch.template.image
    gracePeriod = launch.template.stopGracePeriod
    unhealthyAfter = launch.template.healthcheck.map { ($0.interval + $0.timeout) * $0.retries }
  }

  func backlog(at now: Instant) -> Duration { busy.map { max($0.upperBound - now, .zero) } ?? .zero }

  mutating func enqueue(_ work: Duration, at now: Instant) {
    busy = (busy?.lowerBound ?? now)..<(now + backlog(at: now) + work)
  }

  /// Returns the application's health if the queue has changed that.
  mutating func check(at now: Instant) -> ContainerObservation.Health? {
    if backlog(at: now) == .zero { busy = nil }
    let fails = if let busy, let unhealthyAfter { now - busy.lowerBound >= unhealthyAfter } else { false }
    guard fails != isOverloaded else { return nil }
    isOverloaded = fails
    if !fails { healthyAt = now }
    return fails ? .unhealthy : .healthy
  }
}
