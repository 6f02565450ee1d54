import APIClient
import APIDocuments
import Cluster
import Foundation
import Subprocess
import SystemPackage

/// Postgres' client programs on this machine, and the owner's login at a database's primary.
struct PostgresClient: Sendable {
  let specification: DatabaseSpecification
  /// Nil to search PATH.
  private let directory: String?
  private let login: [String: String]
  /// The server's major version, if its manager tells it.
  private let version: Int?

  /// The login lasts while `body` runs.
  ///
  /// - Parameter binaries: the programs' directory; otherwise Debian's for the server's version, otherwise PATH.
  static func connect(
    to name: String, binaries: String?, client: OperatorClient, _ body: (PostgresClient) async throws -> Void
  ) async throws {
    let status = try await client.status(isCurrent: true)
    let found = try status.database(named: name)
    guard found.writable, let node = status.nodes.first(where: { $0.name == found.primary })
    else {
      throw CommandFailure(.error, "the primary of \(name) does not serve: it is \(found.condition)")
    }
    let version = found.servers.first { $0.node == found.primary }?.version
    try await DatabaseRoute.open(to: found, on: node, client: client) { route in
      let signals = EndingSignals.watch()
      let ending = Task { for await number in signals { await route.end(after: number) } }
      do {
        try await body(PostgresClient(route, version: version, binaries: binaries))
      } catch {
        // If a signal made the program fail, it also decides the exit code.
        ending.cancel()
        await ending.value
        throw error
      }
    }
  }

  private init(_ route: DatabaseRoute, version: Int?, binaries: String?) {
    let specification = route.specification
    let name = route.specification.name
    self.specification = specification
    self.version = version
    let debian = version.map { "/usr/lib/postgresql/\($0)/bin" }
    directory =
      binaries ?? debian.flatMap { FileManager.default.isExecutableFile(atPath: $0 + "/psql") ? $0 : nil }
    login = [
      "PGHOST": route.host, "PGPORT": "\(specification.port)", "PGUSER": specification.owner,
      "PGDATABASE": name,
      // libpq's default falls back to clear text. It ignores this on the relay's socket.
      "PGSSLMODE": ProcessInfo.processInfo.environment["PGSSLMODE"] ?? "require",
      "PGPASSWORD": specification.password, "PGAPPNAME": "tercet", "PGCONNECT_TIMEOUT": "20",
      // The server would end a session whose reader or writer pauses.
      "PGOPTIONS": "-c tcp_user_timeout=0 -c statement_timeout=0 -c idle_in_transaction_session_timeout=0"
        + " -c idle_session_timeout=0 -c lock_timeout=0",
    ].filter { !$0.value.isEmpty }
  }

  /// Runs a program. Its own messages go to standard error, except the steps of `--verbose`.
  ///
  /// - Parameters:
  ///   - logsIn: whether it connects to the database. Otherwise the caller's own PG variables apply.
  ///   - output: it is closed here, unless it is standard output.
  ///   - progress: gets the name of each table, and "large objects", as the program comes to it.
  func run(
    _ program: String, _ arguments: [String], logsIn: Bool = true, input: FileDescriptor? = nil,
    output: FileDescriptor? = nil, progress: (@Sendable (String) -> Void)? = nil
  ) async throws {
    let path = try path(of: program)
    let input = try input ?? .open("/dev/null", .readOnly, options: .closeOnExec)
    let output = try output ?? .open("/dev/null", .writeOnly, options: .closeOnExec)
    var variables = ProcessInfo.processInfo.environment
    if logsIn {
      variables = variables.filter { !$0.key.hasPrefix("PG") || $0.key.hasPrefix("PGSSL") }
        .merging(login) { $1 }
    }
    variables["LC_ALL"] = "C"
    let environment = Dictionary(
      uniqueKeysWithValues: variables.map { (Environment.Key(stringLiteral: $0), $1) })
    let result = try await Subprocess.run(
      .path(FilePath(path)), arguments: Arguments(arguments), environment: .custom(environment),
      input: .fileDescriptor(input, closeAfterSpawningProcess: true),
      output: .fileDescriptor(output, closeAfterSpawningProcess: output != .standardOutput), error: .sequence
    ) { execution in
      var isMismatch = false
      for try await line in execution.standardError.strings() {
        let text = line.trimmingCharacters(in: .newlines)
        if text.contains("version mismatch") || text.contains("unsupported version") { isMismatch = true }
        Self.show(text, of: program, progress)
      }
      return isMismatch
    }
    guard !result.terminationStatus.isSuccess else { return }
    let remedy = "; it is too old: name the directory of newer programs with --binaries"
    throw CommandFailure(.error, "\(program) has failed\(result.closureResult ? remedy : "")")
  }

  /// The output of a program that writes little.
  func output(of program: String, _ arguments: [String], logsIn: Bool = true) async throws -> String {
    let file = try ScratchFile()
    try await run(program, arguments, logsIn: logsIn, output: file.open(.writeOnly))
    return String(decoding: try Data(contentsOf: URL(fileURLWithPath: file.path)), as: UTF8.self)
  }

  /// The result of a query with one value.
  func value(_ query: String) async throws -> String {
    try await output(of: "psql", Self.psql + ["--no-align", "--tuples-only", "--command", query])
      .trimmingCharacters(in: .newlines)
  }

  static let psql = ["--no-psqlrc", "--no-password", "--quiet", "--set", "ON_ERROR_STOP=1"]

  private static func show(_ line: String, of program: String, _ progress: (@Sendable (String) -> Void)?) {
    guard let progress, line.hasPrefix("\(program): ") else { return StandardError.line(line) }
    let text = line.dropFirst(program.count + 2)
    if ["error:", "warning:", "detail:", "hint:"].contains(where: text.hasPrefix) {
      StandardError.line(line)
    } else if let table = text.firstMatch(of: /^(?:dumping contents of|processing data for) table "(.*)"/) {
      progress("table \(table.1)")
    } else if ["saving large objects", "processing BLOBS"].contains(where: text.hasPrefix) {
      progress("large objects")
    }
  }

  private func path(of program: String) throws -> String {
    let search = ProcessInfo.processInfo.environment["PATH"]?.split(separator: ":").map(String.init) ?? []
    let candidates = (directory.map { [$0] } ?? search).map { "\($0)/\(program)" }
    guard let path = candidates.first(where: FileManager.default.isExecutableFile) else {
      throw CommandFailure(
        .error,
        "\(program) is not in \(directory ?? "PATH"); install the PostgreSQL \(version.map { "\($0) " } ?? "")client, "
          + "or name its directory with --binaries")
    }
    return path
  }
}

/// A private temporary file without a name, so nothing is left of it however this process ends.
final class ScratchFile: Sendable {
  private let descriptor: Int32

  /// Child processes can open it, too.
  var path: String { "/proc/\(getpid())/fd/\(descriptor)" }

  init() throws {
    let directory = ProcessInfo.processInfo.environment["TMPDIR"] ?? "/var/tmp"
    var name = Array("\(directory)/tercet.XXXXXX".utf8CString)
    descriptor = mkstemp(&name)
    guard descriptor >= 0, unlink(name) == 0, fcntl(descriptor, F_SETFD, FD_CLOEXEC) == 0 else {
      throw CommandFailure(
        .error,
        "cannot make a temporary file in \(directory): \(String(cString: strerror(errno))); set TMPDIR")
    }
  }

  convenience init(holding content: Data) throws {
    try self.init()
    try content.write(to: URL(fileURLWithPath: path), options: [])
  }

  deinit { close(descriptor) }

  func open(_ mode: FileDescriptor.AccessMode) throws -> FileDescriptor {
    try .open(FilePath(path), mode, options: .closeOnExec)
  }
}
