internal import Cluster
internal import Logging

// The Raft log holds only validated parameters, but this node may have been down, lack a library, or have
// inherited invalid ones from an older release. Postgres ignores every reload of a file with an error, so no
// invalid parameter may reach the server.

extension Steps {
  /// The desired parameters if Postgres takes them here, otherwise the last that it took.
  func usableParameters(for action: DatabaseAction) async throws -> [Setting] {
    let desired = action.specification.parameters
    let accepted = directory.parameters(.accepted)
    if desired == accepted || desired.isEmpty {
      rejected = nil
      if desired != accepted { try? directory.record(desired, as: .accepted) }
      return desired
    }
    if let rejected, rejected.parameters == desired, let accepted { return accepted }
    switch action.step {
    // Commits may wait for these; a `configure` step follows.
    case .promote, .synchronize, .admit, .maintain: return accepted ?? desired
    case .startPrimary: if let accepted { return accepted }
    case .initialize, .clone, .follow, .configure, .stop, .retire: break
    }
    guard var rejection = try await trial.rejection(of: desired, reusing: true) else {
      rejected = nil
      try directory.record(desired, as: .accepted)
      return desired
    }
    rejected = (desired, rejection.message)
    if let accepted { return accepted }
    var usable = desired
    while true {
      usable.removeAll { rejection.names.contains($0.name) }
      guard let next = try await trial.rejection(of: usable, reusing: true) else { break }
      rejection = next
    }
    try directory.record(usable, as: .accepted)
    return usable
  }

  /// Writes the configuration and starts the server. If that fails, it tries the parameters of the last good start.
  func start(_ action: DatabaseAction, as role: ServerSettings.Role, _ tools: Tools) async throws {
    let parameters = action.specification.parameters
    // Its standby may have been promoted while this node was out of touch.
    let isFenced = if case .primary(synchronousStandby: _?) = role { guardLink.startsFenced } else { false }
    do {
      try configure(directory.data, for: action, role: role, owner: tools.owner)
      try await start(tools, overrides: settings(action, role: role).commandLine, isFenced: isFenced)
      // On a full disk the server's start counts for more than the record.
      try? directory.record(parameters, as: .started)
    } catch PostgresError.startFailed(let name, let log) {
      guard let started = directory.parameters(.started), started != parameters,
        ServerLog.mayBlameParameters(log)
      else { throw PostgresError.startFailed(database: name, log: log) }
      var earlier = action
      earlier.specification.parameters = started
      try configure(directory.data, for: earlier, role: role, owner: tools.owner)
      try await start(tools, overrides: settings(earlier, role: role).commandLine, isFenced: isFenced)
      try directory.record(started, as: .accepted)
      rejected = (parameters, "the server did not start with them: \(quoting: log)")
      logger.error(.quoting(log, after: "database \(database): started with its earlier parameters"))
    }
  }
}

extension DatabaseDirectory {
  enum ParameterRecord: String {
    /// Postgres has validated them on this node.
    case accepted = "parameters-accepted"
    /// The server last started with them.
    case started = "parameters-started"
  }

  /// Nil if none were recorded.
  func parameters(_ record: ParameterRecord) -> [Setting]? {
    DurableFile.text(path + "/" + record.rawValue)?.split(separator: "\n").map { line in
      let parts = line.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
      return Setting(String(parts[0]), parts.dropFirst().joined())
    }
  }

  func record(_ parameters: [Setting], as record: ParameterRecord) throws {
    let text = parameters.map { "\($0.name)=\($0.value)\n" }.joined()
    _ = try DurableFile.update(text, at: path + "/" + record.rawValue, mode: 0o600, owner: nil)
  }
}
