import APIClient
import APIDocuments
import Cluster
import NIOCore
import NIOPosix

/// Tries the published TCP ports from this machine, as a visitor would. Firewalls often let the nodes through.
enum PublishedPortProbe {
  struct Attempt: Sendable {
    var node: String
    var address: String
    var port: Int
    var isOpen: Bool
  }

  /// - Parameter answering: the nodes that are known to run.
  static func run(_ client: OperatorClient, stacks: [String], answering: [String]) async -> [Attempt] {
    var ports: Set<Int> = []
    for name in stacks {
      guard let stack = try? await client.stack(named: name) else { continue }
      ports.formUnion(
        stack.services.flatMap(\.template.ports).filter { $0.isProxied && $0.address == nil }.map(\.published)
      )
      if stack.hasRoutes { ports.formUnion(HostRoute.listeners) }
      if stack.certificates?.contains(where: \.usesHTTPChallenge) == true { ports.insert(HTTPChallenge.port) }
    }
    let serving = (try? await client.nodes())?.nodes.filter(\.runsContainers).map(\.name) ?? []
    return await withTaskGroup(of: [Attempt].self) { group in
      for node in client.nodes where serving.contains(node.name) && answering.contains(node.name) {
        group.addTask { [ports] in await attempts(ports.subtracting([0]), at: node) }
      }
      return await group.reduce([Attempt]()) { $0 + $1 }.sorted { ($0.node, $0.port) < ($1.node, $1.port) }
    }
  }

  /// None where they would prove nothing: on the node itself, and outside its private network.
  private static func attempts(_ ports: Set<Int>, at node: NodeEndpoint) async -> [Attempt] {
    guard !ports.isEmpty, !LocalAddress.isOwn(node.address) else { return [] }
    if !isPublic(node.address), await !connects(to: node.address, port: node.port) { return [] }
    return await withTaskGroup(of: Attempt.self) { group in
      for port in ports {
        group.addTask {
          Attempt(
            node: node.name, address: node.address, port: port,
            isOpen: await connects(to: node.address, port: port))
        }
      }
      return await group.reduce(into: []) { $0.append($1) }
    }
  }

  private static func connects(to address: String, port: Int) async -> Bool {
    let client = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connectTimeout(.seconds(3))
    let channel = try? await client.connect(host: address, port: port).get()
    channel?.close(promise: nil)
    return channel != nil
  }

  /// Whether the internet may carry traffic to the address.
  static func isPublic(_ text: String) -> Bool {
    IPAddress(text).map { IPPrefix($0).hasPublicAddresses } ?? false
  }
}
