internal import Timing

extension DockerEngine {
  /// Removes the cluster's containers and networks from a node that has left it. Images and all volumes stay, also
  /// anonymous ones. A network stays if a container of the operator's uses it.
  public func clean() async throws {
    let own = "\(Labels.cluster)=\(cluster)"
    for container in try await containers(matching: [own]) + containers(matching: [Labels.holds]) {
      // The container's own grace period applies.
      _ = try await stop(container, named: container.id, grace: .seconds(0))
      let removal = EngineRequest(
        .delete, "/containers/\(container.id)", query: ["force": "true"],
        what: "remove the container \(container.id)")
      try await client.send(removal.timeout(.seconds(300))).accept(404)
    }
    let pruning = EngineRequest(
      .post, "/networks/prune", query: ["filters": filters(["label": [own]])], what: "remove the networks")
    // Docker answers 409 while another prune runs. An unused network does no harm.
    try await client.send(pruning.timeout(.seconds(300))).accept(409)
  }
}
