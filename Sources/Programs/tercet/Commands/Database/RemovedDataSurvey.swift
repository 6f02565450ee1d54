import APIClient
import APIDocuments

/// The directories that removed and replaced databases have left on the nodes, judged by the databases that exist now.
struct RemovedDataSurvey: Encodable {
  /// The directories, sorted by database, node and path.
  var directories: [RemovedData]
  /// By node, why its directories are missing.
  let unreachable: [String: String]

  /// - Parameter histories: by name, the transitions of the databases that have directories.
  init(
    _ found: [RemovedData], unreachable: [String: String], databases: [DatabaseStatus],
    histories: [String: [DatabaseHistory.Transition]]
  ) {
    self.unreachable = unreachable
    directories = found.map { data in
      guard data.reason != .partlyDeleted else { return data }
      var data = data
      guard let database = databases.first(where: { $0.name == data.database }) else {
        data.reason = .removed
        data.doubt = "the database is removed, so this may be the last copy of its data"
        return data
      }
      data.reason = Self.reason(of: data, history: histories[data.database] ?? [])
      data.obstacle = data.obstacle ?? Self.activity(of: database)
      data.doubt = Self.doubt(about: data, replacedBy: database, silentNodes: Set(unreachable.keys))
      return data
    }.sorted { ($0.database, $0.node, $0.path) < ($1.database, $1.node, $1.path) }
  }

  /// A restore and a copy continue the database's history. A database that is deployed after a removal begins a new one,
  /// above every earlier epoch. Another cluster's epochs say nothing, so the times have to agree too.
  private static func reason(of data: RemovedData, history: [DatabaseHistory.Transition])
    -> RemovedData.Reason
  {
    guard let first = history.first, let time = data.setAsideMilliseconds, first.epoch <= data.epoch,
      first.wallClockMilliseconds <= time
    else { return .recreated }
    return .replaced
  }

  private static func activity(of database: DatabaseStatus) -> String? {
    let isRestoring = database.runningCopy != nil || database.backup?.running?.kind == .restore
    return isRestoring ? "a restore or a copy of the database is running" : nil
  }

  /// Why a directory may be the best that is left; nil if the present data has proven itself.
  private static func doubt(
    about data: RemovedData, replacedBy database: DatabaseStatus, silentNodes: Set<String>
  ) -> String? {
    guard data.reason == .replaced else {
      return "nothing shows that the present database of this name has taken its data over"
    }
    if let node = database.primary, silentNodes.contains(node) {
      return "node \(node), which has the primary, did not answer"
    }
    guard database.writable, let primary = database.servers.first(where: { $0.node == database.primary }),
      primary.health == .healthy
    else { return "the database has no healthy primary on its present data" }
    if database.expectsSecondary, !database.replicated { return "the present data is not replicated" }
    guard let backup = database.backup else {
      return data.isCopy
        ? data.doubt : "the database has no `backup`, so this may be the last copy of its data"
    }
    // A restore or a copy clears the last backup.
    return backup.lastBackup?.hasSucceeded == true ? data.doubt : "the present data has no good backup yet"
  }
}

extension OperatorClient {
  func surveyRemovedData(measuringFor seconds: Int) async throws -> RemovedDataSurvey {
    let (answers, failures) = await EngineNodes(withDatabasesIn: try await nodes(), self).ask {
      try await self.removedData(at: $0, measuringFor: seconds)
    }
    let found = answers.flatMap(\.value.directories)
    // The status is read after the directories, so that it has every restore that has set one of them aside.
    let databases = try await status(isCurrent: true).databases
    var histories: [String: [DatabaseHistory.Transition]] = [:]
    for database in databases where found.contains(where: { $0.database == database.name }) {
      let history = try await history(ofDatabase: database.name)
      if let warning = history.freshness.warning {
        throw CommandFailure(.noQuorum, "nothing was changed: \(warning)")
      }
      histories[database.name] = history.transitions
    }
    return RemovedDataSurvey(
      found, unreachable: Dictionary(uniqueKeysWithValues: failures.map { ($0.node, "\($0.failure)") }),
      databases: databases, histories: histories)
  }
}
