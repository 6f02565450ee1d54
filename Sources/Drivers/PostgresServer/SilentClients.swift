internal import Glibc
internal import Support

/// Ends the sessions of lost clients for which the server has unsent data, so that their locks are released.
///
/// Linux sends no keepalives on such a connection, and retries for a quarter of an hour. `tcp_user_timeout` would end
/// it, but also that of a client which only pauses in a large result. The latter's machine still answers.
struct SilentClients {
  private struct Client {
    var segments: UInt32
    var heardAt: ContinuousClock.Instant
    var lastKeepalive: ContinuousClock.Instant?
    /// The longest time between two of its keepalives.
    var keepaliveInterval: Duration?
  }

  private var clients: [SendingSocket.Peer: Client] = [:]
  private var lastLook: ContinuousClock.Instant?

  /// The peers that should have been heard since, each with the length of its silence.
  mutating func overdue(among sockets: [SendingSocket], at now: ContinuousClock.Instant)
    -> [SendingSocket.Peer: Duration]
  {
    let known = clients
    let sinceLastLook = now - (lastLook ?? now)
    clients = [:]
    lastLook = now
    var overdue: [SendingSocket.Peer: Duration] = [:]
    for socket in sockets {
      var client =
        known[socket.peer] ?? Client(segments: socket.segments, heardAt: now - socket.sinceAcknowledgement)
      if client.segments != socket.segments {
        client.segments = socket.segments
        client.heardAt = now
        // A keepalive counts as a segment, but not as an acknowledgement.
        if socket.sinceAcknowledgement > sinceLastLook + .milliseconds(100) {
          client.keepaliveInterval = client.lastKeepalive.map {
            max(now - $0, client.keepaliveInterval ?? .zero)
          }
          client.lastKeepalive = now
        }
      }
      clients[socket.peer] = client
      // Probes of a closed window become as rare as one in two minutes, so missing keepalives tell sooner.
      let silence = now - client.heardAt
      if socket.unanswered >= 2 || client.keepaliveInterval.map({ silence > $0 * 2 }) == true {
        overdue[socket.peer] = silence
      }
    }
    return overdue
  }

  /// Runs until the process ends.
  static func watch(serverIn data: String) {
    var own = SilentClients()
    var server: ServerProcess?
    let bell = Bell()
    while true {
      // Each listing has the kernel go through all its connections. A silence counts from the last acknowledgement.
      bell.wait(atMost: .seconds(own.clients.isEmpty ? 4 : 1))
      if server?.status != "ready" || server.map({ kill($0.pid, 0) }) != 0 {
        server = ServerProcess.running(in: data)
      }
      guard let server, let port = UInt16(server.port) else { continue }
      let overdue = own.overdue(among: SendingSocket.all(onPort: port), at: .now)
      // The next round tries again.
      guard !overdue.isEmpty, let connection = try? Connection(to: server) else { continue }
      for (peer, silence) in overdue {
        let seconds = "\(silence.components.seconds)"
        let ended = try? connection.query(termination, [peer.address, "\(peer.port)", seconds])
        guard ended?.isEmpty == false else { continue }
        // The guard has no log of its own.
        let line = "Tercet ended the session of \(peer.address), port \(peer.port): silent for \(seconds) s"
        _ = try? connection.query("DO $$ BEGIN RAISE LOG '\(line)'; END $$")
      }
    }
  }

  /// The limit is that of the server's keepalives; one that is left to the system sets none. Ending a wait for the
  /// secondary would make its commit visible.
  private static let termination = """
    WITH own AS (SELECT name, nullif(reset_val, '0') AS value FROM pg_settings)
    SELECT pg_terminate_backend(pid) FROM pg_stat_activity
    WHERE client_addr = $1::inet AND client_port = $2::int AND backend_type = 'client backend'
      AND wait_event IS DISTINCT FROM 'SyncRep'
      AND $3::bigint >= (SELECT value::bigint FROM own WHERE name = 'tcp_keepalives_idle')
        + (SELECT value::bigint FROM own WHERE name = 'tcp_keepalives_interval')
        * (SELECT value::bigint FROM own WHERE name = 'tcp_keepalives_count')
    """
}
