import Glibc

extension UlimitBody {
  /// The limit of a container that sets none. It would inherit containerd's, which is a million or more up to
  /// Docker 28, and 1,024 from Docker 29 (moby/moby#51485).
  static let openFiles = UlimitBody(name: "nofile", soft: openFileLimit, hard: openFileLimit)

  /// systemd's default hard limit, if this machine grants it. In a system container no process may raise its limit, and
  /// a container that asked for more would not start.
  private static let openFileLimit: Int64 = {
    let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
    let desired = rlim_t(524_288)
    var own = rlimit()
    getrlimit(resource, &own)
    var raised = rlimit(rlim_cur: own.rlim_cur, rlim_max: max(desired, own.rlim_max))
    guard setrlimit(resource, &raised) == 0 else { return Int64(min(desired, own.rlim_max)) }
    setrlimit(resource, &own)
    return Int64(desired)
  }()
}
