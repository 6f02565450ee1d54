/// The programs that nodes run: the only table of their packages, features and tested versions.
///
/// `tercet machine` installs by it, nodes report by it, and `Tests/Manual` reads `row` for the manual's table and for
/// Debian's control file.
package enum HostProgram: String, CaseIterable, Sendable {
  case docker, haproxy, unbound, nftables, iptables, conntrack, wireguard, wireguardGo
  case varnish, postgres, pgbackrest, restic, rsync, juicefs, lego, curl, authorities

  /// The work of a node that needs the program.
  package enum Duty: Sendable {
    case node, manager, tasks, databases, cache
  }

  package struct Row: Sendable {
    /// The name as its makers write it.
    package let title: String
    package let duty: Duty
    package let feature: String
    /// Debian's packages; none if only the program's makers have one.
    package let packages: [String]
    /// A machine with this on its search path has the program, from whichever source. Nil for a server that has a
    /// section in tercetd.yaml.
    package let command: String?
    /// The tested versions, or nil if the program's version is not checked.
    let tested: (oldest: String, newest: String)?

    fileprivate init(
      _ title: String, _ duty: Duty, _ feature: String, _ packages: [String], command: String? = nil,
      tested: (String, String)? = nil
    ) {
      self.title = title
      self.duty = duty
      self.feature = feature
      self.packages = packages
      self.command = command
      self.tested = tested.map { (oldest: $0.0, newest: $0.1) }
    }
  }

  package var row: Row {
    switch self {
    case .docker: Row("Docker", .tasks, "tasks", ["docker.io"], tested: ("20.10", "29"))
    case .haproxy: Row("HAProxy", .tasks, "ports and service addresses", ["haproxy"], tested: ("2.6", "3.2"))
    case .unbound: Row("Unbound", .tasks, "service names", ["unbound", "dns-root-data"], command: "unbound")
    case .nftables: Row("nftables", .node, "the cluster network and NAT", ["nftables"], command: "nft")
    case .iptables: Row("iptables", .tasks, "the cluster network", ["iptables"], command: "iptables")
    case .conntrack: Row("conntrack", .tasks, "the cluster network", ["conntrack"], command: "conntrack")
    case .wireguard: Row("WireGuard", .tasks, "encryption", ["wireguard-tools"], command: "wg")
    case .wireguardGo:
      Row("wireguard-go", .tasks, "a kernel without WireGuard", ["wireguard-go"], command: "wireguard-go")
    case .varnish: Row("Varnish", .cache, "caches", ["varnish", "varnish-modules"], tested: ("7.1", "7.7"))
    case .postgres: Row("Postgres", .databases, "databases", ["postgresql"], tested: ("15", "18"))
    case .pgbackrest:
      Row(
        "pgBackRest", .databases, "database backups", ["pgbackrest"], command: "pgbackrest",
        tested: ("2.45", "2.55"))
    case .restic:
      Row("restic", .tasks, "volume backups", ["restic"], command: "restic", tested: ("0.14", "0.18"))
    case .rsync: Row("rsync", .tasks, "volume moves and sharing", ["rsync"], command: "rsync")
    case .juicefs: Row("JuiceFS", .tasks, "shared volumes", [], command: "juicefs", tested: ("1.4", "1.4"))
    case .lego: Row("lego", .manager, "certificates", ["lego"], command: "lego", tested: ("4.9", "4.35"))
    case .curl: Row("curl", .manager, "alerts by mail", ["curl"], command: "curl")
    case .authorities:
      Row("CA certificates", .node, "outgoing HTTPS", ["ca-certificates"], command: "update-ca-certificates")
    }
  }

  /// Whether Tercet runs it when it needs it. The others are servers, whose packages and versions an operator chooses.
  package var isHelper: Bool { row.command != nil }

  /// The programs of a node that Debian has.
  package static func all(isManager: Bool, runsTasks: Bool, runsDatabases: Bool, runsCache: Bool) -> [Self] {
    allCases.filter { !$0.row.packages.isEmpty }.filter {
      switch $0.row.duty {
      case .node: true
      case .manager: isManager
      case .tasks: runsTasks
      case .databases: runsDatabases
      case .cache: runsCache
      }
    }
  }
}
