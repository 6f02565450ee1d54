internal import Cluster
internal import Glibc
internal import Support
internal import Synchronization

/// Why a backup, a drill or a restore failed.
struct BackupError: QuotingError {
  var text: FailureText
  var verdict: BackupOutcome.Verdict
  var cause: PgBackRestFailure.Cause

  init(
    _ text: FailureText, _ verdict: BackupOutcome.Verdict = .failed, cause: PgBackRestFailure.Cause = .other
  ) {
    self.text = text
    self.verdict = verdict
    self.cause = cause
  }
}

/// Runs pgBackRest on one database's repository, as the servers' user.
struct PgBackRest: Sendable {
  let settings: BackupSettings
  /// The configuration file.
  let file: String
  let program: String
  let owner: Owner?
  var environment: [String: String] = [:]
  var isBackground = false

  /// A pgBackRest beside Postgres' programs wins, since a newer Postgres needs a newer one.
  static func program(binaries: String) -> String {
    [binaries, "/usr/local/bin"].map { $0 + "/pgbackrest" }.first { access($0, X_OK) == 0 }
      ?? "/usr/bin/pgbackrest"
  }

  var silence: BackupError { BackupError("the repository \(settings.location) does not answer") }

  private var tools: Tools {
    var tools = Tools(binaries: String(program.dropLast("/pgbackrest".count)), owner: owner)
    tools.environment = environment
    tools.isBackground = isBackground
    // A year's WAL files are listed in 70 MB.
    tools.outputLimitBytes = 256 << 20
    return tools
  }

  /// Fails unless pgBackRest is installed and a repository directory exists. The directory is never created,
  /// because its disk may not be mounted. A child process checks it, since a dead mount would block this one.
  func checkRepository() async throws {
    guard access(program, X_OK) == 0 else {
      throw BackupError("pgBackRest is not installed; run `apt install pgbackrest` on the database's nodes")
    }
    guard settings.bucket == nil else { return }
    do {
      try await runUtility("test", ["-d", settings.repository])
    } catch PostgresError.toolFailed {
      throw BackupError(
        "the repository \(settings.repository) is not a directory here; mount it, and let Postgres' user write to it"
      )
    }
  }

  /// A database's part of the repository; nil in a bucket.
  func directory(of database: String) -> String? {
    settings.bucket == nil ? settings.repository + "/" + database : nil
  }

  /// Runs tar, cmp or one of the coreutils as pgBackRest's user. Its own commands that change single files are internal.
  func runUtility(_ name: String, _ arguments: [String]) async throws {
    try await Tools(binaries: "/usr/bin", owner: owner).run(name, arguments, in: "/")
  }

  /// Runs a command and passes on each line of its log.
  func run(
    _ command: String, _ options: [String], parameters: [String] = [],
    line: @escaping @Sendable (String) -> Void = { _ in }
  )
    async throws
  {
    let errors = Mutex<[String]>([])
    do {
      try await tools.run("pgbackrest", ["--config=" + file] + options + [command] + parameters, in: "/") {
        text in
        errors.withLock { if text.contains("ERROR: [") || !$0.isEmpty && $0.count < 2 { $0.append(text) } }
        line(text)
      }
    } catch PostgresError.toolFailed(_, let status, _) {
      let lines = errors.withLock { $0 }
      guard !lines.isEmpty else { throw BackupError("pgBackRest's \(command) was ended by \(status)") }
      let failure = failure(in: lines.joined(separator: "\n"))
      throw BackupError("pgBackRest's \(command) failed: \(failure)", cause: failure.cause)
    }
  }

  /// Runs a command that only reads, and returns its output.
  func output(_ arguments: [String]) async throws -> String {
    do {
      return try await tools.run("pgbackrest", ["--config=" + file] + arguments, in: "/")
    } catch PostgresError.toolFailed(_, let status, let message) {
      throw BackupError(
        "pgBackRest cannot read the repository (\(status)): " + explain(message.replacing("; ", with: "\n")))
    }
  }

  /// Copies a file from a stanza's WAL directory. Returns false if there is none.
  ///
  /// - Parameter data: a data directory, which tells pgBackRest the directory.
  func fetch(_ name: String, of stanza: String, for data: String, to target: String) async throws -> Bool {
    let options = ["--config=" + file, "--stanza=" + stanza, "--pg1-path=" + data]
    do {
      try await tools.run("pgbackrest", options + ["archive-get", name, target], in: "/")
      return true
    } catch PostgresError.toolFailed(_, .exited(1), _) {
      return false
    } catch PostgresError.toolFailed(_, _, let message) {
      let failure = failure(in: message.replacing("; ", with: "\n"))
      throw BackupError("pgBackRest's archive-get failed: \(failure)", cause: failure.cause)
    }
  }

  func catalog(within limit: Duration = .seconds(300), options: [String] = []) async throws -> BackupCatalog {
    let catalog = try await withDeadline(limit, throwing: silence) {
      try await checkRepository()
      return try BackupCatalog(json: try await output(options + ["--output=json", "info"]))
    }
    // pgBackRest uses this name for an error in the repository as a whole.
    if let error = catalog.stanzas.first(where: { $0.name == "[invalid]" })?.error {
      throw BackupError("the repository \(settings.location) cannot be read: \(explain(error))")
    }
    return catalog
  }

  func failure(in log: String) -> PgBackRestFailure {
    PgBackRestFailure(log: log, hiding: [settings.passphrase, settings.secretKey, settings.accessKey])
  }

  func explain(_ log: String) -> FailureText { failure(in: log).text }

  /// The percentage in a line such as `backup file /x/base/1/1255 (768KB, 45.20%) checksum …`.
  static func percentage(in line: String) -> Int? {
    let bytes = line.utf8
    guard let end = bytes.lastIndex(of: UInt8(ascii: "%")), let start = bytes[..<end].lastIndex(of: 32) else {
      return nil
    }
    return Double(line[bytes.index(after: start)..<end]).flatMap { (0...100).contains($0) ? Int($0) : nil }
  }

  /// Kills the pgBackRest processes, and the shells around them, whose arguments name one of this manager's files.
  static func kill(naming marker: String, except spared: [String] = []) {
    for pid in Directory.names(in: "/proc").compactMap({ pid_t($0) }) {
      guard let name = DurableFile.text("/proc/\(pid)/comm"),
        ["pgbackrest\n", "sh\n", "timeout\n"].contains(name),
        let arguments = DurableFile.text("/proc/\(pid)/cmdline"), arguments.contains(marker),
        !spared.contains(where: { arguments.contains($0) })
      else { continue }
      Glibc.kill(pid, SIGKILL)
    }
  }
}

extension PgBackRest {
  /// Writes the configuration under a name among the database's files.
  init(
    _ settings: BackupSettings, _ files: BackupFiles, writing name: String,
    _ configuration: PostgresServer.Configuration
  ) throws {
    self.init(
      settings: settings, file: files.path + "/" + name,
      program: Self.program(binaries: configuration.binaries),
      owner: try Tools.owner(user: configuration.user))
    try files.write(settings, to: file, owner: owner)
  }
}
