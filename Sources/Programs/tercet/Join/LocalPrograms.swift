import APIDocuments
import Foundation
import Support

/// Finds the programs on this machine that Tercet can manage, and writes their sections of `tercetd.yaml`.
struct LocalPrograms {
  struct Found: Encodable, Equatable {
    var program: String
    /// The section, or nil if the program is not managed.
    var section: String?
    var remark: String
  }

  /// The command lines of the machine's own processes, without those in containers.
  var processes: [[String]]
  var environment: [String: String]
  /// A prefix for every path that is read.
  var root = ""

  static var onThisMachine: LocalPrograms {
    let files = FileManager.default
    func network(of process: String) -> String? {
      try? files.destinationOfSymbolicLink(atPath: "/proc/\(process)/ns/net")
    }
    func processSpace(of process: String) -> String? {
      try? files.destinationOfSymbolicLink(atPath: "/proc/\(process)/ns/pid")
    }
    let own = ((try? files.contentsOfDirectory(atPath: "/proc")) ?? []).filter { process in
      // Anybody can start a process with any command line, but not as a service's user or root.
      let owner = (try? files.attributesOfItem(atPath: "/proc/\(process)"))?[.ownerAccountID] as? NSNumber
      return Int(process) != nil && owner?.intValue ?? .max < 1_000
        && network(of: process) == network(of: "self")
        && processSpace(of: process) == processSpace(of: "self")
    }
    let lines = own.compactMap { try? String(contentsOfFile: "/proc/\($0)/cmdline", encoding: .utf8) }
    return LocalPrograms(
      processes: lines.map { $0.split(separator: "\0").map(String.init) },
      environment: ProcessInfo.processInfo.environment)
  }

  /// - Parameter dataDirectory: nil on a worker, which has no databases.
  func detect(node: String, dataDirectory: String?) -> [Found] {
    [docker, haproxy, dataDirectory.map(postgres), varnish(node: node)].compactMap(\.self)
  }

  var hasDocker: Bool { docker.section != nil }

  /// Whether HAProxy's configuration has listeners, which the cluster network would put an end to.
  var hasBusyHAProxy: Bool {
    let text = (try? String(contentsOfFile: root + haproxyFile, encoding: .utf8)) ?? ""
    return text.split(separator: "\n").contains { $0.split(whereSeparator: \.isWhitespace).first == "bind" }
  }

  private var haproxyFile: String {
    value(of: "-f", in: command(of: "haproxy") ?? []) ?? "/etc/haproxy/haproxy.cfg"
  }

  private var docker: Found {
    let named = environment["DOCKER_HOST"].flatMap {
      $0.hasPrefix("unix:///") ? String($0.dropFirst(7)) : nil
    }
    let socket = named ?? "/var/run/docker.sock"
    guard exists(socket) else {
      return Found(program: "Docker", remark: "not found; this node runs no tasks (apt install docker.io)")
    }
    return Found(program: "Docker", section: "docker: {socket: \(JSON.text(socket))}", remark: socket)
  }

  private var haproxy: Found {
    let command = command(of: "haproxy") ?? []
    let file = haproxyFile
    guard let text = try? String(contentsOfFile: root + file, encoding: .utf8) else {
      return Found(program: "HAProxy", remark: "not found; this node serves no ports (apt install haproxy)")
    }
    let master = value(of: "-S", in: command)?.prefix { $0 != "," } ?? "/run/haproxy-master.sock"
    let words = text.split(separator: "\n").map { $0.split(whereSeparator: \.isWhitespace) }
    let admin = words.first { $0.starts(with: ["stats", "socket"]) && $0.dropFirst(2).first?.first == "/" }?[
      2]
    let section = """
      haproxy:
        configuration: \(JSON.text(file))
        masterSocket: \(JSON.text(String(master)))
        adminSocket: \(JSON.text(String(admin ?? "/run/haproxy/admin.sock")))
      """
    return Found(program: "HAProxy", section: section, remark: "\(file), which Tercet will overwrite")
  }

  private func postgres(_ dataDirectory: String) -> Found {
    guard let version = DebianPostgres.defaultVersion(root: root) else {
      return Found(
        program: "Postgres", remark: "not found; this node holds no databases (apt install postgresql)")
    }
    let binaries = DebianPostgres.binaries(of: version)
    let data = dataDirectory + "-postgres"
    return Found(
      program: "Postgres",
      section: "postgres: {binaries: \(binaries), dataDirectory: \(JSON.text(data)), user: postgres}",
      remark: "version \(version), with its data in \(data)")
  }

  private func varnish(node: String) -> Found {
    guard let command = command(of: "varnishd") else {
      return Found(program: "Varnish", remark: "not running")
    }
    let listener = zip(command, command.dropFirst()).first { $0 == "-a" && $1.hasPrefix("tercet=") }?.1
    guard let http = listener?.dropFirst(7).prefix(while: { $0 != "," }),
      let cli = value(of: "-T", in: command),
      let secret = value(of: "-S", in: command)
    else {
      return Found(
        program: "Varnish",
        remark: "not managed without --varnish; see \(VarnishSetup.shippedDirectory)/README.md")
    }
    func endpoint(_ text: String) -> String {
      JSON.text(text.replacing(/^(localhost)?:/, with: "127.0.0.1:"))
    }
    let work = value(of: "-n", in: command).map { ", work: \(JSON.text($0))" } ?? ""
    return Found(
      program: "Varnish",
      section: "varnish: {name: \(JSON.text(node)), cli: \(endpoint(cli)), secret: \(JSON.text(secret)), "
        + "http: \(endpoint(String(http)))\(work)}", remark: "its command line at \(cli)")
  }

  private func exists(_ path: String) -> Bool { FileManager.default.fileExists(atPath: root + path) }

  private func command(of program: String) -> [String]? {
    processes.first { $0.first?.split(separator: "/").last == program[...] }
  }

  private func value(of option: String, in command: [String]) -> String? {
    zip(command, command.dropFirst()).first { $0.0 == option }?.1
  }
}
