public import Cluster

/// The backups of a database or a volume that a change would end. Every client's check and the managers' warnings come
/// from here.
public struct EndingBackup: Hashable, Sendable {
  public enum Subject: Hashable, Sendable {
    case database(String)
    /// A volume, by its key in the stack file.
    case volume(String)
  }

  public let stack: String
  public let subject: Subject
  /// A clause that follows "because".
  public let reason: String

  /// The name that `tercet backup` takes.
  public var name: String {
    switch subject {
    case .database(let name): name
    case .volume(let key): "\(stack)/\(key)"
    }
  }

  /// The title, such as `the backups of database shop`.
  public var title: String {
    if case .database = subject {
      "the backups of database \(name)"
    } else {
      "the backups of volume \(name)"
    }
  }

  /// The message for a change that has not been made.
  public var forecast: String { "\(title) would end, because \(reason)" }

  /// The warning for a change that has been made.
  public var warning: DeployWarning {
    DeployWarning(.requestedRemoval, "\(title) have ended, because \(reason); the existing backups stay")
  }
}

extension Stack {
  /// The backups that end if this stack replaces the deployed one. A database that it lacks stays as it is.
  public func endingBackups(replacing deployed: Stack?) -> [EndingBackup] {
    guard let deployed else { return [] }
    let databases = deployed.databases.filter { old in
      old.backup != nil && self.databases.contains { $0.name == old.name && $0.backup == nil }
    }.map {
      EndingBackup(stack: name, subject: .database($0.name), reason: "the file has no `backup` for it")
    }
    let kept = backedUpVolumes
    let volumes = deployed.backedUpVolumes.compactMap { old -> EndingBackup? in
      // The database's backups take over. The cluster refuses the deploy if there are none.
      if (sharedVolumes ?? []).contains(where: { $0.source == old.source }) { return nil }
      var reason = "the file has no `x-backup` for it"
      if let new = kept.first(where: { $0.name == old.name }) {
        guard new.source != old.source else { return nil }
        reason = "its name changes from \(old.source) to \(new.source), which is another volume"
      }
      return EndingBackup(stack: name, subject: .volume(old.name), reason: reason)
    }
    return databases + volumes
  }

  /// The backups that end with the stack. A stack with a database cannot be removed.
  public var backupsEndingWithRemoval: [EndingBackup] {
    backedUpVolumes.map {
      EndingBackup(stack: name, subject: .volume($0.name), reason: "its stack is removed")
    }
  }

  private var backedUpVolumes: [VolumeSpecification] { (volumes ?? []).filter { $0.backup != nil } }
}
