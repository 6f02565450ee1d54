internal import Cluster
internal import Support

/// Has Postgres validate parameters by starting a scratch server with them. Reading the file is not enough: a missing
/// library or too much shared memory fails only at start.
actor ParameterTrial {
  struct Rejection: Hashable, Sendable {
    /// The parameters that are at fault, or may be.
    var names: [String]
    var log: String

    var message: FailureText { "Postgres rejects \(names.joined(separator: ", ")): \(quoting: log)" }
  }

  private let directory: DatabaseDirectory
  private let configuration: PostgresServer.Configuration
  private var last: (parameters: [Setting], trial: Task<Rejection?, any Error>)?
  private nonisolated let executor: QueueExecutor

  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  init(database: String, configuration: PostgresServer.Configuration) {
    self.configuration = configuration
    directory = DatabaseDirectory(dataDirectory: configuration.dataDirectory, database: database)
    executor = QueueExecutor(label: "postgres.trial.\(database)")
  }

  /// Nil if a server starts and takes clients. Throws if the trial cannot be made, as on a full disk.
  ///
  /// - Parameter reusing: whether the last result will do, if it is for the same parameters.
  func rejection(of parameters: [Setting], reusing: Bool) async throws -> Rejection? {
    guard !parameters.isEmpty else { return nil }
    let previous = last
    let trial: Task<Rejection?, any Error>
    if reusing, let previous, previous.parameters == parameters {
      trial = previous.trial
    } else {
      trial = Task {
        _ = await previous?.trial.result
        return try await self.run(parameters)
      }
      last = (parameters, trial)
    }
    // Polled, so that a cancelled step does not wait for the trial.
    let done = Flag()
    Task {
      _ = await trial.result
      done.raise()
    }
    try await waitUntil(every: .milliseconds(10)) { done.isRaised }
    do {
      return try await trial.value
    } catch {
      if last?.trial == trial { last = nil }
      throw error
    }
  }

  /// Ends a trial that is under way and forgets the last result.
  func reset() async {
    let previous = last?.trial
    previous?.cancel()
    _ = await previous?.result
    if last?.trial == previous { last = nil }
  }

  private func run(_ parameters: [Setting]) async throws -> Rejection? {
    let tools = try await configuration.tools(for: directory.data)
    try Directory.make(directory.path, mode: 0o755, owner: nil)
    try clear()
    defer { try? clear() }
    try Directory.make(directory.trial, mode: 0o700, owner: tools.owner)
    try await tools.run(
      "initdb",
      [
        "--pgdata", directory.trial, "--username", "postgres", "--encoding", "UTF8", "--locale", "C.UTF-8",
        "--auth",
        "trust", "--no-sync", "--no-instructions",
      ], in: directory.trial)
    guard let log = try await failure(with: parameters, tools) else { return nil }
    if let own = try await failure(with: [], tools) {
      throw PostgresError.startFailed(database: "for the trial of parameters", log: own)
    }
    let names = parameters.map(\.name)
    let words = Set(log.lowercased().split { !($0.isLetter || $0.isNumber || $0 == "_" || $0 == ".") })
    let mentioned = names.filter { words.contains($0[...]) }
    if mentioned.count == 1 || names.count == 1 {
      return Rejection(names: names.count == 1 ? names : mentioned, log: log)
    }
    let known = directory.parameters(.accepted) ?? []
    let changed = parameters.filter { !known.contains($0) }
    for suspect in changed where try await failure(with: parameters.filter { $0 != suspect }, tools) == nil {
      return Rejection(names: [suspect.name], log: log)
    }
    return Rejection(names: [mentioned, changed.map(\.name), names].first { !$0.isEmpty } ?? names, log: log)
  }

  /// The scratch server's error if it does not start or accept a client; nil if it does both.
  private func failure(with parameters: [Setting], _ tools: Tools) async throws -> String? {
    let data = directory.trial
    let log = directory.trial + "/trial.log"
    let settings = ServerSettings(
      role: .primary(synchronousStandby: nil), address: "127.0.0.1", port: 5432, directory: directory,
      usesTLS: false,
      parameters: parameters)
    // It must stay out of the real server's sockets, logs and WAL archive.
    let overrides = [
      ("listen_addresses", ""), ("unix_socket_directories", data), ("logging_collector", "off"),
      ("fsync", "off"),
    ]
    var options = "-c archive_mode=off -c lc_messages=C"
    // The running server may hold the huge pages.
    if ServerProcess.running(in: directory.data) != nil { options += " -c huge_pages=try" }
    let text = try settings.text() + overrides.map { settings.line($0, $1) + "\n" }.joined()
    try DurableFile.write(text, to: data + "/postgresql.conf", mode: 0o600, owner: tools.owner)
    try DurableFile.write("", to: log, mode: 0o600, owner: tools.owner)
    var problem: String?
    do {
      try await tools.run(
        "pg_ctl", ["start", "--silent", "--wait", "--pgdata", data, "--log", log, "--options", options],
        in: data)
      // As a client would, without the settings that protect the manager's own connections.
      _ = try Connection(
        [("host", data), ("port", "5432"), ("user", "postgres"), ("dbname", "postgres")], within: .seconds(30)
      )
    } catch PostgresError.toolFailed(_, _, let message), PostgresError.connectionRefused(_, let message) {
      let logged = ServerLog.diagnostics(in: DurableFile.text(log) ?? "", ofFile: data + "/postgresql.conf")
      problem = logged.isEmpty ? message : logged
    }
    try await stop(tools)
    return problem
  }

  /// A killed server would leave its System V segment behind.
  private func stop(_ tools: Tools) async throws {
    guard ServerProcess.running(in: directory.trial) != nil else { return }
    try await tools.run(
      "pg_ctl", ["stop", "--silent", "--mode", "fast", "--pgdata", directory.trial], in: directory.trial)
  }

  private func clear() throws {
    try ServerProcess.kill(allIn: directory.trial)
    try Directory.remove(directory.trial)
  }
}
