internal import Cluster
internal import DockerEngine
internal import Logging
internal import Manager
internal import NIOCore
internal import NIOHTTP1

extension ClientSession {
  /// The view that answers a request, with the client's rights. A write gets the cluster's current state.
  func swarmView(for route: Route, body: JSON?) async throws(APIError) -> SwarmView {
    var swarm = await peersView()
    guard route.dependsOnClient, !swarm.isLocal(route, body: body) else { return swarm }
    if route.isWrite, peer != .other, let gateway {
      do throws(GatewayError) { try await gateway.barrier() } catch {
        throw APIError(.serviceUnavailable, "nothing was changed: \(error); see `tercet status`")
      }
      swarm = await peersView()
    }
    swarm.author = await author(in: swarm)
    return swarm
  }

  func peersView() async -> SwarmView {
    var swarm = SwarmView(await view())
    if case .user(let name) = peer { swarm.user = name }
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
    case .user(let name): return swarm.author(forUser: name)
    case .other: return .failure(.readOnly)
    case .container(let id):
      let writers = swarm.state.tasks(on: node).filter { task in
        swarm.state.services[task.service]?.specification.labels[ServiceLabel.swarmAPI.rawValue] == "write"
      }
      // The engine gives a name to one container only, while any container may have a task's labels.
      guard !writers.isEmpty, let details = try? await askEngine("GET /containers/\(id)/json"),
        let name = JSON(parsing: details.body)?["Name"],
        let task = writers.first(where: { name == .string("/" + $0.containerName) })
      else { return .failure(.readOnly) }
      return .success("docker/\(node)/\(task.service.swarmName)")
    }
  }

  /// Returns the write as it was made, when this manager has applied it.
  func carryOut(_ first: Write, _ route: Route, _ request: APIRequest, body: JSON?, in earlier: SwarmView)
    async throws(APIError) -> Write
  {
    var write = first
    var swarm = earlier
    if let image = write.imageToResolve, let digest = await digest(of: image) {
      swarm.resolvedDigest = digest
      write = try swarm.write(route, request, body: body)
    }
    // Another run of `docker stack deploy` may write between the view and the entry. A new view tells which goes on.
    var attemptsLeft = swarm.deployment == nil ? 0 : 5
    while let edit = write.edit {
      let (outcome, warnings) = try await submit(.edit(edit), by: swarm.author.get())
      guard let reason = outcome.refusalForDockerClient else {
        write.add(warnings)
        break
      }
      guard attemptsLeft > 0 else { throw APIError(.conflict, reason) }
      attemptsLeft -= 1
      swarm = try await swarmView(for: route, body: body)
      swarm.deployment = earlier.deployment
      write = try swarm.write(route, request, body: body)
      guard write.edit != edit else { throw APIError(.conflict, reason) }
    }
    let origin = try swarm.author.get()
    if let intent = write.followUp, let reason = try await submit(intent, by: origin).outcome.refusalText {
      throw APIError(.conflict, reason)
    }
    for warning in write.warnings {
      logger.warning(
        "a request to the Swarm API got a warning",
        metadata: ["origin": "\(origin)", "warning": "\(warning.text)"])
    }
    return write
  }

  /// Lets the services go on that wait for the rest of a run of `docker stack deploy`. If this fails, the leader
  /// does it later.
  func end(_ deployment: StackDeployment?) async {
    guard let deployment, case let swarm = await peersView(),
      swarm.state.workloads.awaits(deployment: deployment.id, of: deployment.stack)
    else { return }
    // A client in a container may be gone, and with it the proof of its name.
    let origin = (try? await author(in: swarm).get()) ?? "docker/\(swarm.view.node)"
    _ = try? await submit(.endDeployment(deployment.id, stack: deployment.stack), by: origin)
  }

  /// - Returns: the networks that were removed. One that has come into use meanwhile stays.
  func remove(networks: [String], in swarm: SwarmView) async throws(APIError) -> [String] {
    var removed: [String] = []
    for name in networks {
      let outcome = try await submit(.edit(Edit(.removeNetwork(name))), by: swarm.author.get()).outcome
      if outcome == .accepted { removed.append(name) }
    }
    return removed
  }

  private func submit(_ intent: Intent, by origin: String) async throws(APIError) -> (
    outcome: Outcome, warnings: [DeployWarning]
  ) {
    guard let gateway else { preconditionFailure("a client of a worker is no author") }
    let result: (Outcome, [DeployWarning])
    do throws(GatewayError) { result = try await gateway.submit(intent, origin: origin) } catch {
      let remark = error == .noQuorum ? "; the change may still be applied, see `tercet log`" : ""
      throw APIError(.serviceUnavailable, "\(error)\(remark)")
    }
    // So that its event is not merged with that of the client's next write.
    events.observe(await view())
    return result
  }

  /// The digest that the image's tag has in its registry; nil if that does not answer, or the image was built here.
  private func digest(of image: ImageRequest) async -> String? {
    if image.pin == nil, let local = try? await askEngine("GET /images/\(image.name)/json"),
      local.head.status == 200, JSON(parsing: local.body)?["RepoDigests"]?.items.isEmpty != false
    {
      return nil
    }
    let login = image.login.flatMap(RegistryCredentials.header).map { ["X-Registry-Auth: \($0)"] } ?? []
    let answer = try? await askEngine("GET /distribution/\(image.name)/json", headers: login)
    return answer.flatMap { JSON(parsing: $0.body) }?["Descriptor"]?["digest"]?.text
  }
}

extension Outcome {
  /// The refusal names `x-` keys as its remedy, and the user's file may have them already.
  fileprivate var refusalForDockerClient: String? {
    guard case .refused(.coded(.replicasWouldSplit)) = self else { return refusalText }
    return refusalText.map {
      $0 + ". Docker's client drops `x-` keys, so deploy a file that has them with `tercet deploy`"
    }
  }
}
