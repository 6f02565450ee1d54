import APIDocuments
import Cluster

extension ViewReader {
  func pin(of name: ServiceName, _ service: ServiceState) -> PinStatus? {
    guard let node = state.pinnedNode(of: name).flatMap({ state.nodes[$0] }) else { return nil }
    let done = state.tasks(of: name).count { $0.isDone && $0.revision == service.revision }
    return PinStatus(
      node: node.name, volumes: service.localVolumes,
      sharedWith: state.pinGroup(of: name).filter { $0 != name && state.pinnedNode(of: $0) != nil }
        .map(\.description),
      waiting: done < state.desiredTasks(of: service) ? obstacle(for: service.specification, on: node) : nil)
  }

  private func obstacle(for service: Service, on node: Node) -> String? {
    if node.health == .lost { return "is lost" }
    if node.availability == .drained { return "is drained" }
    if !node.description.runsContainers || freshReport(of: node.name)?.lacksEngine == true {
      return "has no container engine that answers"
    }
    return service.placement.constraints.first { !node.satisfies([$0]) }.map { "does not fit \($0)" }
  }
}
