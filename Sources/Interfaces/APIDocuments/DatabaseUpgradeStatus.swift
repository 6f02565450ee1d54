public import Cluster

/// The last upgrade of a database. Property names are the JSON keys.
public struct DatabaseUpgradeStatus: Hashable, Codable, Sendable {
  public enum Phase: OpenEnum {
    case checking, checked, converting, upgraded, rollingBack, rolledBack, finished, failed
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .checking: "checking", .checked: "checked", .converting: "converting", .upgraded: "upgraded",
      .rollingBack: "rollingBack", .rolledBack: "rolledBack", .finished: "finished", .failed: "failed",
    ]
  }

  /// The index of the request.
  public var id: UInt64
  public var phase: Phase
  /// The old major version; missing until the checks have passed.
  public var from: Int?
  public var to: Int
  /// Why the upgrade, or the last rollback, has failed.
  public var failure: String?

  package init(_ upgrade: DatabaseUpgrade) {
    id = upgrade.id
    phase =
      switch upgrade.phase {
      case .checking: .checking
      case .checked: .checked
      case .converting: .converting
      case .upgraded: upgrade.wantsRollback ? .rollingBack : .upgraded
      case .rolledBack: .rolledBack
      case .finished: .finished
      case .failed: .failed
      }
    from = upgrade.from == 0 ? nil : upgrade.from
    to = upgrade.to
    failure = upgrade.failure?.encoded
  }
}

/// The body of the intent `upgradeDatabase`.
public struct DatabaseUpgradeOrder: Hashable, Codable, Sendable {
  public enum Action: String, Hashable, Codable, Sendable {
    case start, check, cancel, rollBack, finish
  }

  public var database: String
  public var action: Action
  /// The new major version, for `start` and `check`.
  public var version: Int?

  public init(database: String, action: Action, version: Int? = nil) {
    self.database = database
    self.action = action
    self.version = version
  }

  var change: MaintenanceChange {
    switch action {
    case .start, .check: .upgrade(to: version ?? 0, onlyChecks: action == .check)
    case .cancel: .cancelUpgrade
    case .rollBack: .rollBackUpgrade
    case .finish: .finishUpgrade
    }
  }
}
