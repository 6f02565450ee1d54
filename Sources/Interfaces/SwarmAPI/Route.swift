/// The endpoints that involve the cluster.
enum Route: Equatable {
  enum Collection: String {
    case services, tasks, nodes, networks, secrets, configs

    var singular: String { String(rawValue.dropLast()) }
  }

  case ping
  case info
  case swarm
  case unlockKey
  case events
  case inspectContainer
  case pruneNetworks
  case list(Collection)
  case inspect(Collection, String)
  case logs(Collection, String)
  case create(Collection)
  case update(Collection, String)
  case remove(Collection, String)
  /// Connect or disconnect.
  case connectNetwork(String)
  case unsupported(remedy: String)

  /// Nil for a request that is the engine's alone.
  init?(_ request: APIRequest) {
    let path = request.path
    switch (request.isRead, path) {
    case (true, ["_ping"]): self = .ping
    case (true, ["info"]): self = .info
    case (true, ["swarm"]): self = .swarm
    case (true, ["swarm", "unlockkey"]): self = .unlockKey
    case (true, ["events"]) where request.method == "GET": self = .events
    case (true, _) where path.count == 3 && path[0] == "containers" && path[2] == "json":
      self = .inspectContainer
    case (false, ["networks", "prune"]): self = .pruneNetworks
    case (false, ["networks"]): return nil
    case _ where path.first == "swarm":
      self = .unsupported(remedy: "change its members with `tercet manager`")
    default:
      guard let collection = path.first.flatMap(Collection.init) else { return nil }
      self.init(request, in: collection)
    }
  }

  private init(_ request: APIRequest, in collection: Collection) {
    let path = request.path
    let action: String? = path.count == 3 ? path[2] : nil
    let isPost = request.method == "POST"
    let isDelete = request.method == "DELETE"
    self =
      switch collection {
      case _ where request.isRead && path.count == 1: .list(collection)
      case _ where request.isRead && path.count == 2: .inspect(collection, path[1])
      case _ where request.isRead && action == "logs": .logs(collection, path[1])
      case _ where isPost && path.count == 2 && path[1] == "create": .create(collection)
      case _ where isDelete && path.count == 2: .remove(collection, path[1])
      case .networks: .connectNetwork(path[1])
      case _ where isPost && action == "update": .update(collection, path[1])
      default: .unsupported(remedy: "it has no such request for \(collection)")
      }
  }

  var isWrite: Bool {
    switch self {
    case .create, .update, .remove: true
    default: false
    }
  }

  /// Whether the response depends on who asks.
  var dependsOnClient: Bool {
    switch self {
    case .list(let collection), .inspect(let collection, _):
      [.services, .tasks, .configs].contains(collection)
    case .logs, .pruneNetworks: true
    default: isWrite
    }
  }

  /// A secret or config of 1 MiB grows by a third in Base64.
  var maximumBodyBytes: Int {
    switch self {
    case .create(.secrets), .create(.configs), .update(.secrets, _), .update(.configs, _): 2 << 20
    default: 1 << 20
    }
  }
}
