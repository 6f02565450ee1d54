internal import Cluster

/// Compares a running server's settings with those that the manager wrote. At rest it costs five `stat` calls a pass.
struct SettingsAudit {
  private var files: (states: [FileState?], generation: Int, overridden: [String])?
  private var loaded: (server: ServerProcess.Identity, time: String?, settings: EffectiveSettings)?
  /// `DatabaseObservation.overrides`, as of the last check.
  private(set) var overrides: [Setting]?

  /// - Parameter loadTime: when the server last read its configuration.
  /// - Returns: the parameters that wait for a restart, and the settings and files that `configure` has to restore.
  mutating func check(
    _ server: ServerProcess, _ connection: Connection, loadTime: String?, in directory: DatabaseDirectory,
    against record: SettingsRecord
  ) throws -> (pendingRestart: [String], overridden: [String]) {
    if loaded?.server != server.identity || loaded?.time != loadTime {
      loaded = (server.identity, loadTime, try EffectiveSettings(connection))
    }
    let (written, generation) = record.current
    let pending = loaded?.settings.pendingRestart(against: written) ?? []
    guard let written else { return (pending, []) }
    let data = directory.data
    let names = WrittenSettings.fileNames + [WrittenSettings.overridesFile]
    let states = names.map { FileState(data + "/" + $0) }
    if files?.states != states || files?.generation != generation {
      let text = DurableFile.text(data + "/" + WrittenSettings.overridesFile) ?? ""
      var found =
        text.split(separator: "\n").compactMap(written.forbiddenName) + written.editedFiles(in: data)
      if FileState(directory.rulesReplacedByGuard) != nil { found.append(AccessRules.hostFile) }
      // A step has written them meanwhile.
      guard record.current.generation == generation else { return (pending, []) }
      files = (states, generation, found)
      overrides = WrittenSettings.overrides(in: text, except: written.forbids)
    }
    let inForce = loaded?.settings.overridden(against: written) ?? []
    return (pending, Set((files?.overridden ?? []) + inForce).sorted())
  }
}

/// The settings of a running server that come from elsewhere than `tercet.conf`, or wait for a restart.
struct EffectiveSettings {
  private var waiting: [String] = []
  private var fromCommandLine: [Setting] = []
  private var fromOtherFiles: [Setting] = []

  /// - Parameter connection: one from `Connection(reading:)`.
  init(_ connection: Connection) throws {
    let rows = try connection.query(
      """
      SELECT name, current_setting(name), pending_restart, source FROM pg_settings
      WHERE pending_restart OR source = 'command line'
        OR source = 'configuration file' AND sourcefile NOT LIKE '%/tercet.conf'
      """)
    for row in rows {
      let setting = Setting(row[0] ?? "", row[1] ?? "")
      if row[2] == "t" {
        waiting.append(setting.name)
      } else if row[3] == "command line" {
        fromCommandLine.append(setting)
      } else {
        fromOtherFiles.append(setting)
      }
    }
  }

  /// Sorted. Only a restart changes a value from the command line.
  func pendingRestart(against written: WrittenSettings?) -> [String] {
    let stale = fromCommandLine.filter {
      written?.forbids($0) == true && written?.values[$0.name]?.lowercased() != $0.value.lowercased()
    }
    return (waiting + stale.map(\.name)).sorted()
  }

  /// An override stays in force after its removal from the file, until a reload.
  func overridden(against written: WrittenSettings) -> [String] {
    fromOtherFiles.filter(written.forbids).map(\.name)
  }
}
