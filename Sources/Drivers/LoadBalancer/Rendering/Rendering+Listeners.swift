import Cluster

// Sending a port's traffic to the tasks that listen on it, by the `ListenerMap`.
//
// The map may be out of date, as while tercetd is stopped. So it only states a preference: if no listener is in reach, the
// traffic goes to any task.

extension Rendering {
  /// The rule for the local backends of a service address.
  static let useListener = "use-server %[var(txn.server)] if { var(txn.server) -m found }"

  /// Nodes with outdated maps might pass a request back and forth, so the third node keeps it.
  private static let listenerHops = 2

  private var lookUp: String { "map_str(\(configuration.listenerMapFile))" }

  /// The rules for the frontends of service addresses and peers, whose TCP connections otherwise skip the
  /// router.
  var relayPartialPorts: String {
    "use_backend tercet:relay:tcp if !is_http { var(sess.route),\(lookUp) -m found }"
  }

  /// The rules for the router: they set `txn.listeners` if the port is in the map, and `txn.server` if a
  /// server listens on it.
  @Lines var findListeners: [String] {
    let set = "tcp-request content set-var"
    if balancing.routing != nil {
      "acl has_listener var(txn.listeners) -m int gt 0"
      "\(set)-fmt(txn.port) %[var(sess.route)]/%[dst_port]"
      "\(set)(txn.port) var(sess.route),concat(/\(ServiceRouting.PartialPort.others)) "
        + "unless { var(txn.port),\(lookUp) -m found }"
      "\(set)(txn.listeners) var(txn.port),\(lookUp),add(0)"
      "\(set)(txn.pick) rand(65536),mod(txn.listeners) if has_listener"
      "\(set)(txn.server) var(txn.port),concat(/,txn.pick),\(lookUp) if has_listener"
    }
  }

  /// The rules for `choosePeer`, once `txn.tasks` is set.
  @Lines func countOnlyListeners(_ mode: Mode) -> [String] {
    if balancing.routing != nil {
      "\(mode.requestRule) unset-var(txn.spare)"
      "\(mode.requestRule) set-var(txn.tasks) var(txn.listeners) "
        + "if local { var(txn.listeners) -m found } { var(txn.hops) -m int lt \(Self.listenerHops) }"
    }
  }

  /// A condition: none of the peer's tasks listens on the port.
  func isClosed(_ peer: ServiceRouting.Peer) -> String {
    "{ var(txn.port),concat(/@\(peer.name)),\(lookUp) -m found }"
  }

  /// The rules for `choosePeer`, after all peers have been considered.
  @Lines func fallBackWithoutListener(_ mode: Mode) -> [String] {
    if balancing.routing != nil {
      "\(mode.requestRule) set-var(txn.tasks) \(Self.localServers) if !local !peer"
      "\(mode.requestRule) set-var(txn.peer) var(txn.spare) if !local !peer"
    }
  }
}
