internal import Cluster
internal import Crypto
internal import DequeModule
internal import Foundation
internal import Manager
internal import NIOHTTP1
internal import Raft

/// Where a response comes from.
enum Answer: Equatable {
  case document(JSON)
  /// The engine's response, with the cluster's part merged in.
  case engine(adding: JSON?)
}

/// A manager's view as Swarm objects. Pure.
struct SwarmView {
  static let stackLabel = "com.docker.stack.namespace"

  let view: ClusterView
  var state: State { view.state }

  init(_ view: ClusterView) { self.view = view }

  func answer(_ route: Route, _ request: APIRequest, body: JSON?) throws(APIError) -> Answer {
    switch route {
    case .ping: return .engine(adding: nil)
    case .info: return .engine(adding: ["Swarm": info])
    case .unsupported(let remedy): throw .unsupported(remedy)
    case .createNetwork where body?["Driver"] != .string("overlay") && body?["Scope"] != .string("swarm"):
      return .engine(adding: nil)
    case .changeNetwork(let name) where network(name) == nil: return .engine(adding: nil)
    case .createNetwork, .changeNetwork:
      throw .unsupported("declare networks in the stack file and use `tercet deploy`")
    // Clients keep their routes after an error, but would drop them for an empty or outdated list.
    case _ where !view.isCurrent:
      throw APIError(
        .serviceUnavailable,
        "tercetd on node \(view.node) has not caught up with the cluster since it started; see `tercet status`"
      )
    case .swarm: return .document(cluster)
    case .list(let collection): return try list(collection, request)
    case .inspect(let collection, let name): return try inspect(name, in: collection, request)
    }
  }

  private func list(_ collection: Route.Collection, _ request: APIRequest) throws(APIError) -> Answer {
    switch collection {
    case .services: .document(.array(try services(request)))
    case .tasks: .document(.array(try tasks(request)))
    case .nodes: .document(.array(try nodes(request)))
    case .networks: try networks(request)
    case .secrets, .configs: .document(.array([]))
    }
  }

  private func inspect(_ name: String, in collection: Route.Collection, _ request: APIRequest)
    throws(APIError) -> Answer
  {
    switch collection {
    case .services: return .document(document(try service(name), request))
    case .tasks: return .document(document(try task(name)))
    case .nodes: return .document(document(try node(name)))
    case .networks:
      guard request.query["scope"] != "local", let network = network(name) else {
        return .engine(adding: nil)
      }
      return .document(document(network: network))
    case .secrets, .configs: throw APIError(.notFound, "\(collection.singular) \(name) not found")
    }
  }

  /// Finds an object as Docker does: by ID or name, then by a prefix of its ID.
  func find<Object>(
    _ text: String, in collection: Route.Collection, _ objects: [Object],
    keys: (Object) -> (id: String, name: String)
  ) throws(APIError) -> Object {
    let keyed = objects.map { (object: $0, keys: keys($0)) }
    let exact = keyed.filter { $0.keys.id == text || $0.keys.name == text }
    let matches = exact.isEmpty ? keyed.filter { $0.keys.id.hasPrefix(text) } : exact
    guard let match = matches.first else {
      throw APIError(.notFound, "\(collection.singular) \(text) not found")
    }
    guard matches.count == 1 else {
      throw APIError(.badRequest, "\(collection.singular) \(text) is ambiguous; use its full ID")
    }
    return match.object
  }

  /// An ID in Swarm's format, the same on every node.
  func id(_ collection: Route.Collection, _ name: String) -> String {
    SHA256.hash(data: Array("\(state.cluster)/\(collection.rawValue)/\(name)".utf8)).prefix(25)
      .map { String($0 % 36, radix: 36) }.joined()
  }

  /// The members that all Swarm objects have. The version rises with any change to the cluster except purges.
  func metadata(id: String, created: Index = 0, updated: Index = 0) -> JSON {
    [
      "ID": id, "Version": JSON(["Index": Int64(clamping: state.history.intents.last?.index ?? 0)]),
      "CreatedAt": timestamp(created), "UpdatedAt": timestamp(max(created, updated)),
    ]
  }

  /// The time of a log entry; for one older than the history, the time of the oldest record.
  func timestamp(_ index: Index) -> String {
    let milliseconds = state.history.intents.first { $0.index >= index }?.wallClockMilliseconds ?? 0
    return Date(timeIntervalSince1970: Double(milliseconds / 1_000)).formatted(.iso8601)
  }
}

extension [Setting] {
  var dictionary: [String: String] { Dictionary(map { ($0.name, $0.value) }) { $1 } }
}
