/// The endpoints that involve the cluster.
enum Route: Equatable {
  enum Collection: String {
    case services, tasks, nodes, networks, secrets, configs

    var singular: String { String(rawValue.dropLast()) }
  }

  case ping
  case info
  case swarm
  case list(Collection)
  case inspect(Collection, String)
  case createNetwork
  /// Remove, connect or disconnect.
  case changeNetwork(String)
  case unsupported(remedy: String)

  /// Nil for a request that is the engine's alone.
  init?(_ request: APIRequest) {
    let path = request.path
    switch (request.isRead, path) {
    case (true, ["_ping"]): self = .ping
    case (true, ["info"]): self = .info
    case (true, ["swarm"]): self = .swarm
    case (false, ["networks", "create"]): self = .createNetwork
    case (false, ["networks"]), (false, ["networks", "prune"]): return nil
    case _ where path.first == "swarm":
      self = .unsupported(remedy: "change its members with `tercet manager`")
    default:
      guard let collection = path.first.flatMap(Collection.init) else { return nil }
      self.init(request, in: collection)
    }
  }

  private init(_ request: APIRequest, in collection: Collection) {
    let path = request.path
    self =
      switch collection {
      case _ where request.isRead && path.count == 1: .list(collection)
      case _ where request.isRead && path.count == 2: .inspect(collection, path[1])
      case .networks: .changeNetwork(path[1])
      case _ where request.isRead && path.last == "logs": .unsupported(remedy: "use `tercet logs`")
      case .services where request.method == "DELETE":
        .unsupported(
          remedy: "use `tercet remove` for a stack, or `tercet deploy --prune` for one of its services")
      case .services, .tasks: .unsupported(remedy: "use `tercet deploy` or `tercet scale`")
      case .nodes where request.method == "DELETE": .unsupported(remedy: "use `tercet forget`")
      case .nodes:
        .unsupported(remedy: "use `tercet drain` or `tercet activate`; set labels with `tercet node label`")
      case .secrets, .configs:
        .unsupported(
          remedy:
            "declare \(collection) in the stack file and use `tercet deploy`, or use `tercet \(collection.singular)`"
        )
      }
  }
}
