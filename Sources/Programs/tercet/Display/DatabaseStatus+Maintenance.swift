import APIDocuments

extension DatabaseStatus {
  /// The upgrade in a few words while it is in progress.
  var upgradeProgress: String? {
    guard let upgrade else { return nil }
    return switch upgrade.phase {
    case .checking: "checking Postgres \(upgrade.to)"
    case .converting: "converting to Postgres \(upgrade.to)"
    case .rollingBack: "rolling the upgrade back"
    default: nil
    }
  }

  /// The result of the last upgrade, and the next step.
  var upgradeNote: String? {
    guard let upgrade else { return nil }
    let command = "`tercet db upgrade \(name)"
    let from = upgrade.from ?? 0
    return switch upgrade.phase {
    case .checked: "The checks for Postgres \(upgrade.to) have passed."
    case .failed:
      "The upgrade to Postgres \(upgrade.to) has failed: \(upgrade.failure ?? "no reason was given")"
    case .upgraded:
      "The data of Postgres \(from) is kept: \(command) --finish` deletes it, `--rollback` returns to it."
    case .rolledBack: "The data of Postgres \(upgrade.to) is kept: \(command) --finish` deletes it."
    default: nil
    }
  }

  /// The lines below the table of members.
  var maintenanceLines: [String] {
    let version = servers.first { $0.node == primary }?.version.map { "Postgres \($0)." }
    let vacuum =
      vacuumFinishedMilliseconds.map {
        "Large objects were last vacuumed at \(ClockTime.text($0).dropLast(4))."
      }
      ?? vacuumStartedMilliseconds.map {
        "A vacuum of large objects began at \(ClockTime.text($0).dropLast(4))."
      }
    return [version, upgradeNote, vacuum].compactMap(\.self)
  }
}
