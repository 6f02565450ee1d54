package import Glibc
import Support

/// A running postmaster, known by the `postmaster.pid` of its data directory.
package struct ServerProcess: Hashable, Sendable {
  package var pid: pid_t
  /// The start time in seconds since 1970, which distinguishes two servers with the same pid.
  var started: String
  var port: String
  var socketDirectory: String
  /// The first of `listen_addresses` that it could bind; empty without one.
  var address: String
  /// The status: `starting`, `stopping`, `ready`, `standby` (recovering, no connections yet); empty while it
  /// comes up. This driver adds `converting` for a server that is ready, but only for `pg_upgrade`.
  package var status: String

  /// The postmaster of a data directory; nil if none runs. The pid in the file may have been reused, so the
  /// process must have this working directory.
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
      pid: pid, started: line(2), port: line(3), socketDirectory: line(4), address: line(5),
      status: isConverting ? "converting" : line(7))
  }

  /// All PostgreSQL processes with this working directory: a postmaster, its children and their orphans.
  /// Other processes there, such as a user's shell, are excluded.
  package static func all(in directory: String) -> [pid_t] {
    Directory.names(in: "/proc").compactMap { pid_t($0) }.filter { belongs($0, to: directory) }
  }

  /// Whether `all(in:)` would list the process.
  static func belongs(_ pid: pid_t, to directory: String) -> Bool {
    isPostgres(pid) && works(pid, in: directory)
  }

  /// The processes that this postmaster has started. Unlike `all(in:)`, it costs nothing for the machine's other
  /// processes, so it suits a loop that runs for each database.
  ///
  /// The kernel's list may skip a child while the postmaster reaps another (`proc_tid_children(5)`). So only `all(in:)`
  /// proves that a process is absent, unless the postmaster is stopped.
  ///
  /// - Parameter dataDirectory: is searched if the kernel was built without such lists.
  package func children(in dataDirectory: String) -> [pid_t] {
    guard let list = DurableFile.text("/proc/\(pid)/task/\(pid)/children") else {
      return Self.all(in: dataDirectory).filter { $0 != pid }
    }
    return list.split(separator: " ").compactMap { pid_t($0) }
  }

  /// Whether the process belongs to Postgres, judged by the program's name: `postgres`, `initdb`,
  /// `pg_basebackup`, `pg_ctl` and so on.
  private static func isPostgres(_ pid: pid_t) -> Bool {
    guard let name = DurableFile.text("/proc/\(pid)/comm") else { return false }
    return ["postgres", "initdb", "pg_", "vacuumdb"].contains { name.hasPrefix($0) }
  }

  /// Kills all PostgreSQL processes in a directory and waits until they are gone. This blocks, normally for
  /// milliseconds, and ignores cancellation.
  package static func kill(allIn directory: String) throws {
    var left: [pid_t] = []
    let areGone = blockUntil(every: .milliseconds(5), within: .seconds(10)) {
      left = all(in: directory)
      for pid in left { Glibc.kill(pid, SIGKILL) }
      return left.isEmpty
    }
    guard areGone else {
      throw PostgresError.timeout(
        "processes \(left) of \(directory) do not end on SIGKILL: they are waiting for the disk; check it or restart the machine"
      )
    }
  }

  static let senderTitle = "postgres: walsender \(replicationRole) "

  /// The process title, as `ps` shows it.
  static func title(of pid: pid_t) -> String {
    String((DurableFile.text("/proc/\(pid)/cmdline") ?? "").prefix { $0 != "\0" })
  }

  /// Whether the process is alive and has this working directory.
  func works(in directory: String) -> Bool { Self.works(pid, in: directory) }

  /// Unlike `works(in:)`, it does not touch the data's disk, which may be stalled.
  var isAlive: Bool {
    // `PID (postgres) STATE …`; a zombie's state is Z.
    DurableFile.text("/proc/\(pid)/stat").map { $0.contains("(postgres) ") && !$0.contains(") Z ") } ?? false
  }

  /// Whether the postmaster sleeps in its wait for connections. A stopped, frozen or blocked one sleeps elsewhere. False if the
  /// kernel does not tell.
  var awaitsConnections: Bool {
    // Such as `do_select`, `ep_poll` or `poll_schedule_timeout`.
    guard let function = DurableFile.text("/proc/\(pid)/wchan") else { return false }
    return function.split(separator: "_").contains { ["select", "poll", "epoll"].contains($0) }
  }

  func signal(_ number: Int32) { Glibc.kill(pid, number) }

  /// Compares inodes, because the path may be a link. Do not call it for other programs' processes: their
  /// working directory may be on a dead network mount, where `stat` blocks. A zombie has no working directory
  /// and does not count.
  private static func works(_ pid: pid_t, in directory: String) -> Bool {
    var own = stat()
    var other = stat()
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
