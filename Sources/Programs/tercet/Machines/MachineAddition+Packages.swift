import APIClient
import APIDocuments
import Cluster

extension MachineAddition {
  func install(beside managers: [Manager]) async throws {
    var clusters: PackageSource?
    for case let shell? in managers.map(\.shell) where clusters == nil {
      clusters = await .installed(on: shell)
    }
    var source = try options.packages.source() ?? clusters
    if source == nil { source = await .installed(on: .local) }
    if source == nil { source = await .installed(on: machine) }
    guard let source else {
      throw CommandFailure(
        .error, "no packages were found; build them with deploy/package, and name them with --packages")
    }
    let offered = try await source.versions(for: machine, survey)
    let version = try Self.version(
      among: offered, installedOnManager: clusters?.version, releases: managers.map(\.node.version))
    let servers = try await servers()
    if runsTasks, survey.hasDocker { say("keeping its Docker") }
    var own: [String] = []
    if survey.version != version {
      say("getting Tercet \(version)")
      own = try await source.deliver(version, to: machine)
    }
    say("installing what it lacks of tercetd, \(servers.joined(separator: ", "))")
    try await machine.change(MachineScripts.install, "installing packages", servers + ["--"] + own)
  }

  /// The version for a new node.
  ///
  /// - Parameters:
  ///   - exact: the version of a manager's package, if it is known.
  ///   - releases: the managers' versions; none for a new cluster.
  /// - Throws: `CommandFailure` if none is the cluster's.
  static func version(among offered: [String], installedOnManager exact: String?, releases: [String]) throws
    -> String
  {
    let fitting = offered.first { version in
      exact.map { $0 == version }
        ?? (releases.isEmpty || releases.contains(PackageSource.release(of: version)))
    }
    guard let fitting else {
      throw CommandFailure(
        .error,
        "the cluster runs Tercet \(exact ?? releases.first ?? "?"), and the packages are \(offered.first ?? "?"); name the "
          + "cluster's own with --packages, or run `tercet machine upgrade` first")
    }
    return fitting
  }

  /// Debian's packages for the node's role.
  private func servers() async throws -> [String] {
    var names = ["ca-certificates"] + (options.worker ? [] : ["lego"])
    guard runsTasks else { return names }
    names += (survey.hasDocker ? [] : ["docker.io"]) + ["haproxy", "unbound", "dns-root-data"]
    names += ["conntrack", "iptables", "nftables"] + (options.varnish ? ["varnish", "varnish-modules"] : [])
    guard runsDatabases else { return names }
    // A secondary needs its primary's major version, which may not be the system's default.
    var majors: Set<Substring> = []
    if let client {
      for node in client.nodes where status?.databases.contains(where: { $0.primary == node.name }) == true {
        let programs = try? await client.inspect(node, probes: false, programs: true).programs
        majors.formUnion(
          (programs ?? []).filter { $0.name == "postgres" }.compactMap { $0.version?.prefix { $0 != "." } })
      }
    }
    return names + (majors.isEmpty ? ["postgresql"] : majors.sorted().map { "postgresql-\($0)" }) + [
      "pgbackrest"
    ]
  }
}
