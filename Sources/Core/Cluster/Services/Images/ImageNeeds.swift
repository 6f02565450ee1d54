/// The images that one node should hold, by key. The node works from this list, and the status compares it with the
/// node's report.
package struct ImageNeeds: Equatable, Sendable {
  /// The cases are in rising order.
  package enum Urgency: Comparable, Sendable {
    /// The node does not get the image, but offers it to others if it has it.
    case spare
    /// A rollback would run it.
    case former
    /// The node may have to take a task over.
    case standby
    /// A stop-first update waits for it while the old tasks serve.
    case awaited
  }

  package struct Need: Hashable, Sendable {
    /// The image, without a login.
    package let image: ImageRequest
    package var urgency = Urgency.spare
    /// The logins of all stacks that use the image.
    package var logins: [RegistryLogin] = []
    /// Whether the image is pulled before a task or an update waits for it. A bare name is not: it may stand
    /// for a local build, and belong to somebody else in a registry.
    package var isPulledInAdvance = false
  }

  package private(set) var byKey = SortedMap<String, Need>()

  package init(on node: Node, _ state: some PlanningState) {
    for (name, service) in state.services {
      for (image, urgency) in state.images(of: name, service, on: node) {
        var need = byKey[image.key] ?? Need(image: image)
        need.urgency = max(need.urgency, urgency)
        if let login = state.login(forImage: image.name, ofStack: name.stack), !need.logins.contains(login) {
          need.logins.append(login)
        }
        if image.digest != nil || service.isJob && state.reroutes(name) { need.isPulledInAdvance = true }
        byKey[image.key] = need
      }
    }
  }
}

extension PlanningState {
  /// The image of each of a service's revisions, and how urgently the node needs it. A pin to volumes does not count,
  /// because a restore can lift it.
  package func images(of name: ServiceName, _ service: ServiceState, on node: Node)
    -> [(image: ImageRequest, urgency: ImageNeeds.Urgency)]
  {
    let constraints = service.specification.placement.constraints
    let fits = node.takesTasks && node.satisfies(constraints)
    return service.revisions.map { revision in
      let image = ImageRequest(revision.template.image, pin: revision.template.imagePin)
      guard fits || relays(image, ofStack: name.stack, constraints, on: node) else { return (image, .spare) }
      guard revision.number == service.revision else {
        return (image, image.isResolved && revision.number == service.rollbackTarget ? .former : .spare)
      }
      if fits, service.rollout != nil, awaitedImage(of: name) != nil { return (image, .awaited) }
      // A job that reroutes visitors runs during an outage, so it cannot wait for a registry, resolved or not.
      let isAvailable =
        image.isResolved || (service.isJob ? reroutes(name) : runsOnSource(name, service.revision, for: node))
      return (image, isAvailable ? .standby : .spare)
    }
  }

  /// Whether a manager holds an image only for other nodes: a private image for workers, which get no login before they
  /// have a task, or a pushed image that would otherwise be lost with one machine.
  private func relays(
    _ image: ImageRequest, ofStack stack: String, _ constraints: [Constraint], on node: Node
  )
    -> Bool
  {
    guard node.takesTasks, node.description.isManager else { return false }
    let isPrivate = image.digest != nil && login(forImage: image.name, ofStack: stack) != nil
    guard isPrivate || image.pin?.isPushed == true else { return false }
    let served = nodes.values.filter {
      $0.takesTasks && $0.satisfies(constraints) && node.sendsImages(to: $0)
    }
    let managers = served.count { $0.description.isManager }
    if isPrivate { return !served.isEmpty && managers == 0 }
    // A forgotten node may have been a manager.
    let hasSource = image.pin?.ids.contains { nodes[$0.name]?.description.isManager != false } == true
    return !served.isEmpty && managers < 2 && hasSource
  }

  private func runsOnSource(_ name: ServiceName, _ revision: UInt64, for node: Node) -> Bool {
    tasks.values.contains {
      $0.revision == revision && $0.service == name && !$0.isDone
        && nodes[$0.node]?.sendsImages(to: node) == true
    }
  }
}

extension Node {
  /// Workers send no images: a compromised one could otherwise run its code on other nodes.
  package func sendsImages(to other: Node) -> Bool {
    name != other.name && description.isManager && description.runsContainers
      && description.architecture == other.description.architecture
  }
}

extension State {
  /// The image with this key, if it belongs to a service that the node may run. A manager may have any.
  public func image(withKey key: String, for node: String) -> ImageRequest? {
    guard let receiver = nodes[node] else { return nil }
    return services.retainedImages.first { name, image in
      guard image.key == key, let service = services[name] else { return false }
      return receiver.description.isManager || receiver.satisfies(service.specification.placement.constraints)
        || tasks(of: name).contains { $0.node == node }
    }?.image
  }
}
