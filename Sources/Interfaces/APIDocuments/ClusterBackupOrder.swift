public import Cluster

/// The intent `{"clusterBackup": {…}}`. Property names are the JSON keys; only `action` is required. A
/// `BackupOrder` for `ClusterBackup.name` begins a backup or a drill.
public struct ClusterBackupOrder: Hashable, Codable, Sendable {
  public enum Action: String, Hashable, Codable, Sendable {
    case enable, disable
  }

  public var action: Action
  /// For `enable`, with the passphrase and the keys.
  public var settings: BackupSettings?
  /// For `enable` in a recovery that is not confirmed yet: `HISTORY/LABEL` of the repository's newest export.
  public var continues: String?
  /// For `enable`.
  public var startOver: Bool?

  public init(_ action: Action, settings: BackupSettings? = nil, continues: String? = nil) {
    self.action = action
    self.settings = settings
    self.continues = continues
  }

  var change: ClusterBackupChange {
    switch action {
    case .disable: return .disable
    case .enable:
      // The log refuses blank settings.
      let settings = settings ?? .blank
      return continues.map { .inherit(settings, after: $0) }
        ?? .enable(settings, startsOver: startOver == true)
    }
  }
}
