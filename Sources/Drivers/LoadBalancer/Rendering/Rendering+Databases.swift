import Cluster
import Raft

// Database addresses. See `DatabaseProxy` for how roles are chosen.

extension Rendering {
  private typealias Roles = DatabaseProxy.Roles
  private static let rolesHeader = "x-tercet-roles"

  func backends(of database: DatabaseProxy) -> [String] {
    DatabaseProxy.Address.allCases.flatMap { [sessions(database, $0), roleChecks(database, $0)] }
      + database.peers.map { rolesCheck(database, at: $0) }
  }

  /// Answers peers at `/ID`, and this HAProxy's own checks at `/ID/ADDRESS/POSITION`.
  @Lines func statusRules(of database: DatabaseProxy) -> [String] {
    let id = database.id
    let committed = database.committedVariable
    let unit = Roles.epochUnit
    "http-request return status 200 hdr \(Self.rolesHeader) %[var(\(committed))] if { path /\(id) }"
    "acl \(id) path_beg /\(id)/"
    "http-request set-var(txn.roles) int(0) if \(id)"
    for peer in database.peers {
      "http-request set-var(txn.roles,iflt) var(\(database.variable(of: peer))) if \(id)"
    }
    "http-request set-var(txn.roles) var(\(committed)) "
      + "if \(id) { var(txn.roles),div(\(unit)),mul(\(unit)),sub(\(committed)) le 0 }"
    "http-request set-var(\(database.effectiveVariable)) var(txn.roles) if \(id)"
    for (position, server) in database.servers {
      let roles = [
        "\(id) { path_end /\(position) } \(isPrimary(position, of: database))",
        "{ path /\(id)/replica/\(position) } \(isSecondary(position, of: database))",
      ]
      for hasRole in roles {
        if let isSuspect = isSilent(server, sinceMilliseconds: Self.suspectMilliseconds) {
          "http-request return status 404 if \(hasRole) \(isSuspect)"
        }
        "http-request return status 200 if \(hasRole)"
      }
    }
    "http-request return status 503 if \(id)"
  }

  /// A condition that the server's node is silent, and may still be replaced for that; nil if nothing waits for the node.
  /// It ends, because Postgres may serve on beside a dead HAProxy.
  private func isSilent(_ server: Balancing.Server, sinceMilliseconds start: Int) -> String? {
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
      // They tell the primary's guard that a client which has stopped reading is still there.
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

  /// HAProxy can close a server's sessions only when a check fails, so it asks itself for the roles. After a 404 the
  /// server keeps its sessions and gets no retries.
  private func roleChecks(_ database: DatabaseProxy, _ address: DatabaseProxy.Address) -> String {
    section("backend \(database.roleBackend(address))") {
      "option httpchk"
      "http-check disable-on-404"
      "http-check send meth GET uri-lf /\(database.id)/\(address)/%[srv_name]"
      // An overloaded machine must not lose its sessions.
      "timeout check 1m"
      for (position, _) in database.servers {
        "server \(position) \(localSocket("status")) \(Self.peerCheck)"
      }
    }
  }

  /// A peer that lacks the database answers 404 without the header: it is reachable, and the variable stays.
  private func rolesCheck(_ database: DatabaseProxy, at peer: ServiceRouting.Peer) -> String {
    section("backend \(database.roleBackend(of: peer))") {
      "option httpchk"
      Self.peerRequest("/\(database.id)")
      "http-check expect status 200,404"
      // `res.hdr_val` keeps only 32 bits.
      "http-check set-var(\(database.variable(of: peer))) res.hdr(\(Self.rolesHeader)),add(0)"
      noteAnswer(of: peer)
      "server \(peer.name) \(peer.gateway):\(GatewayPort.status) \(Self.peerCheck)"
    }
  }

  private func isPrimary(_ position: Int, of database: DatabaseProxy) -> String {
    "{ var(\(database.effectiveVariable)),div(\(Roles.positions)),mod(\(Roles.positions)) eq \(position) }"
  }

  private func isSecondary(_ position: Int, of database: DatabaseProxy) -> String {
    "{ var(\(database.effectiveVariable)),mod(\(Roles.positions)) eq \(position) }"
  }
}
