import APIDocuments
import Cluster
import Manager
import ManagerRuntime
import NodeNetwork
import Support

extension ManagerRuntime {
  /// Gives a Docker client's container on this node an address.
  func attachOneOff(_ change: OneOffChange) async throws -> (id: TaskID, interface: TaskInterface) {
    let applied = try await submit(.oneOff(change), request: .random(), origin: "docker/\(node)")
    if let reason = applied.outcome.refusalText { throw DaemonFailure(reason) }
    let state = await view().state
    guard let id = state.oneOff(placedAt: applied.index)?.id, let interface = state.network?.interface(of: id)
    else {
      throw notAttached
    }
    try await drivers.network?.waitUntilAttached(id)
    return (id, interface)
  }
}

extension NodeNetwork {
  /// Waits until a one-off container would find its names and neighbours.
  func waitUntilAttached(_ task: TaskID) async throws {
    guard try await waitUntil(every: .milliseconds(20), within: .seconds(10), { isAttached(task) }) else {
      throw notAttached
    }
  }
}

private let notAttached = DaemonFailure(
  "this node has not set up the cluster network for the container; see `tercet status`")
