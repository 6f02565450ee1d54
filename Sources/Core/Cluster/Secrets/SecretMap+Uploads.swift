// The versions that a command uploads ahead of its deploy, because one log entry cannot hold them all.
//
// A command that fails withdraws its uploads. A killed command cannot, so uploads take no room from the secrets in force,
// and the oldest give way to newer ones.

extension SecretMap {
  mutating func stage(_ secret: SecretDefinition, time: Int64, level: FeatureLevel) throws(SecretRefusal) {
    var version = try checkedVersion(of: secret)
    version.stagedMilliseconds = time
    if level >= .withdrawsUploads {
      version.claims += 1
      version.isPending = !counts(secret)
      if self.version(secret.version, of: secret.id) == nil {
        makeRoom(forUploadOf: version.content.bytes.count)
      }
    } else if !counts(secret) {
      var room = SecretRoom(in: self)
      try room.take(for: version, of: secret.id)
    }
    store(version, of: secret.id)
  }

  /// Ends one claim. After the last, `forgetUnusedVersions` drops the version unless it is in use.
  mutating func withdraw(_ secret: SecretDefinition) {
    guard var stored = version(secret.version, of: secret.id), stored.claims > 0 else { return }
    stored.claims -= 1
    if stored.claims == 0 { stored.unstage() }
    store(stored, of: secret.id)
  }

  /// An import mounts earlier versions, which its deploy does not define.
  func checkRoom(forUploadsMountedBy stack: Stack) throws(SecretRefusal) {
    var seen: Set<SecretDefinition> = []
    var room = SecretRoom(in: self)
    for mount in stack.services.flatMap({ $0.template.secrets ?? [] }) {
      guard let stored = version(mount.version, of: mount.id), stored.isPending,
        seen.insert(SecretDefinition(mount.id, version: stored.version, content: nil)).inserted
      else { continue }
      try room.take(for: stored, of: mount.id)
    }
  }

  /// Drops the oldest uploads. Deploys that lose one could not all have succeeded, because the two limits are equal.
  private mutating func makeRoom(forUploadOf bytes: Int) {
    var uploads: [(id: SecretID, stored: StoredSecret.Version)] = []
    for secret in values {
      // The record that withholds a secret must last until an import has created that secret.
      let spared = secret.isWithheld && secret.current == nil ? 1 : 0
      uploads += secret.versions.dropFirst(spared).filter(\.isPending).map { (id: secret.id, stored: $0) }
    }
    var total = uploads.reduce(bytes) { $0 + $1.stored.content.bytes.count }
    guard total > Self.maximumSecretBytes else { return }
    uploads.sort { $0.stored.uploadTime < $1.stored.uploadTime }
    for upload in uploads where total > Self.maximumSecretBytes {
      total -= upload.stored.content.bytes.count
      guard var secret = self[upload.id] else { continue }
      secret.versions.removeAll { $0.version == upload.stored.version }
      self[upload.id] = secret.versions.isEmpty ? nil : secret
    }
  }
}

extension StoredSecret.Version {
  fileprivate var uploadTime: Int64 { stagedMilliseconds ?? 0 }

  mutating func unstage() {
    stagedMilliseconds = nil
    claims = 0
  }
}
