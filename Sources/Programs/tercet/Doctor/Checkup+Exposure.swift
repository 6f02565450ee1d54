import APIDocuments
import Cluster

// The cluster as the internet sees it.

extension Checkup {
  /// A port that is closed everywhere may be meant for others, such as a CDN.
  var closedPublishedPorts: [Problem] {
    publishedPorts.filter { !$0.isOpen }.map { closed -> Problem in
      let other = publishedPorts.first { $0.port == closed.port && $0.isOpen }
      let message = "port \(closed.port) of \(closed.node) (\(closed.address)) is closed to this machine"
      return (
        other == nil ? .warning : .error, message + (other.map { ", while it is open on \($0.node)" } ?? ""),
        "allow it in the provider's firewall and on \(closed.node); with ufw: `ufw allow \(closed.port)/tcp`"
      )
    }
  }

  var publishedSummary: String {
    guard !publishedPorts.isEmpty else {
      return "not tried: it takes a port, and another machine that reaches a node"
    }
    let ports = Set(publishedPorts.map(\.port)).sorted().map { "\($0)" }.joined(separator: ", ")
    return "\(ports) open on " + Set(publishedPorts.map(\.node)).sorted().joined(separator: ", ")
  }

  var clearText: [Problem] {
    guard let status else { return [] }
    let tunnelled = status.network?.nodes.map(\.name) ?? status.nodes.map(\.name)
    let servers = status.databases.flatMap { [$0.primary, $0.secondary] }.compactMap(\.self)
    guard status.network?.encryption != .on else {
      return Set(servers).subtracting(tunnelled).sorted().map { node -> Problem in
        (
          .warning,
          "\(node) is not on the cluster network, so connections to its databases are outside the tunnel",
          "add `haproxy` to its tercetd.yaml, or let the clients require TLS"
        )
      }
    }
    let involved = status.nodes.filter { tunnelled.contains($0.name) || servers.contains($0.name) }
    let exposed = involved.filter { PublishedPortProbe.isPublic($0.address) }.map(\.name)
    guard involved.count > 1, !exposed.isEmpty else { return [] }
    return [
      (
        .warning,
        "requests and queries reach the public addresses of \(exposed.joined(separator: ", ")) in clear text",
        "run `tercet network \(status.network == nil ? "enable" : "encrypt")`"
      )
    ]
  }

  var encryptionSummary: String {
    status?.network?.encryption == .on
      ? "WireGuard between the nodes" : "off; no traffic between public addresses"
  }
}
