import Cluster
import ClusterAuthority
import Foundation
import NodeNetwork
import ProgramRunner
import Raft

// Checks across keys, and checks against this machine.

extension DaemonConfiguration {
  /// Each listener needs an address and port of its own. A wildcard listener occupies its port on all
  /// addresses.
  func checkListeners(_ section: Section) {
    let listeners = [("operators", operators), ("peers", peers), ("zoneEndpoint", zoneEndpoint)]
    for (place, (key, listener)) in listeners.enumerated() where listener.port > 0 {
      guard let other = listeners[..<place].first(where: { $0.1.overlaps(listener) }) else { continue }
      // Report at a key that is in the file; the other listener may be a default.
      let second = section.has(key) ? key : other.0
      section.report(
        second,
        "\(section.name(key)) has the port \(listener.port) of \(section.name(other.0)); "
          + "give each an address and port of its own"
      )
    }
  }

  /// The peer port must match this manager's entry in `managers`, which the others dial.
  func checkPorts(_ root: Section) {
    guard let own = managers.firstIndex(where: { $0.node == id }), peers.port > 0 else { return }
    let named = managers[own].peersPort
    // At another address it may be a forwarded port.
    guard named != peers.port, peers.host == managers[own].address else { return }
    root.sections("managers")[own].report(
      "peers",
      "managers[\(own)].peers is \(named), but this manager listens for the others at port \(peers.port) "
        + "(listen.peers): give both the same, at all managers")
  }

  /// Managers silently ignore settings that a worker may not have, so they are rejected here, with an
  /// explanation.
  func checkWorker(_ root: Section) {
    if managers.isEmpty { root.report("managers", "a worker needs the list of managers") }
    if postgres != nil { root.report("postgres", "a worker holds no databases; remove the section") }
    if !labels.isEmpty {
      root.report("labels", "a worker cannot label itself; use `tercet node label \(name)`")
    }
    if let varnish, varnish.name != name {
      root.report("varnish", "a worker's varnish.name must be its own, \(name)")
    }
    if (try? credentials.identity) != .worker(cluster: cluster, id: id.rawValue, name: name) {
      root.report("certificates", "the certificate is not that of worker \(name) with this id; join again")
    }
  }

  /// Checks that certificate, key and authority match.
  func checkCredentials(_ root: Section) {
    let parts = [credentials.authorityPEM, credentials.certificatePEM, credentials.keyPEM]
    // A missing file or a certificate without an identity has been reported already.
    guard parts.allSatisfy({ !$0.isEmpty }), (try? credentials.identity) != nil,
      let section = root.section("certificates"), let misfit = credentials.misfit()
    else { return }
    report(
      section, of: misfit.part, "\(misfit.reason); restore the files that `tercet` wrote for this node")
  }

  /// Only for `--check`: at startup the machine's clock may not be set yet.
  func checkExpiry(_ root: Section) {
    guard let section = root.section("certificates"), let expiry = credentials.expiry() else { return }
    let remedy =
      switch expiry.part {
      case .authority:
        "set the clock if it is wrong; otherwise move to a new cluster, because an authority cannot be renewed"
      case .certificate, .key:
        "set the clock if it is wrong, or renew it: `tercet authority renew`. A manager that holds the authority's key does that when it starts"
      }
    report(section, of: expiry.part, "\(expiry.reason); \(remedy)")
  }

  /// The addresses that the node's servers listen on.
  var localAddresses: [String] {
    let all = [operators.host, peers.host, zoneEndpoint.host] + (postgres == nil ? [] : [bindAddress])
    return Set(all).subtracting(["0.0.0.0", "::", ""]).sorted()
  }

  /// A file from `tercet bootstrap` may be checked on any machine.
  private var hasRunHere: Bool {
    (try? FileManager.default.contentsOfDirectory(atPath: dataDirectory))?.isEmpty == false
  }

  /// Only for `--check`: at startup the interface may not be configured yet.
  func checkAddresses(_ root: Section) {
    guard hasRunHere else { return }
    for missing in localAddresses where !isLocalAddress(missing) {
      root.report(
        missing == address ? "address" : missing == bindAddress ? "bindAddress" : "listen",
        "no interface of this machine has the address \(missing); restore it, or run `tercet node move NEW_ADDRESS`"
      )
    }
  }

  var moveWarning: String? {
    guard hasRunHere,
      (try? CertificateDetails(pem: credentials.certificatePEM))?.covers(address: address) == false
    else { return nil }
    return
      "the node's certificate is for another address than \(address); complete the move with `tercet node move "
      + "\(address)`, and if the managers lack the authority's key, with "
      + "`tercet authority renew FILE --address \(address) --authority DIRECTORY`"
  }

  private func report(_ section: Section, of part: Credentials.Part, _ reason: String) {
    let (key, file) =
      switch part {
      case .authority: ("authority", certificateFiles.authority)
      case .certificate: ("certificate", certificateFiles.certificate)
      case .key: ("key", certificateFiles.key)
      }
    section.report(key, "certificates.\(key): \(file): \(reason)")
  }

  /// The Postgres user cannot traverse the manager's directory, so the databases must be outside it.
  func checkServersDirectory(_ root: Section) {
    guard let postgres, let section = root.section("postgres") else { return }
    let own = URL(fileURLWithPath: dataDirectory).standardizedFileURL.path
    let servers = URL(fileURLWithPath: postgres.dataDirectory).standardizedFileURL.path
    guard servers == own || servers.hasPrefix(own + "/") else { return }
    section.report(
      "dataDirectory",
      "\(section.name("dataDirectory")) must not be inside \(own), which only tercetd may enter: "
        + "name another, such as \(own)-postgres")
  }

  /// Only for `--check`: at startup the disk may not be mounted yet, and systemd should retry.
  func checkParentDirectories(_ root: Section) {
    checkDirectory(dataDirectory, root)
    if let postgres, let section = root.section("postgres") {
      checkDirectory(postgres.dataDirectory, section)
    }
  }

  /// A data directory is created at the first start, but its parent is not: that may be missing because its
  /// disk is not mounted.
  private func checkDirectory(_ path: String, _ section: Section) {
    let parent = URL(fileURLWithPath: path).deletingLastPathComponent().path
    guard !Self.isDirectory(parent), !FileManager.default.fileExists(atPath: path) else { return }
    section.report(
      "dataDirectory",
      "\(section.name("dataDirectory")): the parent directory \(parent) of \(path) does not exist; "
        + "create it, or mount its disk")
  }

  /// Checks programs and secret files. Sockets are not checked, because they appear when their server starts.
  func checkTools(_ root: Section) {
    checkPostgres(root)
    if let varnish, let section = root.section("varnish"), section.has("secret"),
      !FileManager.default.isReadableFile(atPath: varnish.secret)
    {
      section.report(
        "secret",
        "varnish.secret: \(varnish.secret) cannot be read; name the file that varnishd was given with -S")
    }
    // `/usr/sbin` is on the daemon's `PATH`, but may not be on the user's.
    if haproxy != nil, Program.find("haproxy", fallback: "/usr/sbin") == nil {
      root.report(
        "haproxy",
        "haproxy: the program is not on the search path; install it (on Debian: apt install haproxy)")
    }
  }

  private func checkPostgres(_ root: Section) {
    guard let postgres, let section = root.section("postgres") else { return }
    if getpwnam(postgres.user) == nil {
      section.report(
        "user",
        "postgres.user: there is no user \(postgres.user) on this machine; install Postgres, which creates postgres, "
          + "or name another")
    }
    let tools = [
      "postgres", "initdb", "pg_ctl", "pg_basebackup", "pg_rewind", "pg_controldata", "pg_waldump",
    ]
    guard let missing = tools.first(where: { !Self.isProgram("\(postgres.binaries)/\($0)") }) else { return }
    section.report(
      "binaries",
      "postgres.binaries: there is no program \(missing) in \(postgres.binaries); install Postgres 15 or later (on Debian: "
        + "apt install postgresql) or name the directory of its programs")
  }

  private static func isDirectory(_ path: String) -> Bool {
    var isDirectory: ObjCBool = false
    return FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory) && isDirectory.boolValue
  }

  private static func isProgram(_ path: String) -> Bool {
    var isDirectory: ObjCBool = false
    return FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory) && !isDirectory.boolValue
      && FileManager.default.isExecutableFile(atPath: path)
  }
}

extension DaemonConfiguration.Listener {
  fileprivate func overlaps(_ other: Self) -> Bool {
    let everywhere = ["0.0.0.0", "::"]
    return port == other.port
      && (host == other.host || everywhere.contains(host) || everywhere.contains(other.host))
  }
}
