package import Cluster

/// A program that a stack or the cluster needs on each node with that program's duty. Property names are the JSON keys.
public struct ProgramNeed: Hashable, Codable, Sendable {
  /// The program, as in `NodeInspection.Helper`.
  public var program: String
  /// The feature that needs the program, such as `the backups of database shop`.
  public var feature: String
  /// The oldest version that suffices; missing if any version does.
  public var minimumVersion: String?

  package init(_ program: HostProgram, from minimumVersion: String? = nil, for feature: String) {
    self.program = program.rawValue
    self.feature = feature
    self.minimumVersion = minimumVersion
  }

  /// A stack's needs in one zone, or in any for nil. Each node with Docker may have to restore a volume, and each
  /// manager to order a certificate.
  package static func all(of stack: Stack, inZone zone: String?) -> [Self] {
    stack.databases.compactMap { of($0, inZone: zone) } + (stack.volumes ?? []).compactMap { of($0) }
      + (stack.certificates ?? []).compactMap { of($0) } + ofRoutes(in: stack)
  }

  /// The need of a shared volume. It depends on the cluster which nodes have this need, so `all(of:inZone:)`
  /// lacks it: see `PlacementForecast.Sharing`.
  package static func sharedVolume(_ name: String) -> Self {
    Self(.juicefs, for: "the shared volume \(name)")
  }

  /// The need for the node that has the local files.
  package static func copy(intoSharedVolume name: String) -> Self {
    Self(.rsync, for: "the copy into shared volume \(name)")
  }

  private static let ordersOfRoutes = Self(.lego, for: "the certificates of routes")

  private static func ofRoutes(in stack: Stack) -> [Self] {
    let orders = stack.services.contains { service in
      let settings = service.routeTLS ?? RouteTLS()
      return settings.pair.isEmpty
        && service.routes.contains { settings.certificate(for: $0.host).directory != nil }
    }
    return orders ? [ordersOfRoutes] : []
  }

  /// The needs of all that is deployed, on one node.
  package static func all(in state: State, on node: NodeDescription) -> [Self] {
    var needs = state.databases.values.compactMap { of($0.specification, inZone: node.zone) }
    needs += state.volumes.values.compactMap { of($0.specification) }
    for need in state.certificates.values.compactMap({ of($0.specification) }) where !needs.contains(need) {
      needs.append(need)
    }
    for volume in state.sharedVolumes.values {
      let isHost = state.possibleHosts(of: volume).values.joined().contains(node.name)
      let copies = state.copyingNode(of: volume) == node.name
      if isHost || copies { needs.append(.sharedVolume(volume.name)) }
      if copies { needs.append(.copy(intoSharedVolume: volume.name)) }
    }
    if state.settings[.mailServer] != nil { needs.append(Self(.curl, for: "alerts by mail")) }
    guard let network = state.network, node.runsContainers else { return needs }
    let programs: [HostProgram] = [.unbound, .nftables, .iptables, .conntrack]
    return needs
      + (programs + (network.encryption == .off ? [] : [.wireguard])).map {
        Self($0, for: "the cluster network")
      }
  }

  private static func of(_ database: DatabaseSpecification, inZone zone: String?) -> Self? {
    guard let backup = database.backup, zone.map({ database.zones.contains($0) }) != false else { return nil }
    // pgBackRest's config/load.c refused such a name, even with path style.
    guard backup.bucket?.name.contains(".") != true else {
      return Self(.pgbackrest, from: "2.58", for: "the dots in the bucket name of database \(database.name)")
    }
    return Self(.pgbackrest, for: "the backups of database \(database.name)")
  }

  private static func of(_ volume: VolumeSpecification) -> Self? {
    volume.backup == nil ? nil : Self(.restic, for: "the backups of volume \(volume.name)")
  }

  private static func of(_ certificate: CertificateSpecification) -> Self? {
    guard certificate.directory != nil else { return nil }
    if certificate.isForRoute == true { return ordersOfRoutes }
    // Older versions call Hetzner's first DNS API, which is shut down.
    guard certificate.dns?.provider != "hetzner" else {
      return Self(.lego, from: "4.27", for: "the provider hetzner of certificate \(certificate.name)")
    }
    return Self(.lego, for: "the certificate \(certificate.name)")
  }
}

extension NodeInspection {
  /// One for each program that the node lacks or has too old. A node of an older version has none.
  package func shortfalls(for needs: [ProgramNeed]) -> [(message: String, remedy: String)] {
    missingPrograms(for: needs) + [missingMounts(for: needs)].compactMap(\.self)
  }

  private func missingMounts(for needs: [ProgramNeed]) -> (message: String, remedy: String)? {
    let volumes = needs.filter { $0.program == HostProgram.juicefs.rawValue }.map(\.feature)
    guard let mountObstacle, !volumes.isEmpty else { return nil }
    let parts = mountObstacle.split(separator: "; ")
    let cause = parts.dropLast().joined(separator: "; ")
    return ("\(node) cannot mount \(volumes.joined(separator: ", ")): \(cause)", String(parts.last ?? ""))
  }

  private func missingPrograms(for needs: [ProgramNeed]) -> [(message: String, remedy: String)] {
    (helpers ?? []).compactMap { helper -> (message: String, remedy: String)? in
      let unmet = needs.filter { $0.program == helper.name && !helper.meets($0) }
      guard let row = HostProgram(rawValue: helper.name)?.row, !unmet.isEmpty else { return nil }
      guard let need = unmet.first(where: { $0.minimumVersion != nil }), let minimum = need.minimumVersion
      else {
        return (
          "\(node) lacks \(row.title), which is needed for \(unmet.map(\.feature).joined(separator: ", "))",
          "run `tercet machine upgrade`, or `apt install \(row.packages.joined(separator: " "))` there"
        )
      }
      let has = helper.version.map { "has \(row.title) \($0)" } ?? "lacks \(row.title)"
      return (
        "\(node) \(has), and \(minimum) or later is needed for \(need.feature)",
        "install that from its makers, as a package or in /usr/local/bin"
      )
    }
  }
}

extension NodeInspection.Helper {
  /// An unknown version is reported on its own.
  fileprivate func meets(_ need: ProgramNeed) -> Bool {
    guard let version, let minimum = need.minimumVersion else { return isInstalled }
    return !ProgramVersion.precedes(version, minimum)
  }
}
