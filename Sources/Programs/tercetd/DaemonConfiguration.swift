import Cluster
import ClusterAuthority
import Control
import Foundation
import Logging
import Monitoring
import NodeNetwork
import PostgresServer
import Raft
import ZoneEndpoint

/// The daemon's configuration file, read and checked.
struct DaemonConfiguration: Sendable {
  var cluster: String
  var name: String
  var id: NodeID
  /// Whether it joins a cluster that exists.
  var isJoining: Bool
  var isWorker: Bool
  var zone: String
  /// Where others reach the node.
  var address: String
  /// That of its interface. It differs from `address` behind NAT.
  var bindAddress: String
  var dataDirectory: String
  var labels: [Setting]
  var operators: Listener
  var peers: Listener
  var zoneEndpoint: Listener
  var allowed: NetworkList
  /// The networks that may purge at the zone endpoint; nil for all of `allowed`.
  var purgers: NetworkList?
  var credentials: Credentials
  var certificateFiles: CertificateFiles
  var managers: [ManagerMember]
  var docker: Docker?
  var postgres: Postgres?
  var varnish: Varnish?
  /// The secret of Varnish in containers.
  var cacheSecret: String?
  var purge: Purge
  var haproxy: HAProxy?
  var outside: OutsideProbe.Configuration?
  /// The cluster network that the founding manager enables.
  var initialNetwork: NetworkSettings?
  var monitoring: Receivers
  var raft: Settings
  var control: ControlSettings
  var logLevel: Logger.Level

  /// The silence after which the other nodes consider this one lost.
  var lostAfter: Swift.Duration { .milliseconds(control.nodeLostAfter.milliseconds) }

  struct Listener: Sendable {
    var host: String
    var port: Int
  }

  struct CertificateFiles: Sendable {
    var authority: String
    var certificate: String
    var key: String
    /// To be imported if the log lacks it.
    var authorityKey: String?
  }

  struct Docker: Sendable {
    var socket: String
    /// How long an unused image that Tercet fetched is kept; 0 is for ever.
    var imageRetentionSeconds: Int
    /// The budget for the logs of ended tasks.
    var endedTaskLogBytes: Int
  }

  struct Postgres: Sendable {
    var binaries: String
    var otherBinaries: [String]
    var dataDirectory: String
    var user: String
    /// Nil when the servers use the manager's.
    var certificate: PostgresCertificate?
  }

  struct Varnish: Sendable {
    var name: String
    var commandLine: Listener
    var secret: String
    var http: Listener
    /// The directory of the instance (`varnishd -n`), if it is not the usual one.
    var work: String?
  }

  struct Purge: Sendable {
    var sites = PurgeSites()
    var headers: [String] = []
    var maximumStaleness = Duration.seconds(30)
  }
}

extension DaemonConfiguration {
  /// Reads a file and the certificates that it names.
  ///
  /// - Parameter isChecked: whether missing programs and secrets are errors. At startup they are not: the
  ///   manager runs, and the status shows what its node cannot do.
  /// - Throws: every error with its line.
  static func read(file: String, isChecked: Bool = false) throws(ConfigurationError) -> DaemonConfiguration {
    guard let data = FileManager.default.contents(atPath: file) else {
      throw ConfigurationError(diagnostics: [
        "\(file): error: cannot be read; name another file with --configuration"
      ])
    }
    guard let text = String(data: data, encoding: .utf8) else {
      throw ConfigurationError(diagnostics: ["\(file): error: is not text in UTF-8"])
    }
    let directory = URL(fileURLWithPath: file).deletingLastPathComponent().path
    return try parse(text, file: file, directory: directory, isChecked: isChecked)
  }

  static func parse(
    _ text: String, file: String, directory: String, isChecked: Bool
  ) throws(ConfigurationError) -> DaemonConfiguration {
    let (root, diagnostics) = try Section.root(of: text, file: file)
    root.expect([
      "cluster", "node", "id", "joining", "zone", "address", "dataDirectory", "labels", "listen",
      "certificates",
      "managers",
      "zoneEndpoint", "purge", "docker", "postgres", "varnish", "caches", "haproxy", "outside", "timings",
      "log",
      "monitoring", "role", "initialNetwork", "bindAddress",
    ])
    let listen = root.section("listen")
    listen?.expect(["operators", "peers", "zoneEndpoint"])
    let address = root.address("address")
    let bindAddress = root.has("bindAddress") ? root.address("bindAddress") : address
    if bindAddress.contains(":") != address.contains(":") {
      root.report("bindAddress", "bindAddress must have the IP version of address, \(address)")
    }
    func listener(_ key: String, _ port: Int) -> Listener {
      guard let listen, listen.has(key) else { return Listener(host: bindAddress, port: port) }
      let (host, port) = listen.endpoint(key)
      return Listener(host: host, port: port)
    }
    let files = certificateFiles(root, directory: directory)
    let timings = readTimings(root)
    let networks = networks(root)
    let isWorker = root.choice("role", [("manager", false), ("worker", true)], default: false)
    let ids = isWorker ? Int(NodeID.firstWorker)...Int(NodeID.firstWorker) * 2 : 1...1_000_000
    let configuration = DaemonConfiguration(
      cluster: root.text("cluster"), name: readName(root, "node"),
      id: NodeID(UInt64(root.integer("id", in: ids))),
      isJoining: root.choice("joining", [("yes", true), ("no", false)], default: false), isWorker: isWorker,
      zone: readName(root, "zone"),
      address: address, bindAddress: bindAddress,
      dataDirectory: root.text("dataDirectory"), labels: labels(root), operators: listener("operators", 7443),
      peers: listener("peers", 7444), zoneEndpoint: listener("zoneEndpoint", 7480), allowed: networks.allowed,
      purgers: networks.purgers,
      credentials: credentials(files, root), certificateFiles: files, managers: managers(root),
      docker: docker(root), postgres: postgres(root, beside: files, directory: directory),
      varnish: varnish(root),
      cacheSecret: cacheSecret(root), purge: purge(root), haproxy: root.section("haproxy").map(HAProxy.init),
      outside: root.section("outside").map(OutsideProbe.Configuration.init),
      initialNetwork: initialNetwork(root),
      monitoring: root.section("monitoring").map { Receivers($0, directory: directory) } ?? Receivers(),
      raft: timings.raft, control: timings.control, logLevel: logLevel(root))
    isWorker ? configuration.checkWorker(root) : configuration.checkMembership(root)
    configuration.checkCredentials(root)
    configuration.checkListeners(listen ?? root)
    configuration.checkPorts(root)
    let complete = configuration.withPaths(from: directory)
    complete.checkServersDirectory(root)
    complete.checkPostgresCertificate(root, checksExpiry: isChecked)
    if isChecked {
      complete.checkParentDirectories(root)
      complete.checkTools(root)
      complete.checkExpiry(root)
      complete.checkAddresses(root)
    }
    try diagnostics.throwIfAny()
    return complete
  }

  /// Relative paths start from the configuration's own directory.
  private func withPaths(from directory: String) -> DaemonConfiguration {
    func absolute(_ path: String) -> String { path.hasPrefix("/") ? path : "\(directory)/\(path)" }
    var result = self
    result.dataDirectory = absolute(dataDirectory)
    result.postgres?.dataDirectory = absolute(postgres?.dataDirectory ?? "")
    result.varnish?.secret = absolute(varnish?.secret ?? "")
    result.varnish?.work = varnish?.work.map(absolute)
    result.cacheSecret = cacheSecret.map(absolute)
    result.haproxy?.configuration = absolute(haproxy?.configuration ?? "")
    result.haproxy?.masterSocket = absolute(haproxy?.masterSocket ?? "")
    result.haproxy?.adminSocket = absolute(haproxy?.adminSocket ?? "")
    return result
  }

  private func checkMembership(_ root: Section) {
    guard let own = managers.first(where: { $0.node == id }) else {
      root.report("id", "id \(id.rawValue) is not among the managers")
      return
    }
    if own.name != name || own.zone != zone {
      root.report(
        "node", "managers names \(own.name) in zone \(own.zone) for id \(id.rawValue), not \(name) in \(zone)"
      )
    }
    if Set(managers.map(\.id)).count < managers.count || Set(managers.map(\.name)).count < managers.count {
      root.report("managers", "two managers have the same id or name")
    }
    guard case .manager(let certified, let node, let certifiedName)? = try? credentials.identity else {
      root.report("certificates", "the certificate is not that of a manager")
      return
    }
    if certified != cluster || node != id.rawValue || certifiedName != name {
      root.report(
        "certificates",
        "the certificate is that of manager \(certifiedName) (id \(node)) of cluster \(certified)")
    }
  }

  private static func readName(_ section: Section, _ key: String) -> String {
    let name = section.text(key)
    if !name.isEmpty, !isValidName(name) {
      section.report(key, "\(key) must be 1 to 63 letters, digits, -, _ or ., not \(name)")
    }
    return name
  }

  private static func initialNetwork(_ root: Section) -> NetworkSettings? {
    guard let section = root.section("initialNetwork") else { return nil }
    section.expect(["range", "mtu"])
    var settings = NetworkSettings()
    settings.range = section.text("range", default: settings.range)
    settings.mtu = section.integer("mtu", in: 576...8_950, default: settings.mtu)
    if let reason = settings.error { section.report("range", "initialNetwork: \(reason)") }
    return settings
  }

  private static func labels(_ root: Section) -> [Setting] {
    let labels = root.texts("labels").map { text in
      let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        .map { String($0.drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed()) }
      return Setting(parts[0], parts.count > 1 ? parts[1] : "")
    }.sorted()
    for (one, other) in zip(labels, labels.dropFirst()) where one.name == other.name {
      root.report("labels", "labels: \(one.name) is given twice")
    }
    return labels
  }

  private static func networks(_ root: Section) -> (allowed: NetworkList, purgers: NetworkList?) {
    guard let zoneEndpoint = root.section("zoneEndpoint") else { return (NetworkList([]), nil) }
    zoneEndpoint.expect(["allow", "purge"])
    let allowed = networks(zoneEndpoint, "allow")
    guard zoneEndpoint.has("purge") else { return (allowed, nil) }
    let purgers = networks(zoneEndpoint, "purge")
    if let outside = purgers.firstOutside(allowed) {
      let purgeKey = zoneEndpoint.name("purge")
      let allowKey = zoneEndpoint.name("allow")
      zoneEndpoint.report("purge", "\(purgeKey): \(outside) is not within \(allowKey); add it there")
    }
    return (allowed, purgers)
  }

  private static func networks(_ zoneEndpoint: Section, _ key: String) -> NetworkList {
    do {
      return try NetworkList(parsing: zoneEndpoint.texts(key))
    } catch {
      zoneEndpoint.report(key, "\(zoneEndpoint.name(key)): \(error)")
      return NetworkList([])
    }
  }

  private static func certificateFiles(_ root: Section, directory: String) -> CertificateFiles {
    guard let section = root.section("certificates") else {
      root.report("certificates", "the key certificates is missing")
      return CertificateFiles(authority: "", certificate: "", key: "")
    }
    section.expect(["authority", "certificate", "key", "authorityKey"])
    func path(_ key: String) -> String {
      let text = section.text(key)
      return text.hasPrefix("/") || text.isEmpty ? text : "\(directory)/\(text)"
    }
    return CertificateFiles(
      authority: path("authority"), certificate: path("certificate"), key: path("key"),
      authorityKey: section.has("authorityKey") ? path("authorityKey") : nil)
  }

  private static func credentials(_ files: CertificateFiles, _ root: Section) -> Credentials {
    func contents(_ file: String) -> String {
      guard !file.isEmpty else { return "" }
      guard let text = try? String(contentsOfFile: file, encoding: .utf8) else {
        root.report(
          "certificates", "\(file) cannot be read; restore the files that `tercet` wrote for this node")
        return ""
      }
      return text
    }
    return Credentials(
      authorityPEM: contents(files.authority), certificatePEM: contents(files.certificate),
      keyPEM: contents(files.key))
  }

  private static func managers(_ root: Section) -> [ManagerMember] {
    root.sections("managers").map { entry in
      entry.expect(["name", "id", "zone", "address", "peers", "operators"])
      return ManagerMember(
        id: UInt64(entry.integer("id", in: 1...1_000_000)), name: readName(entry, "name"),
        zone: readName(entry, "zone"), address: entry.address("address"),
        peersPort: entry.integer("peers", in: 1...65_535, default: 7444),
        operatorsPort: entry.integer("operators", in: 1...65_535, default: 7443))
    }
  }

  private static func docker(_ root: Section) -> Docker? {
    guard let section = root.section("docker") else { return nil }
    section.expect(["socket", "imageRetentionSeconds", "endedTaskLogBytes"])
    let socket = section.text("socket", default: "/var/run/docker.sock")
    if !socket.isEmpty, !socket.hasPrefix("/") {
      let path = socket.firstIndex(of: "/").map { socket[$0...].drop { $0 == "/" } } ?? "var/run/docker.sock"
      section.report(
        "socket",
        "docker.socket must be an absolute path, not \(socket): write the path alone, such as /\(path)")
    }
    let retention = section.integer("imageRetentionSeconds", in: 0...31_536_000, default: 86_400)
    let logBytes = section.integer("endedTaskLogBytes", in: (4 << 20)...(64 << 30), default: 1 << 30)
    return Docker(socket: socket, imageRetentionSeconds: retention, endedTaskLogBytes: logBytes)
  }

  private static func postgres(_ root: Section, beside files: CertificateFiles, directory: String)
    -> Postgres?
  {
    guard let section = root.section("postgres") else { return nil }
    section.expect(["binaries", "otherBinaries", "dataDirectory", "user", "certificate", "key"])
    let others = section.has("otherBinaries") ? section.texts("otherBinaries") : ["/usr/lib/postgresql/*/bin"]
    if let relative = others.first(where: { !$0.hasPrefix("/") }) {
      section.report("otherBinaries", "postgres.otherBinaries must be absolute paths, not \(relative)")
    }
    return Postgres(
      binaries: section.text("binaries", default: PostgresServer.Configuration.defaultBinaries),
      otherBinaries: others,
      dataDirectory: section.text("dataDirectory"), user: section.text("user", default: "postgres"),
      certificate: PostgresCertificate(section, beside: files, directory: directory))
  }

  private static func varnish(_ root: Section) -> Varnish? {
    guard let section = root.section("varnish") else { return nil }
    section.expect(["name", "cli", "secret", "http", "work"])
    let cli = section.endpoint("cli")
    let http = section.endpoint("http")
    return Varnish(
      name: readName(section, "name"), commandLine: Listener(host: cli.host, port: cli.port),
      secret: section.text("secret"), http: Listener(host: http.host, port: http.port),
      work: section.has("work") ? section.text("work") : nil)
  }

  private static func cacheSecret(_ root: Section) -> String? {
    guard let section = root.section("caches") else { return nil }
    section.expect(["secret"])
    return section.text("secret")
  }

  private static func purge(_ root: Section) -> Purge {
    guard let section = root.section("purge") else { return Purge() }
    section.expect(["sites", "hosts", "headers", "maximumStalenessSeconds"])
    var sites = PurgeSites(all: section.texts("sites"))
    for text in section.texts("hosts") {
      let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
      guard parts.count == 2, !parts[0].isEmpty, !parts[1].isEmpty else {
        section.report("hosts", "purge.hosts: '\(text)' should be HOST=SITE, such as plone=www.example.org")
        continue
      }
      sites.byHost[parts[0].lowercased(), default: []].append(String(parts[1]))
    }
    let named = sites.all + section.texts("hosts")
    if let bad = named.first(where: { $0.isEmpty || $0.contains { " /#?".contains($0) } }) {
      section.report(
        "sites", "purge: '\(bad)' is not a host; write it as browsers send it, like www.example.org")
    }
    let headers = section.texts("headers")
    if let diagnostic = PurgeHeaders.diagnostic(ofList: headers) {
      section.report("headers", "purge.headers: \(diagnostic)")
    }
    return Purge(
      sites: sites, headers: headers.map { $0.lowercased() },
      maximumStaleness: .seconds(section.integer("maximumStalenessSeconds", in: 1...86_400, default: 30)))
  }

  private static func logLevel(_ root: Section) -> Logger.Level {
    guard let section = root.section("log") else { return .info }
    section.expect(["level"])
    return section.choice("level", Logger.Level.allCases.map { ("\($0)", $0) }, default: .info)
  }

  private static func readTimings(_ root: Section) -> (raft: Settings, control: ControlSettings) {
    var control = ControlSettings()
    guard let section = root.section("timings") else { return (.standard, control) }
    section.expect([
      "heartbeatMilliseconds", "electionMinimumMilliseconds", "electionMaximumMilliseconds",
      "nodeLostMilliseconds",
      "databaseFailoverMilliseconds", "databaseGraceSeconds", "databaseFlapHoldSeconds", "rebalanceSeconds",
      "databaseOutsideSeconds",
    ])
    func milliseconds(_ key: String, _ fallback: Duration) -> Duration {
      .milliseconds(section.integer(key, in: 1...3_600_000, default: fallback.milliseconds))
    }
    control.nodeLostAfter = milliseconds("nodeLostMilliseconds", control.nodeLostAfter)
    control.databaseFailoverAfter = milliseconds(
      "databaseFailoverMilliseconds", control.databaseFailoverAfter)
    control.overridesNodeLost = section.has("nodeLostMilliseconds")
    control.overridesFailover = section.has("databaseFailoverMilliseconds")
    control.databaseManagerGrace = .seconds(
      section.integer("databaseGraceSeconds", in: 0...3_600, default: 30))
    control.databaseFlapHoldLimit = .seconds(
      section.integer("databaseFlapHoldSeconds", in: 0...3_600, default: 30))
    control.databaseOutsideAfter = .seconds(
      section.integer("databaseOutsideSeconds", in: 1...86_400, default: 10))
    control.rebalanceAfter = .seconds(section.integer("rebalanceSeconds", in: 0...86_400, default: 30))
    if control.nodeLostAfter < .seconds(1) {
      section.report(
        "nodeLostMilliseconds",
        "timings.nodeLostMilliseconds must be at least 1000: nodes report twice a second")
    }
    let standard = Settings.standard
    let heartbeat = milliseconds("heartbeatMilliseconds", standard.heartbeatInterval)
    if control.databaseFailoverAfter.milliseconds < 3 * heartbeat.milliseconds {
      section.report(
        "databaseFailoverMilliseconds",
        "timings.databaseFailoverMilliseconds must be at least three heartbeats, \(3 * heartbeat.milliseconds)"
      )
    }
    let minimum = milliseconds("electionMinimumMilliseconds", standard.electionTimeout.lowerBound)
    let maximum = milliseconds("electionMaximumMilliseconds", standard.electionTimeout.upperBound)
    guard minimum < maximum else {
      section.report(
        "electionMaximumMilliseconds", "timings.electionMaximumMilliseconds must be above the minimum")
      return (standard, control)
    }
    do {
      let raft = try Settings(
        heartbeatInterval: heartbeat,
        electionTimeout: minimum...maximum)
      return (raft, control)
    } catch {
      root.report("timings", "timings: \(error)")
      return (standard, control)
    }
  }
}
