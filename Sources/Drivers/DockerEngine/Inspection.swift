internal import Cluster
internal import Timing

/// The driver's knowledge of one container.
struct Inspection: Sendable {
  var observation: ContainerObservation
  /// Nil unless the container runs and its process can be seen.
  var process: ContainerProcess?
  /// The container is unhealthy, or it is healthy and its last check has failed.
  var isFailing = false
  private var listenersRead: ContinuousClock.Instant?

  init(observation: ContainerObservation) { self.observation = observation }

  /// Reads the listening sockets if that is due, and otherwise keeps those of the last inspection.
  mutating func readListeners(after last: Inspection?, age: Duration) {
    guard let process else { return }
    if let last, let read = last.listenersRead,
      !SocketTable.isReadDue(
        age: age, sinceLastRead: .seconds(Int((ContinuousClock.now - read).components.seconds)),
        listensOnPort: last.observation.listensOnPort)
    {
      observation.listeners = last.observation.listeners
      listenersRead = read
    } else {
      observation.listeners = SocketTable.listeners(of: process)
      listenersRead = .now
    }
  }
}
