import Cluster
import NodeNetwork

extension NodeNetwork {
  /// Waits until a one-off container would find its names and neighbours.
  func waitUntilAttached(_ task: TaskID) async throws {
    let deadline = ContinuousClock.now + .seconds(10)
    while !isAttached(task) {
      guard ContinuousClock.now < deadline else { throw NotAttached() }
      try await _Concurrency.Task.sleep(for: .milliseconds(20))
    }
  }
}

private struct NotAttached: Error, CustomStringConvertible {
  let description = "this node has not set up the cluster network for the container; see `tercet status`"
}
