internal import Cluster
internal import Quantities
import Spelling

/// Values that the Docker engine or its runtime refuses when a container is created or started. Found here, they fail
/// the deployment before anything changes. Each reader returns nil after an error at the element.
enum EngineRules {
  static let minimumMemoryBytes: Int64 = 6 << 20
  /// The kernel's smallest quota is 1 ms, and Docker's period is 100 ms.
  static let minimumNanoCPUs: Int64 = 10_000_000

  static func isAddress(_ text: String) -> Bool { IPAddress(text) != nil }

  static func withoutBrackets(_ text: String) -> String {
    text.first == "[" && text.last == "]" ? String(text.dropFirst().dropLast()) : text
  }

  /// A path without `.`, `..` and repeated slashes.
  static func cleaned(_ path: String) -> String {
    var parts: [Substring] = []
    for part in path.split(separator: "/") where part != "." {
      if part == ".." { _ = parts.popLast() } else { parts.append(part) }
    }
    return "/" + parts.joined(separator: "/")
  }

  static func isMountTarget(_ path: String, at element: Element) -> Bool {
    if !path.hasPrefix("/") {
      element.error("the container's path `\(path)` is not absolute", remedy: "begin it with a slash")
    } else if cleaned(path) == "/" {
      element.error("nothing can be mounted at the container's root", remedy: "name a directory below it")
    }
    return path.hasPrefix("/") && cleaned(path) != "/"
  }

  static func workingDirectory(_ element: Element) -> String? {
    checked(element, "is not an absolute path", remedy: "begin it with a slash") { $0.hasPrefix("/") }
  }

  static func hostname(_ element: Element) -> String? {
    checked(element, "is longer than a host name's 64 bytes") {
      TaskTemplate.withoutPlaceholders($0).utf8.count <= 64
    }
  }

  static func nameServer(_ element: Element) -> String? {
    checked(element, "is not an IP address") { isAddress(String($0.prefix { $0 != "%" })) }
  }

  static func signal(_ element: Element) -> String? {
    checked(element, "is not a signal", remedy: "write a name such as SIGTERM, or a number") { text in
      if let number = Int(text) { return (1...64).contains(number) }
      let name = text.uppercased().trimmingPrefix("SIG")
      return signals.contains(name) || (1...15).contains { name == "RTMIN+\($0)" || name == "RTMAX-\($0)" }
    }
  }

  static func capability(_ element: Element) -> String? {
    checked(element, "is not a Linux capability", remedy: "write a name such as NET_ADMIN, or ALL") {
      capabilities.contains($0.uppercased().trimmingPrefix("CAP_"))
    }
  }

  static func securityOption(_ element: Element) -> String? {
    let remedy =
      "write no-new-privileges, apparmor=PROFILE, label=OPTION, seccomp=unconfined, or seccomp= with the profile's JSON"
    return checked(element, "is not a security option of the engine", remedy: remedy) { text in
      let sign: Character = text.contains("=") ? "=" : ":"
      let parts = text.split(separator: sign, maxSplits: 1)
      guard parts.count == 2 else {
        return ["no-new-privileges", "writable-cgroups", "disable"].contains(text)
      }
      return switch parts[0] {
      case "label", "apparmor": true
      case "seccomp": ["unconfined", "builtin"].contains(parts[1]) || parts[1].contains("{")
      case "no-new-privileges", "writable-cgroups": isBoolean(parts[1])
      default: false
      }
    }
  }

  /// Reads `/path` or `/path:option,option`.
  static func temporaryFilesystem(_ element: Element) -> String? {
    guard let text = element.optionalText() else { return nil }
    let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
    for option in parts.dropFirst().flatMap({ $0.split(separator: ",") }) {
      let (name, value) = String(option).assignment
      guard !(value == nil ? mountFlags : temporaryOptions).contains(name[...]) else { continue }
      element.error(
        "`\(option)` is not an option of tmpfs", remedy: "write options such as size=64m, mode=1777 or noexec"
      )
    }
    return isMountTarget(String(parts[0]), at: element) ? text : nil
  }

  static func checkSysctl(_ element: Element, _ sysctl: Setting) {
    let name = sysctl.name.replacing("/", with: ".")
    guard !namespacedSysctls.contains(name[...]),
      !["net.", "fs.mqueue.", "user."].contains(where: name.hasPrefix)
    else { return }
    element.error(
      "`\(sysctl.name)` cannot be set for one container", remedy: "set it on the nodes, in /etc/sysctl.d")
  }

  static func check(_ limit: Ulimit, at element: Element) {
    if !limits.contains(limit.name.lowercased()[...]) {
      let near = Suggestion.nearest(to: limit.name, among: limits.sorted().map(String.init))
      element.error("`\(limit.name)` is not a resource limit", remedy: near.map { "did you mean `\($0)`?" })
    } else if UInt64(bitPattern: limit.soft) > UInt64(bitPattern: limit.hard) {
      element.error("the soft limit is above the hard limit")
    }
  }

  /// Only Docker's two file drivers are checked: the others' options depend on the engine and its plugins.
  static func checkLogOption(_ element: Element, _ option: Setting, driver: String) {
    guard ["json-file", "local"].contains(driver) else { return }
    guard logOptions.contains(option.name[...]) else {
      let near = Suggestion.nearest(to: option.name, among: logOptions.sorted().map(String.init))
      return element.error(
        "`\(option.name)` is not an option of the log driver `\(driver)`",
        remedy: near.map { "did you mean `\($0)`?" })
    }
    let isValid =
      switch option.name {
      case "max-size", "max-buffer-size": (try? DockerSize.bytes(option.value)) ?? 0 > 0
      case "max-file": Int(option.value) ?? 0 > 0
      case "compress": isBoolean(option.value[...])
      case "mode": ["", "blocking", "non-blocking"].contains(option.value)
      default: true
      }
    if !isValid { element.error("`\(option.value)` is not a valid value of `\(option.name)`") }
  }

  static func checkLocalVolume(_ options: [Setting], at element: Element) {
    for option in options where !["type", "o", "device", "size"].contains(option.name) {
      element.error(
        "`\(option.name)` is not an option of the `local` driver",
        remedy: "its options are type, device, o and size")
    }
    let given = ["type", "device", "o"].filter { options[$0] != nil }
    if !given.isEmpty, let missing = ["type", "device"].first(where: { !given.contains($0) }) {
      element.error(
        "the `local` driver also needs the option `\(missing)`",
        remedy: "for a directory of the node, write {type: none, o: bind, device: /path}")
    }
  }

  private static func checked(
    _ element: Element, _ problem: String, remedy: String? = nil, isValid: (String) -> Bool
  ) -> String? {
    guard let text = element.optionalText() else { return nil }
    if isValid(text) { return text }
    element.error("`\(text)` \(problem)", remedy: remedy)
    return nil
  }

  private static func isBoolean(_ text: Substring) -> Bool {
    ["1", "t", "true", "0", "f", "false"].contains(text.lowercased())
  }

  private static func words(_ text: String) -> Set<Substring> {
    Set(text.split(whereSeparator: \.isWhitespace))
  }

  private static let signals = words(
    """
    ABRT ALRM BUS CHLD CLD CONT FPE HUP ILL INT IO IOT KILL PIPE POLL PROF PWR QUIT SEGV STKFLT STOP SYS TERM TRAP
    TSTP TTIN TTOU URG USR1 USR2 VTALRM WINCH XCPU XFSZ RTMIN RTMAX
    """)

  private static let capabilities = words(
    """
    ALL AUDIT_CONTROL AUDIT_READ AUDIT_WRITE BLOCK_SUSPEND BPF CHECKPOINT_RESTORE CHOWN DAC_OVERRIDE
    DAC_READ_SEARCH FOWNER FSETID IPC_LOCK IPC_OWNER KILL LEASE LINUX_IMMUTABLE MAC_ADMIN MAC_OVERRIDE MKNOD
    NET_ADMIN NET_BIND_SERVICE NET_BROADCAST NET_RAW PERFMON SETFCAP SETGID SETPCAP SETUID SYSLOG SYS_ADMIN
    SYS_BOOT SYS_CHROOT SYS_MODULE SYS_NICE SYS_PACCT SYS_PTRACE SYS_RAWIO SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG
    WAKE_ALARM
    """)

  private static let limits = words(
    "as core cpu data fsize locks memlock msgqueue nice nofile nproc rss rtprio rttime sigpending stack")

  private static let namespacedSysctls = words(
    """
    kernel.domainname kernel.msgmax kernel.msgmnb kernel.msgmni kernel.sem kernel.shmall kernel.shmmax
    kernel.shmmni kernel.shm_rmid_forced
    """)

  private static let mountFlags = words(
    """
    defaults ro rw suid nosuid dev nodev exec noexec sync async dirsync remount mand nomand atime noatime diratime
    nodiratime bind rbind unbindable runbindable private rprivate shared rshared slave rslave relatime norelatime
    strictatime nostrictatime
    """)

  private static let temporaryOptions = words("size mode uid gid nr_inodes nr_blocks mpol")

  private static let logOptions = words(
    """
    max-size max-file compress labels labels-regex env env-regex tag mode max-buffer-size cache-disabled
    cache-max-size cache-max-file cache-compress
    """)
}
