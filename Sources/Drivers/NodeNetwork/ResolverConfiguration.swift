import Cluster

/// The files by which a node's containers resolve names.
struct ResolverConfiguration: Equatable {
  /// Unbound's configuration.
  let server: String
  /// The containers' `resolv.conf`.
  let client: String

  /// - Parameter host: the host's `resolv.conf`; its servers answer all other names.
  init(_ plan: NetworkPlan, host: String) {
    let lines = host.split(whereSeparator: \.isNewline).map { $0.split(whereSeparator: \.isWhitespace) }
    let upstreams = lines.filter { $0.count > 1 && $0[0] == "nameserver" }.compactMap {
      canonicalAddress(String($0[1]))
    }
    let search = lines.last { $0.first == "search" || $0.first == "domain" }
    // With ndots:0, as Docker sets it, `db` is the service before it is a host in a search domain.
    client =
      "nameserver \(plan.topology.local.subnet.gateway)\noptions ndots:0\n"
      + (search.map { $0.joined(separator: " ") + "\n" } ?? "")
    // Without a server the C library asks the local one (resolv.conf(5)).
    let forwarding = (upstreams.isEmpty ? ["127.0.0.1"] : upstreams).map { "  forward-addr: \($0)" }
    let all =
      [Self.options(plan.topology)] + Self.clients(plan) + Self.views(plan) + ["forward-zone:", "  name: ."]
      + forwarding
    server = all.joined(separator: "\n") + "\n"
  }

  /// With its default `so-sndbuf`, Debian 13's Unbound asks for `CAP_NET_ADMIN`, which its AppArmor profile denies.
  /// Its queries leave from Linux's ephemeral ports, as the host's own do. By default it would also take ports that
  /// services publish, and each reload stalls while it shuffles them all.
  private static func options(_ topology: NetworkPlan.Topology) -> String {
    """
    # Written by tercetd, which overwrites it.
    remote-control:
      control-enable: no
    server:
      interface: \(topology.local.subnet.gateway)@\(ClusterNetwork.resolverPort)
      so-reuseport: no
      so-sndbuf: 0
      outgoing-port-avoid: 0-32767
      outgoing-port-avoid: 61000-65535
      chroot: ""
      pidfile: ""
      verbosity: 0
      module-config: iterator
      do-not-query-localhost: no
      infra-keep-probing: yes
      cache-max-negative-ttl: 5
      unblock-lan-zones: yes
      local-zone: test. nodefault
      local-zone: home.arpa. nodefault
      local-zone: \(ClusterNetwork.probeName). static
      local-data: "\(ClusterNetwork.probeName). 1 IN A \(topology.serviceRange.probeServiceAddress)"
      access-control: \(topology.local.subnet) allow
    """
  }

  private static func clients(_ plan: NetworkPlan) -> [String] {
    plan.views.enumerated().flatMap { number, view in
      view.clients.flatMap { client in
        // After a refusal Docker's resolver asks the container's next server.
        let isLocalOnly =
          plan.clientsWithNameServers.contains(client) || plan.isolatedClients.contains(client)
        let access = isLocalOnly ? "refuse_non_local" : "allow"
        return [
          "  access-control: \(client)/32 \(access)", "  access-control-view: \(client)/32 view\(number)",
        ]
      }
    }
  }

  private static func views(_ plan: NetworkPlan) -> [String] {
    plan.views.enumerated().flatMap { number, view -> [String] in
      let pointers: [String] = view.pointers.map { "  local-data-ptr: \"\($0.0) 1 \($0.1).\"" }
      return ["view:", "  name: view\(number)", "  view-first: yes"] + pointers
        + view.records.flatMap { name, addresses -> [String] in
          // A transparent zone answers for the name alone: a service `app` does not hide `example.app`. Any record
          // keeps a name without addresses from being asked for outside.
          let records = addresses.isEmpty ? ["TXT none"] : addresses.map { "A \($0)" }
          return ["  local-zone: \"\(name).\" transparent"]
            + records.map { "  local-data: \"\(name). 1 IN \($0)\"" }
        }
    }
  }
}
