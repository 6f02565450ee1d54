import Cluster
import Timing

// MARK: Operators' requests about databases

extension ClusterSimulation {
  /// Returns the requests' tokens, or none if there is nothing to ask for.
  mutating func operate(_ operation: DatabaseOperation, onDatabase name: String, via index: Int) -> [UInt64] {
    guard let state = newestState, let database = state.databases[name] else { return [] }
    func ask(_ change: DatabaseChange) -> [UInt64] { [submit(.databaseChange(name, change), to: index)] }
    func deploy(_ change: (inout DatabaseSpecification) -> Void) -> [UInt64] {
      redeploy(database.stack, via: index) { $0.update(database: name, change) }
    }
    let zones = dataZones
    switch operation {
    case .promote: return [submit(.promote(database: name), to: index)]
    case .restart: return ask(.restart(nodes: []))
    case .reinit: return ask(.reinit(node: database.members.last ?? ""))
    case .cancelReinit: return ask(.cancelReinit)
    case .pause: return ask(.pause)
    case .resume: return ask(.resume)
    case .upgrade, .checkUpgrade:
      return ask(.maintenance(.upgrade(to: UpgradeModel.newVersion, onlyChecks: operation == .checkUpgrade)))
    case .cancelUpgrade: return ask(.maintenance(.cancelUpgrade))
    case .rollBackUpgrade: return ask(.maintenance(.rollBackUpgrade))
    case .finishUpgrade: return ask(.maintenance(.finishUpgrade))
    case .protect: return deploy { $0.backup = BackupSettings.yearly }
    case .vacuum: return deploy { $0.vacuumSchedule = try? Schedule("*/20 * * * * *") }
    case .misconfigure: return deploy { $0.parameters.append(Self.invalidParameter) }
    case .newPassword: return changePassword(of: database.stack, via: index)
    case .firstZone: return deploy { $0.zones = Array(zones.prefix(1)) }
    case .secondZone: return deploy { $0.zones = Array(zones.suffix(1)) }
    case .bothZones: return deploy { $0.zones = zones }
    case .cancelBackup: return [submit(.backup(name, .cancel), to: index)]
    case .removeRestored:
      return [submit(.databaseChange(DatabaseOperation.restoredName(of: name), .remove), to: index)]
    case .backup, .drill, .restore, .restoreToTime, .restoreBeside, .copy:
      guard let request = operation.request(for: name, at: wallMilliseconds(of: index)) else { return [] }
      let begin = Intent.backup(operation == .copy ? ExampleStack.staging : name, .begin(request))
      guard operation == .copy, !state.databases.has(ExampleStack.staging) else {
        return [submit(begin, to: index)]
      }
      let staging =
        sharing.isActive
        ? ExampleStack.sharingStagingStack(zones: zones) : ExampleStack.stagingStack(zones: zones)
      return [submit(.deploy(staging), then: [begin], to: index)]
    case .backupFirst:
      let chosen = desk.files[database.stack]?.databases.first { $0.name == name }
      guard (chosen ?? database.specification).backup != nil else { return [] }
      var stack = ExampleStack.cronStack(skipsRunning: cronSkipsRunning == true)
      stack.services[0].labels = [Setting(Service.backupFirstLabel, name)]
      return [submit(.deploy(stack), to: index)]
    }
  }
}
