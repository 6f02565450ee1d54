import Cluster
import Manager
import Timing

/// A pooled connection. Each machine with a load balancer keeps one to every primary, and one to a task of `web` on
/// every other machine. A closed session is opened again as soon as that is possible.
struct Session: Sendable {
  enum Service: Equatable, Sendable {
    /// A database, with the `life` of its server.
    case database(String, life: UInt64)
    case task(TaskID)
  }

  let client: Int
  let server: Int
  let service: Service

  var database: String? { if case .database(let name, _) = service { name } else { nil } }
}

// MARK: Clients' sessions

extension ClusterSimulation {
  /// TCP's keepalive ends a session after this silence.
  private static let keepalive = Duration.seconds(25)

  mutating func openSessions() {
    let hosts = machines.indices.filter { machines[$0].isOn && !machines[$0].isFrozen }
    for client in hosts where machines[client].configuration.node.runsBalancer {
      for server in hosts where network.connects(client, server) {
        let present = sessions.filter { $0.client == client && $0.server == server }.map(\.database)
        var services: [Session.Service] = []
        for name in machines[server].databases.keys where !present.contains(name) {
          guard let model = machines[server].databases[name], model.takesClients,
            model.unresponsiveSince == nil
          else { continue }
          services.append(.database(name, life: model.life))
        }
        if server != client, !present.contains(nil), let first = webTasksWithTraffic(on: [server]).first {
          services.append(.task(first.task))
        }
        let new = services.map { Session(client: client, server: server, service: $0) }
        sessions += new.filter { reasonToClose($0) == nil }
      }
    }
  }

  /// Call this after each change that could close a session and be over before the next sample.
  mutating func closeBrokenSessions() {
    for place in sessions.indices.reversed() {
      guard let reason = reasonToClose(sessions[place]) else { continue }
      let session = sessions.remove(at: place)
      counters[session.database == nil ? .closedServiceSessions : .closedDatabaseSessions] += 1
      noteHarm(
        to: session.database == nil ? .services : .databases,
        "the session from \(machines[session.client].name) to \(session.database ?? "web") on "
          + "\(machines[session.server].name) is closed, because \(reason)")
    }
  }

  private func reasonToClose(_ session: Session) -> String? {
    let client = session.client
    let server = session.server
    guard machines[client].isOn, !machines[client].balancer.isDown else { return "its load balancer is down" }
    let silence = network.silence(client, server, at: now)
    if silence >= Self.keepalive { return "it has timed out" }
    switch session.service {
    case .database(let name, let life):
      guard machines[server].databases[name]?.life == life else { return "the server has stopped" }
      if machines[server].databases[name]?.isFenced == true { return "the server is fenced" }
      return machines[client].balancer.routes(database: name, awayFrom: machines[server].name)
        ? "its route has changed" : nil
    case .task(let task):
      guard machines[server].containers.runs(task) else { return "the container has stopped" }
      if machines[server].balancer.isDown { return "the other load balancer is down" }
      guard silence > .zero, !machines[client].isFrozen,
        let limit = machines[client].balancer.closesSessionsAfter
      else { return nil }
      return silence >= limit ? "the load balancer has given the other node up" : nil
    }
  }
}
