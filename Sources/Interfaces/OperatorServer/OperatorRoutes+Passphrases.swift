import APIDocuments
import Cluster
import Manager
import ServerSupport

extension OperatorRoutes {
  /// Refuses an intent that would leave a database or a volume with a passphrase that does not open its repository. It
  /// judges the resulting state, so it covers a value in the stack file and a secret's new content alike.
  func checkPassphrases(of intent: Intent, by caller: Caller) async throws {
    // A plain deployer cannot change a backup, and must not make this node contact a repository.
    guard let grant = caller.grant, grant.role == .admin || grant.isPrivileged else { return }
    guard intent.mayChangePassphrase(in: await gateway.view().state) else { return }
    try await gateway.barrier()
    let before = await gateway.view().state
    var after = before
    // A refused intent changes nothing here, and is refused again in the log.
    _ = after.apply(
      Proposal(request: nil, origin: "check", wallClockMilliseconds: 0, intent: intent),
      at: before.appliedIndex + 1)
    // The passphrases are checked concurrently: each repository may take seconds.
    try await withThrowingTaskGroup(of: Void.self) { [gateway] group in
      for (name, database) in after.databases {
        let specification = database.specification
        let known = before.databases[name]
        group.addTask {
          try await Self.check(
            specification.backup, of: "database \(name)", replacing: known?.specification.backup,
            known?.backups,
            reader: "one of the database's nodes"
          ) { try await gateway.backups(.database(specification: specification)) }
        }
      }
      for (name, volume) in after.volumes {
        let specification = after.secrets.effectiveSpecification(of: volume)
        let known = before.volumes[name]
        let old = known.flatMap { before.secrets.effectiveSpecification(of: $0).backup }
        group.addTask {
          try await Self.check(
            specification.backup, of: "volume \(name)", replacing: old, known?.backups,
            reader: "a node that has restic and reaches them"
          ) { try await gateway.backups(.volume(specification: specification, stack: volume.stack)) }
        }
      }
      for try await _ in group {}
    }
  }

  /// - Parameter reader: the managers that can read the repository, in words.
  private static func check(
    _ new: BackupSettings?, of subject: String, replacing old: BackupSettings?, _ known: Backups?,
    reader: String,
    list: () async throws -> BackupList
  ) async throws {
    guard let new, new.location != old?.location || new.passphrase != old?.passphrase else { return }
    // Not every manager can read the repository, and it may be unreachable.
    let isOpened = (try? await list())?.isOpened
    if isOpened == nil, new.location == old?.location, known?.lastGoodBackup != nil {
      throw GatewayError.refused(
        reason:
          "\(subject): the new backup passphrase could not be checked from this node, which cannot read "
          + "the backups in \(new.location). Repeat the command with --manager naming \(reader)")
    }
    guard isOpened == false else { return }
    throw GatewayError.refused(
      reason:
        "\(subject): the backup passphrase does not open the backups in \(new.location). Use the "
        + "passphrase that they were made with. To rotate it, deploy the new passphrase together with another "
        + "`repository`, and keep the old one for the old backups")
  }
}

extension Intent {
  /// Lets most intents skip the read barrier and the trial run.
  fileprivate func mayChangePassphrase(in state: State) -> Bool {
    switch self {
    case .deploy(let stack) where stack.databases.contains(where: { $0.backup != nil }): true
    case .deploy(let stack) where stack.volumes != nil: true
    // A stack's secret may be another stack's passphrase.
    case .deploy, .secret:
      state.databases.values.contains { $0.specification.backup?.passphraseSecret != nil }
        || state.volumes.values.contains { $0.specification.backup?.passphraseSecret != nil }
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
