// Questions about the deployed services that need no other part of the state.

extension ServiceMap {
  /// Whether all have `tercet.movable`, which says that every node sees the same files.
  func areMovable(_ names: [ServiceName]) -> Bool {
    names.allSatisfy { self[$0]?.specification.isMovable == true }
  }

  /// The services of all stacks that mount one of these volumes or host paths.
  public func users(of names: [String], writing: Bool = false) -> [ServiceName] {
    keys.filter { name in self[name]?.mounts(anyOf: names, writing: writing) == true }
  }

  /// Whether the node satisfies the service's constraints.
  public func fits(_ name: ServiceName, on node: Node?) -> Bool {
    node?.satisfies(self[name]?.specification.placement.constraints ?? []) == true
  }

  /// - Parameter stack: its services are left out.
  public func using(_ id: SecretID, besides stack: String? = nil) -> [ServiceName] {
    filter { name, service in
      name.stack != stack && (service.specification.template.secrets ?? []).contains { $0.id == id }
    }.map(\.0)
  }

  /// The service whose update command the job runs; nil for any other job or service.
  public func updatedService(of job: ServiceName) -> ServiceName? {
    (self[job]?.updatedService).map { ServiceName(stack: job.stack, service: $0) }
  }

  /// A stack's services as its file has them: without the jobs of their update commands.
  public func declared(inStack stack: String) -> [Service] {
    filter { $0.0.stack == stack && $0.1.updatedService == nil }.map(\.1.specification)
  }

  /// The service that publishes a port and is no part of the stack.
  func publisher(ofPort port: Int, besides stack: String) -> ServiceName? {
    first { name, service in
      name.stack != stack
        && service.specification.template.ports.contains { $0.published == port && $0.transport == .tcp }
    }?.0
  }

  public func onNetwork(_ name: String) -> [ServiceName] {
    filter { $0.1.specification.template.networks(inStack: $0.0.stack).contains(name) }.map(\.0)
  }

  /// The images that no node may prune: those of every revision that runs or can be rolled back to.
  public var retainedImages: [(service: ServiceName, image: ImageRequest)] {
    flatMap { name, service in
      service.revisions.map { (name, ImageRequest($0.template.image, pin: $0.template.imagePin)) }
    }
  }
}
