import APIDocuments
import Cluster
import StackFile

extension Stack {
  /// The stack's databases with `backup:`, and its volumes with `x-backup` as `stack/volume`.
  var backedUpNames: [String] {
    databases.filter { $0.backup != nil }.map(\.name)
      + (volumes ?? []).filter { $0.backup != nil }.map { "\(name)/\($0.name)" }
  }

  /// - Parameter subject: one of `backedUpNames`.
  subscript(backupOf subject: String) -> BackupSettings? {
    get { databases.first { $0.name == subject }?.backup ?? volume(subject)?.backup }
    set {
      if let place = databases.firstIndex(where: { $0.name == subject }) {
        databases[place].backup = newValue
      } else if let place = volumes?.firstIndex(where: { "\(name)/\($0.name)" == subject }) {
        volumes?[place].backup = newValue
      }
    }
  }

  fileprivate func volume(_ subject: String) -> VolumeSpecification? {
    volumes?.first { "\(name)/\($0.name)" == subject }
  }

  /// An earlier export would restore from an abandoned repository, and not fail.
  func exportWarnings(replacing deployed: Stack?) -> [DeployWarning] {
    backedUpNames.compactMap { subject in
      guard let old = deployed?[backupOf: subject]?.location, old != self[backupOf: subject]?.location else {
        return nil
      }
      return DeployWarning(
        .requestedRemoval,
        "the backups of \(subject) leave \(old), from which an earlier export would still restore; "
          + "if you keep exports by hand, run `tercet cluster export` after this deploy")
    }
  }
}

/// A `subject` is one of a stack's `backedUpNames`.
extension ClusterExport {
  var allSecrets: [SecretDefinition] { secrets + stacks.flatMap { $0.secrets ?? [] } }

  /// The subject's repository, with the values of its secrets.
  func repository(of subject: String) -> RepositoryQuery? {
    guard var stack = stacks.first(where: { $0[backupOf: subject] != nil }) else { return nil }
    for setting in stack[backupOf: subject]?.secretSettings ?? [] {
      let value = allSecrets.first { $0.id == setting.id }?.content?.text
      stack[backupOf: subject]?[keyPath: setting.value] = value ?? ""
    }
    if let volume = stack.volume(subject) { return .volume(specification: volume, stack: stack.name) }
    return stack.databases.first { $0.name == subject }.map { .database(specification: $0) }
  }

  /// Takes other credentials for each repository in which only they find backups. The repository never changes, because
  /// nothing would show which of two has the later data.
  ///
  /// - Parameter alternative: the export with the other credentials for a database or a volume.
  /// - Returns: the export, and the databases and volumes for which it has changed.
  func renewingCredentials(
    hasBackups: (RepositoryQuery) async -> Bool, by alternative: (ClusterExport, String) -> ClusterExport
  ) async -> (export: ClusterExport, subjects: [String]) {
    var export = self
    var subjects = [String]()
    for subject in export.stacks.flatMap(\.backedUpNames) {
      let other = alternative(export, subject)
      guard let old = export.repository(of: subject), let new = other.repository(of: subject),
        new.settings != old.settings, new.settings?.location == old.settings?.location,
        await !hasBackups(old), await hasBackups(new)
      else { continue }
      // An outage that ended between the two listings must not pass for a refusal of the old credentials.
      guard await !hasBackups(old) else { continue }
      export = other
      subjects.append(subject)
    }
    return (export, subjects)
  }

  /// The export with the subject's stack and its backups' secrets as a cluster has them, as far as it does.
  func withCredentials(of subject: String, from cluster: ClusterExport) -> ClusterExport {
    guard let place = stacks.firstIndex(where: { $0[backupOf: subject] != nil }) else { return self }
    var result = self
    if let deployed = cluster.stacks.first(where: { $0.name == stacks[place].name }) {
      result.stacks[place] = deployed
      result.localImages += cluster.localImages.filter { !localImages.contains($0) }
    }
    let used = result.stacks[place][backupOf: subject]?.secretSettings.map(\.id) ?? []
    for secret in cluster.allSecrets where used.contains(secret.id) { result.replace(secret) }
    return result
  }

  /// The export with another S3 key for the subject. A value that came from a secret becomes that secret's
  /// content.
  func withKey(_ key: (access: String, secret: String), for subject: String) -> ClusterExport {
    guard let place = stacks.firstIndex(where: { $0[backupOf: subject]?.bucket != nil }),
      var settings = stacks[place][backupOf: subject]
    else { return self }
    var result = self
    for (path, value) in [(\BackupSettings.accessKey, key.access), (\.secretKey, key.secret)] {
      let source = settings.secretSettings.first { $0.value == path }
      settings[keyPath: path] = source == nil ? value : ""
      if let source { result.replace(SecretDefinition(source.id, content: SecretContent(Array(value.utf8)))) }
    }
    result.stacks[place][backupOf: subject] = settings
    return result
  }

  private mutating func replace(_ secret: SecretDefinition) {
    if !allSecrets.contains(where: { $0.id == secret.id }) { secrets.append(secret) }
    secrets = secrets.map { $0.id == secret.id ? secret : $0 }
    for (place, stack) in stacks.enumerated() {
      stacks[place].secrets = stack.secrets?.map { $0.id == secret.id ? secret : $0 }
      for service in stack.services.indices {
        stacks[place].services[service].template.setVersion(secret.version, of: secret.id)
      }
    }
  }
}
