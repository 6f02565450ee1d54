internal import Timing

/// Follows the progress of one container that fails its health check.
struct ProgressWatch {
  static let interval = Duration.milliseconds(500)

  private let monitor: SocketMonitor
  private var meter: StallMeter
  private var sampled = ContinuousClock.now

  var stall: Duration? { meter.stall }

  /// Returns nil if the container's sockets cannot be seen.
  init?(_ process: ContainerProcess) {
    guard let monitor = SocketMonitor(process), let first = monitor.sample() else { return nil }
    self.monitor = monitor
    meter = StallMeter(first: first)
  }

  /// The watch after one more sample; nil if the sockets can no longer be seen.
  func advanced() -> ProgressWatch? {
    guard let sample = monitor.sample() else { return nil }
    var next = self
    next.sampled = .now
    next.meter.add(sample, after: .milliseconds(Int((next.sampled - sampled) / .milliseconds(1))))
    return next
  }
}
