import APIClient
import APIDocuments
import Cluster

extension MachineAddition {
  func install(beside managers: [Manager]) async throws {
    var clusters: PackageSource?
    for case let shell? in managers.map(\.shell) {
      guard let found = await PackageSource.installed(on: shell) else { continue }
      clusters = found
      if case .installed(_, _, let architecture) = found, architecture == survey.facts["architecture"] {
        break
      }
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
      among: offered, installedOnManager: clusters?.installedVersion, releases: managers.map(\.node.version))
    let programs = HostProgram.all(
      isManager: !options.worker, runsTasks: runsTasks, runsDatabases: runsDatabases,
      runsCache: runsTasks && options.varnish
    ).filter { $0 != .docker || !survey.hasDocker }
    let postgres = await postgresPackages()
    if runsTasks, survey.hasDocker { say("keeping its Docker") }
    var own: [String] = []
    if survey.version != version {
      say("getting Tercet \(version)")
      own = try await source.deliver(version, to: machine, survey)
    }
    say("installing what it lacks of tercetd, \(programs.map(\.row.title).joined(separator: ", "))")
    let requests = programs.map { $0.request(packages: $0 == .postgres ? postgres : nil) }
    try await machine.change(.installMissing, "installing packages", requests + ["--"] + own)
    if runsTasks, let version = try await source.installJuiceFS(on: machine, survey) {
      say("installed JuiceFS \(version)")
    }
    try await machine.change(.excludeServers, "excluding the servers from unattended upgrades", [])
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

  /// A secondary needs its primary's major version, which may not be the system's default. Nil if any does.
  private func postgresPackages() async -> [String]? {
    guard runsDatabases, let client else { return nil }
    var majors: Set<Substring> = []
    for node in client.nodes where status?.databases.contains(where: { $0.primary == node.name }) == true {
      let programs = try? await client.inspect(node, probes: false, programs: true).programs
      majors.formUnion(
        (programs ?? []).filter { $0.name == "postgres" }.compactMap { $0.version?.prefix { $0 != "." } })
    }
    return majors.isEmpty ? nil : majors.sorted().map { "postgresql-\($0)" }
  }
}
