internal import Glibc
internal import Subprocess
internal import SystemPackage

/// Runs Postgres' programs as the servers' user, in the C locale, with no descriptor of this process.
package struct Tools: Sendable {
  let binaries: String
  let owner: Owner?
  /// Variables beside the locale and the path.
  var environment: [String: String] = [:]
  var outputLimitBytes = 1 << 20

  package init(binaries: String, owner: Owner?) {
    self.binaries = binaries
    self.owner = owner
  }

  /// The servers' user: nil when it is this process's own.
  package static func owner(user: String?) throws -> Owner? {
    guard geteuid() == 0 else { return nil }
    guard let user else { throw PostgresError.rootWithoutUser }
    return try withUnsafeTemporaryAllocation(of: CChar.self, capacity: 16_384) { texts in
      var entry = passwd()
      var found: UnsafeMutablePointer<passwd>?
      guard getpwnam_r(user, &entry, texts.baseAddress!, texts.count, &found) == 0, found != nil else {
        throw PostgresError.userMissing(user)
      }
      return Owner(user: entry.pw_uid, group: entry.pw_gid)
    }
  }

  /// Runs a program to completion and returns its output. A non-zero status throws an error with its last
  /// lines of output.
  @discardableResult
  package func run(_ tool: String, _ arguments: [String], in directory: String) async throws -> String {
    let result = try await Subprocess.run(
      try configuration(tool, arguments, in: directory), output: .string(limit: outputLimitBytes),
      error: .string(limit: 1 << 20))
    try Task.checkCancellation()
    guard result.terminationStatus.isSuccess else {
      throw failure(tool, result.terminationStatus, result.standardError + result.standardOutput)
    }
    return result.standardOutput
  }

  /// Runs a program and passes each line of its output to `progress`. Throwing there ends the program.
  func run(
    _ tool: String, _ arguments: [String], in directory: String,
    progress: @escaping @Sendable (String) throws -> Void
  ) async throws {
    let result = try await Subprocess.run(
      try configuration(tool, arguments, in: directory), input: .none, output: .sequence,
      error: .combinedWithOutput
    ) { execution in
      var last: [String] = []
      for try await line in execution.standardOutput.strings() {
        for part in line.split(whereSeparator: { $0 == "\r" || $0 == "\n" }) {
          try progress(String(part))
          last = Array((last + [String(part)]).suffix(6))
        }
      }
      return last
    }
    try Task.checkCancellation()
    guard result.terminationStatus.isSuccess else {
      throw failure(tool, result.terminationStatus, result.closureResult.joined(separator: "\n"))
    }
  }

  private func configuration(
    _ tool: String, _ arguments: [String], in directory: String
  ) throws -> Subprocess.Configuration {
    let path = binaries + "/" + tool
    guard access(path, X_OK) == 0 else { throw PostgresError.toolMissing(path: path) }
    var options = PlatformOptions()
    // A new session keeps the server from being hit by this process's exit or by signals to its group.
    options.createSession = true
    options.teardownSequence = [.gracefulShutDown(allowedDurationToNextStep: .seconds(2))]
    let command = (tool == "pg_ctl" ? [] : Self.unprotected) + commandPrefix + [path] + arguments
    var variables: [Environment.Key: String] = ["LC_ALL": "C", "PATH": "/usr/bin:/bin"]
    // Not for a long-running server, whose users' outgoing connections would inherit them.
    if ["pg_upgrade", "vacuumdb"].contains(tool) {
      variables["PGOPTIONS"] = SessionOptions.text(SessionOptions.writing)
    }
    if tool == "pg_ctl" {
      variables["PG_OOM_ADJUST_FILE"] = "/proc/self/oom_score_adj"
      variables["PG_OOM_ADJUST_VALUE"] = Self.outOfMemoryScore
    }
    for (name, value) in environment { variables[Environment.Key(stringLiteral: name)] = value }
    return Subprocess.Configuration(
      executable: .path(FilePath(command[0])), arguments: Arguments(Array(command.dropFirst())),
      environment: .custom(variables), workingDirectory: FilePath(directory),
      platformOptions: options)
  }

  /// The `oom_score_adj` of everything but a postmaster: above that one's even where tercetd has 0, and far below a
  /// task's. It is small because the containers of earlier releases have 0 until they are replaced.
  private static let outOfMemoryScore = "10"

  /// Keeps a backup or a copy from inheriting tercetd's protection against the OOM killer.
  private static let unprotected: [String] = {
    let isProtected = DurableFile.text("/proc/self/oom_score_adj")?.hasPrefix("-") == true
    return isProtected && access("/usr/bin/choom", X_OK) == 0
      ? ["/usr/bin/choom", "-n", outOfMemoryScore, "--"] : []
  }()

  /// Changes the user with util-linux's `setpriv`, which every Debian has. Subprocess's own `userID` forks
  /// behind glibc's back, so `setuid` in the child can wait for ever for a thread that was just being
  /// created.
  private var commandPrefix: [String] {
    guard let owner else { return [] }
    return [
      "/usr/bin/setpriv", "--reuid", "\(owner.user)", "--regid", "\(owner.group)", "--clear-groups", "--",
    ]
  }

  private func failure(_ tool: String, _ status: TerminationStatus, _ output: String) -> PostgresError {
    let lines = output.split(separator: "\n").suffix(6).joined(separator: "; ")
    let ending =
      switch status {
      case .exited(let code): "status \(code)"
      case .signaled(let signal): "signal \(signal)"
      }
    return .toolFailed(tool: tool, status: ending, message: lines)
  }
}
