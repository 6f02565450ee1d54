import APIDocuments
import Cluster
import Manager
import ServerSupport

extension OperatorRoutes {
  /// Refuses an intent that would leave a database with a passphrase that does not open its repository. It judges the
  /// resulting state, so it covers a value in the stack file and a secret's new content alike.
  func checkPassphrases(of intent: Intent) async throws {
    guard intent.mayChangePassphrase(in: await gateway.view().state) else { return }
    try await gateway.barrier()
    let before = await gateway.view().state
    var after = before
    // A refused intent changes nothing here, and is refused again in the log.
    _ = after.apply(
      Proposal(request: nil, origin: "check", wallClockMilliseconds: 0, intent: intent),
      at: before.appliedIndex + 1)
    // Checked concurrently: each repository may take seconds.
    try await withThrowingTaskGroup(of: Void.self) { [gateway] group in
      for (name, database) in after.databases {
        let (specification, known) = (database.specification, before.databases[name])
        guard let new = specification.backup else { continue }
        let old = known?.specification.backup
        guard new.location != old?.location || new.passphrase != old?.passphrase else { continue }
        let isKnownToDiffer = new.location == old?.location && known?.backups.lastGoodBackup != nil
        group.addTask {
          // Not every manager can read the repository, and it may be unreachable.
          let list = try? await gateway.backups(of: specification)
          if list?.isOpened == nil, isKnownToDiffer {
            throw GatewayError.refused(
              reason:
                "database \(name): the new backup passphrase could not be checked from this node, which cannot read "
                + "the backups in \(new.location). Repeat the command with --manager naming one of the database's nodes"
            )
          }
          guard list?.isOpened == false else { return }
          throw GatewayError.refused(
            reason:
              "database \(name): the backup passphrase does not open the backups in \(new.location). Use the "
              + "passphrase that they were made with. To rotate it, deploy the new passphrase together with another "
              + "`repository`, and keep the old one for the old backups")
        }
      }
      for try await _ in group {}
    }
  }
}

extension Intent {
  /// Lets most intents skip the read barrier and the trial run.
  fileprivate func mayChangePassphrase(in state: State) -> Bool {
    switch self {
    case .deploy(let stack) where stack.databases.contains(where: { $0.backup != nil }): true
    // A stack's secret may be another stack's passphrase.
    case .deploy, .secret:
      state.databases.values.contains { $0.specification.backup?.passphraseSecret != nil }
    default: false
    }
  }
}

extension BackupList {
  /// Whether the passphrase opens the repository; nil if there is no evidence. A repository may hold stanzas of several
  /// passphrases, and one that opens is enough.
  fileprivate var isOpened: Bool? {
    if !backups.isEmpty { return true }
    return undecipherableStanzas?.isEmpty == false ? false : nil
  }
}
