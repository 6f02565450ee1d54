import Cluster

// MARK: The service with a local volume

extension ClusterSimulation {
  /// An engine starts a container of the store, and creates the volume if the machine has none.
  mutating func mountVolume(for task: Task, on index: Int) {
    machines[index].hasVolume = true
    if let text = volumes.started(task) { violate(.dataStaysWithTask, text) }
  }

  /// Does what `tercet release` does; returns the request's token, or none if the store is not pinned.
  mutating func releaseStore(via index: Int) -> [UInt64] {
    guard let node = newestState?.pinnedNode(of: ExampleStack.store) else { return [] }
    volumes.allowMove(from: node)
    return [submit(.release(ExampleStack.store, from: node), to: index)]
  }
}

extension ContainerObservation {
  var isOfStore: Bool { name.hasPrefix("example_store.") }
}
