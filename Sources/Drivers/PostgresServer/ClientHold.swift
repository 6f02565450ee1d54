internal import Glibc

/// Keeps a primary from answering its clients, and ends no session.
///
/// It stops the sessions' processes, and the postmaster, whose new connections then wait in the kernel. A lock on a catalog
/// would do for those, but would reach the standby through the WAL and block its promotion.
struct ClientHold {
  private let data: String
  /// Only these processes are continued, because someone else may have stopped others.
  private var stopped: Set<pid_t> = []

  /// Takes over the hold of a guard that has died.
  init(data: String) {
    self.data = data
    guard let server = ServerProcess.running(in: data), !DatabaseDirectory.isMarkedAsStandby(data) else {
      return
    }
    stopped = Set(([server.pid] + sessions(of: server)).filter(Self.isStopped))
  }

  /// Call this at each step, because a connection from just before may have become a session.
  mutating func keep(on server: ServerProcess) {
    stop(server.pid)
    for pid in sessions(of: server) { stop(pid) }
  }

  mutating func release() {
    for pid in stopped { kill(pid, SIGCONT) }
    stopped = []
  }

  private func sessions(of server: ServerProcess) -> [pid_t] {
    server.children(in: data).filter { ProcessRole(title: ServerProcess.title(of: $0)) == .client }
  }

  private mutating func stop(_ pid: pid_t) {
    if !Self.isStopped(pid), kill(pid, SIGSTOP) == 0 { stopped.insert(pid) }
  }

  private static func isStopped(_ pid: pid_t) -> Bool {
    DurableFile.text("/proc/\(pid)/stat")?.contains(") T ") ?? false
  }
}
