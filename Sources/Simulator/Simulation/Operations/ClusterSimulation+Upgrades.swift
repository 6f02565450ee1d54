import Cluster
import Manager
import Raft

/// The data directories of one server that are not in use.
struct UpgradeModel: Sendable {
  static let oldVersion = 15
  static let newVersion = 18

  /// The major version of the data in use.
  var version = oldVersion
  var kept: [DatabaseModel] = []
  var hasConversion = false
  /// The converted data. The array has at most one element, and is an array because that element is a model
  /// itself.
  var converted: [(upgrade: Index, data: DatabaseModel)] = []
}

/// An upgrade that the log has committed, and the database as it was until then.
struct CommittedUpgrade: Sendable {
  let line: DataLine
  let rows: ClusterSimulation.Acknowledged?
  var isRolledBack = false
  /// The system identifier of the data that an operator has given up by finishing it.
  var discarded: UInt64?
}

// MARK: Upgrades and vacuums

extension ClusterSimulation {
  func addMaintenance(to seen: inout DatabaseObservation, of model: DatabaseModel) {
    func copy(_ data: DatabaseModel) -> MaintenanceObservation.Copy {
      .init(version: data.upgrade.version, systemIdentifier: data.identifier ?? 0)
    }
    // Other runs keep their reports short.
    guard hasUpgrades else { return }
    seen.maintenance.installed = [UpgradeModel.oldVersion, UpgradeModel.newVersion]
    seen.maintenance.version = model.identifier == nil ? 0 : model.upgrade.version
    seen.maintenance.kept = model.upgrade.kept.map(copy)
    seen.maintenance.hasConversion = model.upgrade.hasConversion
    seen.maintenance.converted = model.upgrade.converted.first.map { copy($0.data) }
    seen.maintenance.convertedFor = model.upgrade.converted.first?.upgrade ?? 0
  }

  mutating func inBackground(_ step: MaintenanceStep, of name: String, on index: Int) -> ActionResult {
    guard let model = machines[index].databases[name], !model.isFailing, !model.isDiskFull else {
      return .failed("the server's tool failed")
    }
    if case .discard(let identifier) = step {
      if !operations.upgrades.contains(where: { $0.discarded == identifier }) {
        violate(
          .upgradeKeepsData, "\(machines[index].name) deleted kept data of \(name) before it was told to")
      }
      machines[index].databases[name]?.upgrade.kept.removeAll { $0.identifier == identifier }
    }
    operations.effects.insert(.maintenance(step, of: name))
    return .done
  }

  mutating func maintain(
    _ step: MaintenanceStep, _ model: inout DatabaseModel, _ action: DatabaseAction, on index: Int, life: Int
  ) -> ActionResult {
    switch step {
    case .convert(let upgrade, let version):
      guard model.upgrade.converted.first?.upgrade != upgrade else { break }
      stop(&model, action.specification.name, on: index)
      model.upgrade.hasConversion = true
      model.upgrade.converted = []
      // Only a living manager records the result.
      guard isAlive(index, life) else { break }
      if model.isHalfDone || model.isDamaged || model.identifier == nil {
        return .refused("pg_upgrade has failed")
      }
      var data = model
      data.upgrade = UpgradeModel(version: version)
      data.identifier = chance.draw(.action, upgrade, UInt64(now.nanoseconds)) | 1
      model.upgrade.converted = [(upgrade, data)]
      operations.conversions.append(data.line)
    case .cleanUp:
      model.upgrade.hasConversion = false
      model.upgrade.converted = []
    case .exchange(let replaced): exchange(replaced, &model, action, on: index)
    case .check, .discard, .tuneTables, .vacuum, .checkpoint, .endBlockingReaders:
      preconditionFailure("background steps are not queued")
    }
    return .done
  }

  private mutating func exchange(
    _ replaced: UInt64, _ model: inout DatabaseModel, _ action: DatabaseAction, on index: Int
  ) {
    let name = action.specification.name
    var kept = model.upgrade.kept
    guard model.identifier == replaced || model.identifier == nil else { return }
    if model.identifier != nil {
      stop(&model, name, on: index)
      var old = model
      old.upgrade = UpgradeModel(version: model.upgrade.version)
      kept.append(old)
    }
    let successor = (kept + model.upgrade.converted.map(\.data)).first {
      $0.identifier == action.systemIdentifier
    }
    model.replaceData(by: successor ?? DatabaseModel())
    model.upgrade = UpgradeModel(
      version: model.upgrade.version, kept: kept.filter { $0.identifier != action.systemIdentifier })
    guard successor != nil, action.members.first?.node == machines[index].name,
      let acknowledged = operations.upgrades.first(where: { $0.line == model.line })?.rows,
      !model.wal.begins(with: acknowledged.mark)
    else { return }
    violate(
      .upgradeKeepsData, "the upgraded data on \(machines[index].name) lacks acknowledged rows of \(name)")
  }

  /// Follows the log's upgrade. A rollback gives up the rows that the new version has acknowledged, and no others.
  mutating func noteUpgrade(of database: Database) {
    guard let upgrade = database.upgrade, upgrade.newIdentifier != 0 else { return }
    let name = database.specification.name
    let primary = machine(named: database.primary)
    guard let line = operations.conversions.first(where: { $0.identifier == upgrade.newIdentifier }) else {
      return violate(.successHasEffect, "\(name) is upgraded to data that no machine has converted")
    }
    let place = operations.upgrades.firstIndex { $0.line == line } ?? operations.upgrades.count
    if place == operations.upgrades.count {
      operations.upgrades.append(.init(line: line, rows: acknowledgedRows[name]))
      beginHistory(of: name, with: acknowledgedRows[name], on: primary)
      counters[.upgrades] += 1
    }
    let known = operations.upgrades[place]
    let isRolledBack = database.systemIdentifier == upgrade.oldIdentifier
    if upgrade.phase == .finished { operations.upgrades[place].discarded = database.replacedIdentifier }
    // A recovery may lose a rollback.
    operations.upgrades[place].isRolledBack = isRolledBack
    guard isRolledBack, !known.isRolledBack else { return }
    beginHistory(of: name, with: known.rows, on: primary)
    if database.stack == ExampleStack.web.stack { operations.rolledBackAt = newestState?.appliedIndex ?? 0 }
    counters[.rollbacks] += 1
  }

  /// Whether a server that has not heard of a rollback yet runs on data that was given up.
  func isRolledBack(_ model: DatabaseModel) -> Bool {
    operations.upgrades.contains { $0.isRolledBack && $0.line == model.line }
  }
}
