import Cluster
import Timing

// Database addresses. See `DatabaseProxy` for how roles are chosen.

extension Rendering {
  private typealias Roles = DatabaseProxy.Roles

  func backends(of database: DatabaseProxy) -> String {
    parts.text(of: .database(database, tolerance)) {
      DatabaseProxy.Address.allCases.flatMap { [sessions(database, $0), roleChecks(database, $0)] }
        .joined(separator: "\n\n")
    }
  }

  /// A condition that the server's node is silent, and may still be replaced for that; nil if nothing waits for the node.
  /// It ends, because Postgres may serve on beside a dead HAProxy.
  func isSilent(_ server: Balancing.Server, sinceMilliseconds start: Int) -> String? {
    awaitedPeers.first { $0.name == server.name }.map {
      isSilent($0, forMilliseconds: start...tolerance.fencedWithin.milliseconds)
    }
  }

  /// The first attempt to connect goes by the variable, because all servers count as up just after a reload. Without
  /// a primary it goes to port 0, which always refuses. Retries, one each `timeout connect`, then hold the client for
  /// 10 s beyond the tolerance, and take the first server that comes up.
  ///
  /// A failover also closes the clients that are just trying to connect to the former primary. So retries avoid a
  /// silent node, and so does the first attempt once the failover is near.
  private func sessions(_ database: DatabaseProxy, _ address: DatabaseProxy.Address) -> String {
    func use(_ server: Balancing.Server, if hasRole: String) -> String {
      let start = max(Self.suspectMilliseconds, tolerance.extending(.zero).milliseconds)
      return "use-server \(server.name) if \(hasRole)"
        + (isSilent(server, sinceMilliseconds: start).map { " !\($0)" } ?? "")
    }
    return backend(database.backend(address), .tcp) {
      "balance first"
      "timeout connect 200ms"
      "retries \(tolerance.extending(.seconds(10)).milliseconds / 200)"
      // Keepalives tell the primary's guard that a client which has stopped reading is still there.
      "srvtcpka-idle 5s"
      "srvtcpka-intvl 5s"
      "srvtcpka-cnt 11"
      // As in the backend that its servers track.
      "option httpchk"
      "http-check disable-on-404"
      recordClients
      "tcp-request content set-dst-port int(0)"
      for (position, server) in database.servers where address == .replica {
        use(server, if: isSecondary(position, of: database))
      }
      for (position, server) in database.servers {
        use(server, if: isPrimary(position, of: database))
      }
      "use-server tercet:hold if TRUE"
      for (position, server) in database.servers {
        "server \(server.name) \(endpoint(server.address, server.port)) "
          + "track \(database.roleBackend(address))/\(position) on-marked-down shutdown-sessions"
      }
      "server tercet:hold 127.0.0.1 backup"
    }
  }

  func isPrimary(_ position: Int, of database: DatabaseProxy) -> String {
    "{ var(\(database.effectiveVariable)),div(\(Roles.positions)),mod(\(Roles.positions)) eq \(position) }"
  }

  func isSecondary(_ position: Int, of database: DatabaseProxy) -> String {
    "{ var(\(database.effectiveVariable)),mod(\(Roles.positions)) eq \(position) }"
  }
}
