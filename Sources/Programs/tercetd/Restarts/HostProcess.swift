import Cluster
import Foundation
import SharedMounts
import Support

/// A long-lived process that the node depends on. Postgres is not among them: its driver observes and restarts it.
struct HostProcess: Sendable {
  /// The programs, in the order of their restart. The raw values are part of the API.
  enum Program: String, CaseIterable {
    case containerd
    case shim = "containerd-shim"
    case dockerd
    case dockerProxy = "docker-proxy"
    case haproxy, varnishd, unbound
    case wireguard = "wireguard-go"
    case juicefs
    case tercetMount = "tercet-mount"
    case tercetGuard = "tercet-guard"
    case tercetd

    /// Returns nil for other programs, and for an Unbound, a JuiceFS or a shim that serves something else.
    init?(executable: String, arguments: @autoclosure () -> [String]) {
      let name = String(executable.split(separator: "/").last ?? "")
      guard let program = name.hasPrefix(Self.shim.rawValue) ? .shim : Self(rawValue: name) else {
        return nil
      }
      switch program {
      case .shim: guard arguments().contains("moby") else { return nil }
      case .unbound: guard arguments().last?.hasSuffix("/tercet.conf") == true else { return nil }
      case .wireguard: guard arguments().last == ClusterNetwork.tunnelDevice else { return nil }
      case .juicefs:
        guard arguments().contains(where: { $0.contains(SharedMountDriver.standardDirectory) }) else {
          return nil
        }
      case .tercetd, .tercetGuard, .tercetMount:
        let command = arguments().dropFirst().first ?? ""
        guard command == MountKeeper.command || command.hasPrefix("guard-") else { return nil }
        self = command == MountKeeper.command ? .tercetMount : .tercetGuard
        return
      case .containerd, .dockerd, .dockerProxy, .haproxy, .varnishd: break
      }
      self = program
    }
  }

  let pid: pid_t
  let program: Program
  /// The path under which the process was started.
  let executable: String
  let replacedFiles: [String]

  /// This process and those of the programs, without the ones in containers. It blocks.
  static func all(of programs: Set<Program>) -> [HostProcess] {
    let own = getpid()
    let namespaces = namespaces(of: "self")
    let names = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
    return names.compactMap { name -> HostProcess? in
      guard let pid = pid_t(name), let path = link("/proc/\(name)/exe").map(ReplacedFiles.original),
        let program = pid == own ? .tercetd : Program(executable: path, arguments: arguments(of: pid)),
        programs.contains(program), Self.namespaces(of: name) == namespaces,
        // Anybody can run a program of such a name, but not as root or a service's user.
        pid == own || owner(of: "/proc/\(name)") ?? .max < 1_000
      else { return nil }
      return HostProcess(pid: pid, program: program, executable: path, replacedFiles: ReplacedFiles.of(pid))
    }
  }

  var parent: pid_t? {
    let fields = contents(of: "/proc/\(pid)/stat").split(separator: ")").last?.split(separator: " ")
    return fields?.dropFirst().first.flatMap { pid_t($0) }
  }

  /// The systemd service that exists to run this program; nil if it was started in another way.
  var unit: String? { Self.unit(of: program, controlGroups: contents(of: "/proc/\(pid)/cgroup")) }

  /// - Parameter controlGroups: in the format of `/proc/PID/cgroup`.
  static func unit(of program: Program, controlGroups: String) -> String? {
    let words: [String] =
      switch program {
      // Docker starts a containerd of its own if it is given none.
      case .containerd: ["containerd", "docker"]
      case .dockerd: ["docker"]
      case .haproxy: ["haproxy"]
      case .varnishd: ["varnish"]
      case .tercetd: ["tercet"]
      case .shim, .dockerProxy, .unbound, .wireguard, .juicefs, .tercetMount, .tercetGuard: []
      }
    return controlGroups.split(separator: "\n").filter { $0.contains(":/system.slice/") }
      .compactMap { $0.split(separator: "/").first { $0.hasSuffix(".service") }.map(String.init) }
      .first { unit in words.contains { unit.contains($0) } }
  }

  /// Whether root may run the file that is now at its path: it is a service's, and only root can have put it there.
  var isSafeToRun: Bool {
    let parts = executable.split(separator: "/")
    return unit != nil
      && (0...parts.count).allSatisfy { count in
        // These are the attributes of a link itself, which everybody may write.
        let file = try? FileManager.default.attributesOfItem(
          atPath: "/" + parts.prefix(count).joined(separator: "/"))
        let mode = (file?[.posixPermissions] as? NSNumber)?.intValue ?? 0o777
        return (file?[.ownerAccountID] as? NSNumber)?.intValue == 0 && mode & 0o022 == 0
      }
  }

  private static func owner(of path: String) -> uid_t? {
    ((try? FileManager.default.attributesOfItem(atPath: path))?[.ownerAccountID] as? NSNumber)?.uint32Value
  }

  private static func namespaces(of process: String) -> [String?] {
    ["net", "pid"].map { link("/proc/\(process)/ns/\($0)") }
  }

  static func arguments(of pid: pid_t) -> [String] {
    contents(of: "/proc/\(pid)/cmdline").split(separator: "\0").map(String.init)
  }

  /// Reads a link without Foundation, which builds an error for each of the kernel's threads.
  private static func link(_ path: String) -> String? {
    withUnsafeTemporaryAllocation(of: CChar.self, capacity: Int(PATH_MAX) + 1) { buffer in
      guard let start = buffer.baseAddress else { return nil }
      let count = readlink(path, start, buffer.count - 1)
      guard count > 0 else { return nil }
      start[count] = 0
      return String(cString: start)
    }
  }
}
