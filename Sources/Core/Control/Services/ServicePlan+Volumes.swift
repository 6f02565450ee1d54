import Cluster

// MARK: Services that are pinned to the node with their data

extension ServicePlan {
  /// The slot that survives when a pinned service is scaled down to one replica: the healthiest on the node with
  /// the data. Nil if there is no such choice to make.
  var survivingSlot: Int? {
    guard places.count > 1, service.specification.mode == .replicated(1),
      let node = survey.pinnedNode
    else { return nil }
    func rank(_ place: Place) -> (Int, Int) {
      let local = place.tasks.filter { $0.task.node == node }.map { contribution(of: $0).rawValue }
      return (local.max() ?? -1, -place.slot)
    }
    return places.max { rank($0) < rank($1) }?.slot
  }

  /// Whether no task of the current revision can start until its volumes are located or brought together.
  var lacksVolumes: Bool {
    input.state.awaitedVolume(of: name, revision: service.revision) != nil
      || input.state.pins.volumeSplit(of: name) != nil
  }

  /// Whether one node has all volumes of a revision. Those of an earlier revision may have been separated since.
  func hasNodeWithData(for revision: UInt64) -> Bool {
    input.state.nodes.keys.contains { input.state.pins.hasData(for: name, revision: revision, on: $0) }
  }

  /// Whether a move away from the data was under way when the service became pinned.
  func isLeavingData(_ place: Place) -> Bool {
    guard place.tasks.count > 1, let node = survey.pinnedNode else { return false }
    return place.tasks.last?.task.node != node && place.tasks.contains { $0.task.node == node }
  }
}
