import APIClient
import APIDocuments
import Cluster
import Foundation

/// Generates `tercetd.yaml`: the known settings, and commented examples of the others.
struct DaemonConfigurationText {
  enum Membership { case foundingManager, joiningManager, worker }

  let cluster: String
  let node: ManagerMember
  let membership: Membership
  /// The managers include the node, unless it is a worker.
  let managers: [ManagerMember]
  let dataDirectory: String
  /// The file from which the manager imports the authority's key.
  var authorityKey: String?
  /// The cluster network that a founding manager enables.
  var initialNetwork: NetworkSettings?
  /// The YAML sections of the managed programs.
  var sections: [String] = []
  /// Who may use the zone endpoint besides loopback; the managers when nil.
  var networks: [String]?
  /// The address of the machine's interface; the node's when nil.
  var bindAddress: String?

  static let operatorsPort = 7443
  static let peersPort = 7444
  static let zoneEndpointPort = 7480

  var text: String {
    """
    # \(role.capitalized) \(node.name) of the Tercet cluster \(cluster), made by `tercet`.
    # Relative paths start from this file's directory. Check changes with `tercetd --check`.

    cluster: \(cluster)
    node: \(node.name)
    id: \(node.id)\(membership == .joiningManager ? "\n# This node joins an existing cluster, and waits to be admitted.\njoining: yes" : "")\(membership == .worker ? "\nrole: worker" : "")
    zone: \(node.zone)
    # Where other nodes, and this node's containers, reach it.
    address: "\(node.address)"\(translation)
    # The Raft log and its snapshots. They belong to this manager: never copy them to another machine.
    dataDirectory: \(JSON.text(dataDirectory))

    listen: {operators: "\(endpoint(Self.operatorsPort))", peers: "\(endpoint(Self.peersPort))", \
    zoneEndpoint: "\(endpoint(Self.zoneEndpointPort))"}
    certificates: {authority: authority.pem, certificate: \(role).pem, key: \(role).key\(authorityKey.map { ", authorityKey: \($0)" } ?? "")}

    \(network)\
    # The same on all managers.
    managers:
    \(members)

    # The zone endpoint. `allow` lists the networks that may purge and read health checks and metrics: add
    # those of the web servers and of this node's containers.
    zoneEndpoint: {allow: [\(allowed)]}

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
    # postgres: {dataDirectory: \(JSON.text(dataDirectory + "-postgres")), user: postgres}
    # varnish: {name: \(node.zone), cli: "127.0.0.1:6082", secret: /etc/varnish/secret, http: "127.0.0.1:6083"}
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

  /// The node as its own machine knows it.
  var bound: ManagerMember {
    ManagerMember(id: node.id, name: node.name, zone: node.zone, address: bindAddress ?? node.address)
  }

  private var translation: String {
    bound.address == node.address
      ? "" : "\n# NAT leads that address to this one.\nbindAddress: \"\(bound.address)\""
  }

  private var network: String {
    guard let initialNetwork else { return "" }
    return "# Read at the cluster's first start only; `tercet network enable` changes it.\n"
      + "initialNetwork: {range: \(initialNetwork.range), mtu: \(initialNetwork.mtu)}\n\n"
  }

  /// The node's role, which is also the name of its certificate's files.
  var role: String { membership == .worker ? "worker" : "manager" }

  private func endpoint(_ port: Int) -> String { "\(bound.host):\(port)" }

  private var members: String {
    managers.map { member in
      "  - {name: \(member.name), id: \(member.id), zone: \(member.zone), address: \"\(member.address)\", "
        + "peers: \(member.peersPort), operators: \(member.operatorsPort)}"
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

extension ManagerMember {
  var operatorsEndpoint: NodeEndpoint {
    NodeEndpoint(name: name, zone: zone, address: address, port: operatorsPort)
  }

  /// The address as written before a port.
  var host: String { address.contains(":") ? "[\(address)]" : address }

  /// The network that holds this address alone.
  var network: String { "\(address)/\(address.contains(":") ? 128 : 32)" }
}
