internal import Cluster
internal import Crypto
internal import Foundation
internal import Manager
internal import NIOHTTP1
internal import Raft

/// Where a response comes from.
enum Answer: Equatable {
  case document(JSON)
  /// The engine's response, with the cluster's part merged in.
  case engine(adding: JSON?)
  case write(Write)
  case logs(LogRequest)
}

/// A manager's view as Swarm objects. Pure.
struct SwarmView {
  static let stackLabel = "com.docker.stack.namespace"
  static let imageLabel = "com.docker.stack.image"
  private static let idDigits = Array("0123456789abcdefghijklmnopqrstuvwxyz".utf8)

  let view: ClusterView
  let index: ViewIndex
  /// The client's name in the history, or the reason why it may only read.
  var author: Result<String, APIError> = .failure(.readOnly)
  /// See `Peer.user`.
  var user: String?
  /// The document of the inspected task, in case it is no longer in the state.
  var endedTask: JSON?
  /// The run of `docker stack deploy` that the request belongs to.
  var deployment: StackDeployment?
  /// The registry's answer for `Write.imageToResolve`.
  var resolvedDigest: String?
  var state: State { view.state }

  init(_ view: ClusterView) {
    self.view = view
    index = ViewIndex(view)
  }

  func answer(_ route: Route, _ request: APIRequest, body: JSON?) throws(APIError) -> Answer {
    switch route {
    case .ping: return .engine(adding: nil)
    // As in Swarm, the engine's name is its node's host name.
    case .info: return .engine(adding: ["Name": view.node, "Swarm": info])
    // Tools tell a manager by this request.
    case .swarm where view.isWorker, .unlockKey where view.isWorker:
      throw APIError(.serviceUnavailable, "This node is not a swarm manager; send this request to a manager")
    case .unsupported(let remedy): throw .unsupported(remedy)
    case .events, .inspectContainer, .pruneNetworks: return try engineAnswer(to: route)
    case _ where isLocal(route, body: body): return try engineAnswer(to: route)
    case .connectNetwork:
      throw .unsupported("attach a service with `docker service update --network-add`")
    // Clients keep their routes after an error, but would drop them for an empty or outdated list.
    case _ where !view.isCurrent: throw .catchingUp(view.node)
    // Nodes join with `tercet join`.
    case .swarm: return .document(cluster.merging(["JoinTokens": JSON(["Worker": "", "Manager": ""])]))
    case .unlockKey: return .document(["UnlockKey": ""])
    case .list(let collection): return try list(collection, request)
    case .inspect(let collection, let name): return try inspect(name, in: collection, request)
    case .logs(let collection, let name):
      _ = try author.get()
      let logs = try logRequest(name, in: collection, request)
      try require(stack: logs.service.stack)
      return .logs(logs)
    case .create, .update, .remove:
      _ = try author.get()
      let write = try write(route, request, body: body)
      try authorize(write)
      return .write(write)
    }
  }

  /// Whether it changes a network of the node's engine.
  func isLocal(_ route: Route, body: JSON?) -> Bool {
    switch route {
    case .create(.networks):
      let fields = (body?.members ?? [:]).map { "\($0.key.lowercased())=\($0.value.text ?? "")" }
      return !fields.contains("driver=overlay") && !fields.contains("scope=swarm")
    case .remove(.networks, let name), .connectNetwork(let name):
      return network(name) == nil && !isIngress(name)
    default: return false
    }
  }

  private func list(_ collection: Route.Collection, _ request: APIRequest) throws(APIError) -> Answer {
    switch collection {
    case .services: .document(.array(try services(request)))
    case .tasks: .document(.array(try tasks(request)))
    case .nodes: .document(.array(try nodes(request)))
    case .networks: try networks(request)
    case .secrets: .document(.array(try secrets(.secret, request)))
    case .configs: .document(.array(try secrets(.config, request)))
    }
  }

  private func inspect(_ name: String, in collection: Route.Collection, _ request: APIRequest)
    throws(APIError) -> Answer
  {
    switch collection {
    case .services:
      if let undeployed = undeployedService(name) { return .document(undeployed) }
      return .document(document(try service(name), request))
    case .tasks:
      if let endedTask, !state.tasks.keys.contains(where: { $0.description == name }) {
        return .document(endedTask)
      }
      return .document(try document(ofTask: name))
    case .nodes: return .document(document(try node(name)))
    case .networks:
      guard request.query["scope"] != "local", let network = isIngress(name) ? Self.ingress : network(name)
      else {
        return .engine(adding: nil)
      }
      return .document(document(network: network))
    case .secrets: return .document(document(secret: try secret(name, .secret)))
    case .configs: return .document(document(secret: try secret(name, .config)))
    }
  }

  /// Finds an object as Docker does: by ID or name, then by a prefix of its ID.
  func find<Object>(
    _ text: String, in collection: Route.Collection, _ objects: [Object],
    keys: (Object) -> (id: String, name: String)
  ) throws(APIError) -> Object {
    var named: [Object] = []
    var prefixed: [Object] = []
    for object in objects {
      let (id, name) = keys(object)
      if id == text { return object }
      if name == text { named.append(object) }
      if id.hasPrefix(text) { prefixed.append(object) }
    }
    let matches = named.isEmpty ? prefixed : named
    guard let match = matches.first else {
      throw APIError(.notFound, "\(collection.singular) \(text) not found")
    }
    guard matches.count == 1 else {
      throw APIError(.badRequest, "\(collection.singular) \(text) is ambiguous; use its full ID")
    }
    return match
  }

  /// An ID in Swarm's format, the same on every node.
  func id(_ collection: Route.Collection, _ name: String) -> String {
    Self.id(collection, name, cluster: state.cluster)
  }

  static func id(_ collection: Route.Collection, _ name: String, cluster: String) -> String {
    let digits = SHA256.hash(data: Array("\(cluster)/\(collection.rawValue)/\(name)".utf8)).withUnsafeBytes {
      $0.prefix(25).map { idDigits[Int($0 % 36)] }
    }
    return String(decoding: digits, as: UTF8.self)
  }

  static func isID(_ text: String) -> Bool {
    text.utf8.count == 25 && text.allSatisfy { $0.isASCII && ($0.isNumber || $0.isLowercase) }
  }

  /// The members that all Swarm objects have.
  ///
  /// - Parameter version: nil for an object that cannot be updated. Its version rises with any change to the
  ///   cluster except purges.
  func metadata(id: String, version: UInt64? = nil, created: Index = 0, updated: Index = 0) -> JSON {
    let index: UInt64 = version ?? state.history.intents.last?.index ?? 0
    return [
      "ID": id, "Version": JSON(["Index": Int64(clamping: index)]),
      "CreatedAt": timestamp(created), "UpdatedAt": timestamp(max(created, updated)),
    ]
  }

  /// `CreatedAt` and `UpdatedAt`, as far as they are recorded.
  func times(of object: ObjectName) -> JSON {
    guard let record = state.record(of: object) else { return [:] }
    let created: String? =
      record.createdMilliseconds == 0 ? nil : Self.timestamp(milliseconds: record.createdMilliseconds)
    return ["CreatedAt": created, "UpdatedAt": Self.timestamp(milliseconds: record.updatedMilliseconds)]
  }

  /// The time of a log entry; for one older than the history, the time of the oldest record.
  func timestamp(_ index: Index) -> String {
    Self.timestamp(milliseconds: state.history.firstIntent(from: index)?.wallClockMilliseconds ?? 0)
  }

  static func timestamp(milliseconds: Int64) -> String {
    let fraction = max(0, milliseconds) % 1_000
    return wholeSeconds(milliseconds) + (fraction == 0 ? "Z" : ".\(String(1_000 + fraction).dropFirst())Z")
  }

  /// RFC 3339 without the zone.
  static func wholeSeconds(_ milliseconds: Int64) -> String {
    String(Date(timeIntervalSince1970: Double(milliseconds / 1_000)).formatted(.iso8601).dropLast())
  }
}

extension [Setting] {
  var dictionary: [String: String] { Dictionary(map { ($0.name, $0.value) }) { $1 } }
}

extension [String: String] {
  var settings: [Setting] { map { Setting($0.key, $0.value) }.sorted() }
}
