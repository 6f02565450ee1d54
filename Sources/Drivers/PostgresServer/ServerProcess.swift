package import Glibc

/// A running postmaster, known by the `postmaster.pid` of its data directory.
package struct ServerProcess: Hashable, Sendable {
  package var pid: pid_t
  /// Seconds since 1970 by the server's clock: tells two servers of one pid apart.
  var started: String
  var port: String
  var socketDirectory: String
  /// `starting`, `stopping`, `ready`, `standby` (recovering, no connections yet); empty while it comes up.
  /// `converting` is this driver's word for a server that is ready, but only for `pg_upgrade`.
  package var status: String

  /// The postmaster of a data directory; nil when none runs. The pid in the file may long belong to another
  /// process: only one that works in this very directory is taken.
  package static func running(in dataDirectory: String) -> ServerProcess? {
    guard let text = DurableFile.text(dataDirectory + "/postmaster.pid") else { return nil }
    let lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
    guard let pid = lines.first.flatMap({ pid_t($0) }), pid > 1, isPostgres(pid),
      works(pid, in: dataDirectory)
    else {
      return nil
    }
    func line(_ index: Int) -> String {
      index < lines.count ? String(lines[index].trimmingSuffix(while: { $0 == " " })) : ""
    }
    let isConverting = line(7) == "ready" && line(4).hasSuffix("/" + DatabaseDirectory.conversionName)
    return ServerProcess(
      pid: pid, started: line(2), port: line(3), socketDirectory: line(4),
      status: isConverting ? "converting" : line(7))
  }

  /// All processes of PostgreSQL whose working directory is this one: a postmaster, its children, or those that outlived
  /// it. Somebody's shell may stand there, too.
  package static func all(in directory: String) -> [pid_t] {
    Directory.names(in: "/proc").compactMap { pid_t($0) }.filter {
      isPostgres($0) && works($0, in: directory)
    }
  }

  /// By the name of its program: `postgres`, `initdb`, `pg_basebackup`, `pg_ctl` and their like.
  private static func isPostgres(_ pid: pid_t) -> Bool {
    guard let name = DurableFile.text("/proc/\(pid)/comm") else { return false }
    return ["postgres", "initdb", "pg_", "vacuumdb"].contains { name.hasPrefix($0) }
  }

  /// Ends all processes of a directory at once and waits until the kernel has removed them: a matter of
  /// milliseconds, which blocks and is not given up when the step is.
  package static func kill(allIn directory: String) throws {
    let deadline = ContinuousClock.now + .seconds(10)
    while true {
      let left = all(in: directory)
      if left.isEmpty { return }
      guard ContinuousClock.now < deadline else {
        throw PostgresError.timeout(
          "processes \(left) of \(directory) do not end on SIGKILL: they wait for the disk; look at it or restart the machine"
        )
      }
      for pid in left { Glibc.kill(pid, SIGKILL) }
      usleep(5_000)
    }
  }

  static let senderTitle = "postgres: walsender \(replicationRole) "

  /// What `ps` shows of a process.
  static func title(of pid: pid_t) -> String {
    String((DurableFile.text("/proc/\(pid)/cmdline") ?? "").prefix { $0 != "\0" })
  }

  /// Whether it still lives, in this very directory.
  func works(in directory: String) -> Bool { Self.works(pid, in: directory) }

  /// Unlike `works(in:)`, it does not touch the data's disk, which may be stalled.
  var isAlive: Bool {
    // `PID (postgres) STATE …`; a zombie's state is Z.
    DurableFile.text("/proc/\(pid)/stat").map { $0.contains("(postgres) ") && !$0.contains(") Z ") } ?? false
  }

  func signal(_ number: Int32) { Glibc.kill(pid, number) }

  /// By the directory itself, not its name, which may be a link. Not to be asked of other programs' processes: one may work in
  /// a directory of a server that is gone, and hold up whoever looks. A zombie has no working directory, so a process that only
  /// waits to be reaped does not count.
  private static func works(_ pid: pid_t, in directory: String) -> Bool {
    var (own, other) = (stat(), stat())
    guard stat("/proc/\(pid)/cwd", &own) == 0, stat(directory, &other) == 0 else { return false }
    return own.st_dev == other.st_dev && own.st_ino == other.st_ino
  }
}

extension String {
  fileprivate func trimmingSuffix(while predicate: (Character) -> Bool) -> Substring {
    var end = endIndex
    while end > startIndex, predicate(self[index(before: end)]) { end = index(before: end) }
    return self[..<end]
  }
}
