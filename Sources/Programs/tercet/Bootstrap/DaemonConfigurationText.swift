import APIClient
import APIDocuments
import Cluster
import Foundation

/// Generates `tercetd.yaml`: the known settings, and commented examples of the others. It writes the released
/// keys `dataFolder` and `door`, not their synonyms, because a manager may be downgraded.
struct DaemonConfigurationText {
  let cluster: String
  let manager: ManagerArgument
  let managers: [ManagerArgument]
  let dataDirectory: String
  /// The managers' IDs, in the order of `managers`; nil counts from 1.
  var ids: [UInt64]?
  /// Whether the cluster exists already.
  var isJoining = false
  /// The managers' ports, in their order; the usual ones when nil.
  var ports: [(peers: Int, operators: Int)]?
  /// Set for a worker, which is not among the managers.
  var workerID: UInt64?
  /// The file from which the manager imports the authority's key.
  var authorityKey: String?
  /// The cluster network that a founding manager enables.
  var initialNetwork: NetworkSettings?
  /// The YAML sections of the managed programs.
  var sections: [String] = []
  /// Who may use the zone endpoint besides loopback; the managers when nil.
  var networks: [String]?
  /// The address of the machine's interface; the manager's when nil.
  var bindAddress: String?

  static let operatorsPort = 7443
  static let peersPort = 7444
  static let zoneEndpointPort = 7480

  var text: String {
    """
    # \(role.capitalized) \(manager.name) of the Tercet cluster \(cluster), made by `tercet`.
    # Relative paths start from this file's directory. Check changes with `tercetd --check`.

    cluster: \(cluster)
    node: \(manager.name)
    id: \(id)\(isJoining ? "\n# This node joins an existing cluster, and waits to be admitted.\njoining: yes" : "")\(workerID == nil ? "" : "\nrole: worker")
    zone: \(manager.zone)
    # Where other nodes, and this node's containers, reach it.
    address: "\(manager.address)"\(translation)
    # The Raft log and its snapshots. They belong to this manager: never copy them to another machine.
    dataFolder: \(JSON.text(dataDirectory))

    listen: {operators: "\(endpoint(Self.operatorsPort))", peers: "\(endpoint(Self.peersPort))", \
    door: "\(endpoint(Self.zoneEndpointPort))"}
    certificates: {authority: authority.pem, certificate: \(role).pem, key: \(role).key\(authorityKey.map { ", authorityKey: \($0)" } ?? "")}

    \(network)\
    # The same on all managers.
    managers:
    \(members)

    # The zone endpoint. `allow` lists the networks that may purge and read health checks and metrics: add
    # those of the web servers and of this node's containers.
    door: {allow: [\(allowed)]}

    # `sites` are the hosts that Varnish caches. A PURGE whose Host is the zone endpoint, as Plone's is,
    # applies to all of them; `hosts` maps other Host values to sites. If a purge is pending for longer than
    # the maximum staleness, /cache answers 503, so that the cache is taken out of service.
    # purge: {sites: [www.example.org], hosts: [plone=www.example.org], maximumStalenessSeconds: 30}

    \(sections.isEmpty ? "" : "# Found on this machine.\n" + sections.joined(separator: "\n") + "\n\n")\
    # Only the programs listed here are managed on this node. A manager without any is a witness: it only
    # votes, and is preferred as the leader.
    # docker: {socket: /var/run/docker.sock}
    # Postgres' data directory must be outside the manager's, which only tercetd may enter.
    # Its certificate and key are postgres.pem and postgres.key beside the manager's, unless named here.
    # postgres: {dataFolder: \(JSON.text(dataDirectory + "-postgres")), user: postgres}
    # varnish: {name: \(manager.zone), cli: "127.0.0.1:6082", secret: /etc/varnish/secret, http: "127.0.0.1:6083"}
    # The secret of Varnish in containers, whose services have the label tercet.cache.
    # caches: {secret: /etc/varnish/secret}
    # HAProxy's file is overwritten, whole; the one that was there before is kept once, as haproxy.cfg.before-tercet.
    # haproxy:
    #   configuration: /etc/haproxy/haproxy.cfg
    #   masterSocket: /run/haproxy-master.sock
    #   adminSocket: /run/haproxy/admin.sock
    #   bind: 0.0.0.0
    #   trustedProxies: [127.0.0.0/8]
    #   accessLog: /dev/log
    #   timeouts: {clientSeconds: 60, serverSeconds: 900}

    # Labels for placement constraints such as `node.labels.disk == ssd`.
    # labels: [disk=ssd]

    # timings: {heartbeatMilliseconds: 100, electionMinimumMilliseconds: 500, electionMaximumMilliseconds: 1000,
    #           nodeLostMilliseconds: 2000, databaseFailoverMilliseconds: 600,
    #           databaseGraceSeconds: 30, databaseFlapHoldSeconds: 30}

    log: {level: info}

    """
  }

  /// The manager as its own machine knows it.
  var bound: ManagerArgument {
    ManagerArgument(name: manager.name, zone: manager.zone, address: bindAddress ?? manager.address)
  }

  private var translation: String {
    bound == manager ? "" : "\n# NAT leads that address to this one.\nbindAddress: \"\(bound.address)\""
  }

  private var network: String {
    guard let initialNetwork else { return "" }
    return "# Read at the cluster's first start only; `tercet network enable` changes it.\n"
      + "initialNetwork: {range: \(initialNetwork.range), mtu: \(initialNetwork.mtu)}\n\n"
  }

  private var role: String { workerID == nil ? "manager" : "worker" }

  private var id: UInt64 { workerID ?? identity(managers.firstIndex(of: manager) ?? 0) }

  private func identity(_ ordinal: Int) -> UInt64 { ids?[ordinal] ?? UInt64(ordinal + 1) }

  private func endpoint(_ port: Int) -> String { "\(bound.host):\(port)" }

  private var members: String {
    managers.enumerated().map { ordinal, member in
      "  - {name: \(member.name), id: \(identity(ordinal)), zone: \(member.zone), address: \"\(member.address)\", "
        + "peers: \(ports?[ordinal].peers ?? Self.peersPort), operators: \(ports?[ordinal].operators ?? Self.operatorsPort)}"
    }.joined(separator: "\n")
  }

  private var allowed: String {
    (["127.0.0.0/8", "::1/128"] + (networks ?? managers.map(\.network))).map { "\"\($0)\"" }.joined(
      separator: ", ")
  }
}

/// `operator.yaml`: how an operator reaches the cluster.
struct OperatorConfigurationText {
  let cluster: String
  let operatorName: String
  let managers: [OperatorClient.Manager]

  var text: String {
    """
    # Operator \(operatorName) of the Tercet cluster \(cluster), made by `tercet`.
    # Relative paths start from this file's directory.

    cluster: \(cluster)
    certificates: {authority: authority.pem, certificate: operator.pem, key: operator.key}

    # Tried in this order.
    managers:
    \(members)

    """
  }

  private var members: String {
    managers.map {
      "  - {name: \($0.name), zone: \($0.zone), address: \"\($0.address)\", "
        + "operators: \($0.port)}"
    }.joined(separator: "\n")
  }
}

extension OperatorClient.Manager {
  init(_ manager: ManagerArgument) {
    self.init(
      name: manager.name, zone: manager.zone, address: manager.address,
      port: DaemonConfigurationText.operatorsPort)
  }
}
