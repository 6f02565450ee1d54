internal import Cluster
internal import Timing

/// The driver's knowledge of one container.
struct Inspection: Sendable {
  /// Until this age, the periodic inspections are too rare for `SocketTable.isReadDue`.
  private static let youth = Duration.seconds(100)

  var observation: ContainerObservation
  /// The container's process, or nil unless the container runs and its process can be seen.
  var process: ContainerProcess?
  /// The container is unhealthy, or its last check has failed and counts towards its `retries`.
  var isFailing = false
  private var lastRead: (time: ContinuousClock.Instant, age: Duration)?

  init(observation: ContainerObservation) { self.observation = observation }

  /// Whether the container's sockets have to be read between two inspections.
  var isYoung: Bool { lastRead.map { $0.age + Self.time(since: $0.time) < Self.youth } ?? false }

  /// Reads the listening sockets if that is due, and otherwise keeps those of the last inspection.
  ///
  /// A change of health always takes a read: a healthy task is judged by its sockets, and those of its start would fail it.
  mutating func readListeners(
    after last: Inspection?, age: Duration,
    with read: (ContainerProcess) -> [ListeningSocket]? = SocketTable.listeners(of:)
  ) {
    guard let process else { return }
    if let last, let known = last.lastRead, last.observation.health == observation.health,
      !SocketTable.isReadDue(age: age, sinceLastRead: Self.time(since: known.time))
    {
      observation.listeners = last.observation.listeners
      lastRead = known
    } else {
      observation.listeners = read(process)
      lastRead = (.now, age)
    }
  }

  /// Reads the listening sockets again if that is due. Returns whether they have changed.
  mutating func pollListeners() -> Bool {
    guard let read = lastRead else { return false }
    let last = self
    readListeners(after: last, age: read.age + Self.time(since: read.time))
    return observation.listeners != last.observation.listeners
  }

  private static func time(since start: ContinuousClock.Instant) -> Duration {
    .milliseconds(Int((ContinuousClock.now - start) / Swift.Duration.milliseconds(1)))
  }
}
