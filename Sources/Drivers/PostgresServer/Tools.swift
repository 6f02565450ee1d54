internal import Glibc
internal import ProgramRunner

/// The programs of one Postgres installation. They run as the servers' user, in the C locale.
package struct Tools: Sendable {
  let binaries: String
  let owner: Owner?
  /// Variables beside the locale and the path.
  var environment: [String: String] = [:]
  var outputLimitBytes = 1 << 20
  var isBackground = false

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
    let ending = try await program(tool, arguments, in: directory).run(
      outputLimit: outputLimitBytes, errorLimit: 1 << 20)
    try Task.checkCancellation()
    try check(ending, of: tool)
    return ending.text
  }

  /// Runs a program and passes each line of its output to `progress`. Throwing there ends the program.
  func run(
    _ tool: String, _ arguments: [String], in directory: String,
    progress: @escaping @Sendable (String) throws -> Void
  ) async throws {
    try check(await program(tool, arguments, in: directory).streamLines(progress), of: tool)
  }

  private func program(_ tool: String, _ arguments: [String], in directory: String) throws -> Program {
    let path = binaries + "/" + tool
    guard access(path, X_OK) == 0 else { throw PostgresError.toolMissing(path: path) }
    var variables = ["LC_ALL": "C", "PATH": "/usr/bin:/bin"]
    // Not for a long-running server, whose users' outgoing connections would inherit them.
    if ["pg_upgrade", "vacuumdb"].contains(tool) {
      variables["PGOPTIONS"] = SessionOptions.text(SessionOptions.writing)
    }
    if tool == "pg_ctl" {
      variables["PG_OOM_ADJUST_FILE"] = "/proc/self/oom_score_adj"
      variables["PG_OOM_ADJUST_VALUE"] = "\(Self.outOfMemoryScore)"
    }
    var program = Program(
      [path] + arguments, environment: variables.merging(environment) { $1 }, in: directory)
    program.user = owner.map { ($0.user, $0.group) }
    program.isBackground = isBackground
    // A server must outlive this process.
    program.isDetached = true
    program.teardown = .terminate(grace: .seconds(2))
    if tool != "pg_ctl", Self.dropsProtection { program.outOfMemoryScore = Self.outOfMemoryScore }
    return program
  }

  /// The `oom_score_adj` of everything but a postmaster: above that one's even where tercetd has 0, and far below a
  /// task's. It is small because the containers of earlier releases have 0 until they are replaced.
  private static let outOfMemoryScore = 10

  /// Keeps a backup or a copy from inheriting tercetd's protection against the OOM killer.
  private static let dropsProtection =
    DurableFile.text("/proc/self/oom_score_adj")?.hasPrefix("-") == true
    && access("/usr/bin/choom", X_OK) == 0

  private func check(_ ending: Program.Ending, of tool: String) throws {
    guard ending.code != 0 else { return }
    let lines = (ending.error + ending.text).split(separator: "\n").suffix(6).joined(separator: "; ")
    throw PostgresError.toolFailed(
      tool: tool, status: ending.wasKilled ? .killed(signal: ending.code - 128) : .exited(ending.code),
      message: lines)
  }
}
