// Whoever has broken into the old cluster knows its repositories, S3 keys and passphrases. A rehearsal remembers them, so
// that `tercet cluster confirm` can name the backups that still use one.

extension BackupSettings {
  /// The values that open its backups, by their keys in a stack file.
  fileprivate var accessHashes: [(key: String, hash: UInt64)] {
    [("repository", location), ("secret_key", secretKey), ("passphrase", passphrase)]
      .filter { !$0.1.isEmpty }.map { ($0, fnv1a("\($0)=\($1)".utf8)) }
  }
}

extension State {
  /// The stack file's keys whose values came from the old cluster. Nil outside a rehearsal, and if that is not known.
  ///
  /// - Parameter settings: with the values of its secrets.
  public func recoveredKeys(in settings: BackupSettings) -> [String]? {
    guard !recoveredHashes.isEmpty else { return nil }
    return settings.accessHashes.filter { recoveredHashes.contains($0.hash) }.map(\.key)
  }

  public func recoveredKeys(of volume: VolumeSpecification) -> [String]? {
    secrets.withSecretValues(volume).backup.flatMap(recoveredKeys(in:))
  }

  /// A recovery deploys its stacks while they are held.
  mutating func recordRecoveredKeys(after intent: Intent) {
    var recovered: [BackupSettings?] = []
    switch intent {
    case .deploy(let stack) where isRehearsal && heldStacks.contains(stack.name):
      recovered += databases.values.filter { $0.stack == stack.name }.map(\.specification.backup)
      recovered += volumes.values.filter { $0.stack == stack.name }.map {
        secrets.withSecretValues($0.specification).backup
      }
    case .clusterBackup(.inherit(let settings, _)) where isRehearsal: recovered = [settings]
    default: return
    }
    let hashes = recovered.compactMap(\.self).flatMap(\.accessHashes).map(\.hash)
    recoveredHashes = Set(recoveredHashes + hashes).sorted()
  }
}
