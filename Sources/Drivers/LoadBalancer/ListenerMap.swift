import Cluster
import Foundation
import NIOPosix
import Support

/// HAProxy's map of the ports on which only some of a service's tasks listen. `Rendering+Listeners.swift` reads it.
///
///     ROUTE             partial     the route has such ports
///     ROUTE/PORT        2           the number of this node's servers that listen on the port
///     ROUTE/PORT/0      2d_0        each of those servers
///     ROUTE/PORT/@PEER  closed      a peer without such a server
struct ListenerMap: Equatable, Sendable {
  /// Each entry has a key and a value.
  private(set) var entries: [String] = []

  init(_ routing: ServiceRouting) {
    for service in routing.services where !service.partialPorts.isEmpty {
      let route = Route(service).id
      entries.append("\(route) partial")
      for partial in service.partialPorts {
        let key = "\(route)/\(partial.port)"
        entries.append("\(key) \(partial.servers.count)")
        entries += partial.servers.enumerated().map { "\(key)/\($0.offset) \($0.element)" }
        entries += partial.closedPeers.map { "\(key)/@\($0) closed" }
      }
    }
  }

  /// Updates the file that HAProxy reads when it starts or reloads.
  func store(at path: String) async throws(LoadBalancerError) {
    let bytes = Array(([header] + entries).map { $0 + "\n" }.joined().utf8)
    do {
      try await NIOThreadPool.singleton.runIfActive {
        guard FileManager.default.contents(atPath: path) != Data(bytes) else { return }
        try AtomicFile(path).write(bytes, mode: 0o600)
      }
    } catch {
      throw .fileUnwritable(path: path, reason: "\(error)")
    }
  }
}

extension LoadBalancer.Configuration {
  var listenerMapFile: String { file + ".ports" }
}
