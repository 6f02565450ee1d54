package import ProgramRunner

/// Formats and mounts the file system in the database behind a relay. The paths in comments are in JuiceFS's source.
package struct JuiceFS: Sendable {
  package struct FormatFailure: Error, CustomStringConvertible {
    /// JuiceFS's last line.
    package let output: String

    package var description: String { "juicefs format failed: \(output)" }
  }

  /// The release whose retries, tables and environment variables this module relies on.
  package static let oldestVersion = "1.4.2"
  /// The most that a mount's cache takes of the disk. It also leaves a tenth of the disk free.
  package static let cacheMebibytes = 1_024

  /// The format stores this address, and is copied to other stacks. So the address names nothing: the environment has
  /// the socket, and the relay has the database and the login.
  private static let address = "postgres:///juicefs"
  private static let formatAttempts = 5

  private let program: String
  let relay: PostgresRelay

  /// - Parameter program: the absolute path of `juicefs`.
  /// - Parameter relay: must have been started.
  package init(program: String, relay: PostgresRelay) {
    self.program = program
    self.relay = relay
  }

  /// Creates the file system unless it exists. Several nodes may call it at once. It waits for the database until the
  /// task is cancelled.
  package func format() async throws {
    if try await isFormatted() { return }
    // JuiceFS creates its tables outside a transaction, so a failover can fail an attempt. The next one continues it.
    for attempt in 1...Self.formatAttempts {
      do {
        return try await relay.exclusively { try await formatOnce() }
      } catch is FormatFailure where attempt < Self.formatAttempts {
        continue
      }
    }
  }

  /// The process that serves the mount, in the foreground, and logs to its standard error. SIGTERM makes it unmount.
  ///
  /// - Parameter mountPoint: an absolute path of a directory that exists.
  /// - Parameter cacheDirectory: an absolute path without `:`, `,` or `*`. No other mount may ever have used it.
  package func mount(at mountPoint: String, cacheDirectory: String) -> Program {
    let options = [
      ["--no-usage-report", "--no-syslog", "--backup-meta", "0", "--enable-xattr", "-o", "allow_other"],
      // No option turns the listener for metrics off, but JuiceFS goes on without one if the port is invalid.
      ["--metrics", "127.0.0.1:-1"],
      // A heartbeat is a commit. `runUpkeep` takes its place.
      ["--heartbeat", "0"],
      // The keeper's probe needs a request that JuiceFS answers without the database.
      ["--fast-statfs"],
      // JuiceFS takes `.control` in any directory for its control file. With the prefix it is not a name that people use.
      ["--prefix-internal"],
      // Other nodes see a change at once.
      ["--attr-cache", "0", "--entry-cache", "0", "--dir-entry-cache", "0"],
      ["--cache-dir", cacheDirectory, "--cache-size", "\(Self.cacheMebibytes)M"],
      ["--buffer-size", "32M", "--max-readahead", "4M", "--prefetch", "0"],
      ["--max-uploads", "3", "--max-downloads", "3", "--max-deletes", "1"],
      // The relay answers when the database is back. The retries set how long a flush waits: (60 + 2)² / 2 seconds.
      ["--get-timeout", "1h", "--put-timeout", "1h", "--io-retries", "60"],
    ]
    var mount = command(["mount"] + options.joined() + [Self.address + "?max_idle_conns=8", mountPoint])
    // With this variable the process serves the mount itself, and does not start and restart a child (cmd/mount.go).
    mount.environment["JFS_SUPERVISOR"] = "tercet"
    // The session's ID marks its locks. JuiceFS makes no record of a session whose ID it is given (pkg/meta/base.go).
    mount.environment["_JFS_META_SID"] = "\(relay.id)"
    // The write buffers reach twice their size. A limit any closer to that keeps the garbage collector running.
    mount.environment["GOMEMLIMIT"] = "80MiB"
    mount.environment["GOGC"] = "50"
    return mount
  }

  private var formatCommand: Program {
    var format = command([
      "format", "--no-update", "--storage", "postgres", "--bucket", Self.address, "--block-size", "512K",
      "--trash-days", "0", Self.address, "tercet",
    ])
    // The check would refuse the object that an interrupted attempt has left.
    format.environment["JFS_NO_CHECK_OBJECT_STORAGE"] = "1"
    return format
  }

  private func command(_ arguments: [String]) -> Program {
    // A socket's path has at most 107 bytes, so JuiceFS reaches it through its working directory.
    Program(
      [program, "--no-agent", "--no-color"] + arguments,
      environment: ["PGHOST": "/proc/self/cwd", "PGUSER": "juicefs", "PATH": "/usr/bin:/bin"],
      in: relay.directory)
  }

  private func formatOnce() async throws {
    if try await isFormatted() { return }
    let ending = try await formatCommand.run(errorLimit: 1 << 20)
    guard ending.code == 0 else { throw FormatFailure(output: ending.errorLines.last ?? ending.status) }
    // Most uploads are compressed already, and Postgres' attempt to compress a block takes longer than storing it.
    _ = try await relay.query("ALTER TABLE jfs_blob ALTER data SET STORAGE EXTERNAL")
  }

  /// Looks for the last step of `formatOnce`.
  private func isFormatted() async throws -> Bool {
    let storage = try await relay.query(
      "SELECT attstorage FROM pg_attribute WHERE attrelid = to_regclass('jfs_blob') AND attname = 'data'")
    return storage == [["e"]]
  }
}
