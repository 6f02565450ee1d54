internal import Cluster
internal import Logging
internal import Manager
internal import NIOCore
internal import NIOHTTP1

extension ClientSession {
  /// The view that answers a request, with the client's rights. A write gets the cluster's current state.
  func swarmView(for route: Route, body: JSON?) async throws(APIError) -> SwarmView {
    var swarm = SwarmView(await view())
    guard route.dependsOnClient, !swarm.isLocal(route, body: body) else { return swarm }
    if route.isWrite, peer != .other, let gateway {
      do throws(GatewayError) { try await gateway.barrier() } catch {
        throw APIError(.serviceUnavailable, "nothing was changed: \(error); see `tercet status`")
      }
      swarm = SwarmView(await view())
    }
    swarm.author = await author(in: swarm)
    return swarm
  }

  /// The client's name in the history, or the reason why it may only read.
  func author(in swarm: SwarmView) async -> Result<String, APIError> {
    let node = swarm.view.node
    guard gateway != nil else {
      return .failure(.unsupported("node \(node) is not a manager; send this request to a manager"))
    }
    switch peer {
    case .root: return .success("docker/\(node)")
    case .other: return .failure(.readOnly)
    case .container(let id):
      // The engine gives a name to one container only, while any container may have a task's labels.
      guard let details = try? await askEngine("GET /containers/\(id)/json"),
        let name = JSON(parsing: details.body)?["Name"],
        let task = swarm.state.tasks(on: node).first(where: { name == .string("/" + $0.containerName) }),
        swarm.state.services[task.service]?.specification.labels[ServiceLabel.swarmAPI.rawValue] == "write"
      else { return .failure(.readOnly) }
      return .success("docker/\(node)/\(task.service.swarmName)")
    }
  }

  /// Returns when this manager has applied the edit.
  func submit(_ write: Write, by origin: String) async throws(APIError) {
    for warning in write.warnings {
      logger.warning(
        "a request to the Swarm API got a warning",
        metadata: ["origin": "\(origin)", "warning": "\(warning)"])
    }
    guard let edit = write.edit, let gateway else { return }
    let outcome: Outcome
    do throws(GatewayError) { outcome = try await gateway.submit(.edit(edit), origin: origin) } catch {
      let remark = error == .noQuorum ? "; the change may still be applied, see `tercet log`" : ""
      throw APIError(.serviceUnavailable, "\(error)\(remark)")
    }
    if case .refused(let reason) = outcome { throw APIError(.conflict, reason) }
  }
}
