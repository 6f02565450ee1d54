internal import Cluster
internal import Glibc

extension Steps {
  /// The settings of this node's server for an action.
  ///
  /// - Parameter data: the server's data directory, if it is not yet in its place.
  func settings(_ action: DatabaseAction, role: ServerSettings.Role, in data: String? = nil) -> ServerSettings
  {
    var parameters = action.specification.parameters
    // The step has fallen back to the last accepted parameters.
    if rejected?.parameters == parameters { parameters = directory.parameters(.accepted) ?? [] }
    // With `relax_after: never`, a secondary that commits wait for is never cloned again, so its slot must
    // keep all the WAL that it lacks.
    if case .primary(synchronousStandby: .some) = role, action.specification.relaxAfter == nil,
      parameters["max_slot_wal_keep_size"] == nil
    {
      parameters.append(Setting("max_slot_wal_keep_size", "-1"))
    }
    var settings = ServerSettings(
      role: role, address: configuration.address, port: action.specification.port, directory: directory,
      usesTLS: configuration.tls != nil, parameters: withArchiving(parameters, for: action))
    settings.logsLockWaits = LockLogging.isEnabled(in: data ?? directory.data)
    return settings
  }

  /// Writes all of a server's configuration into a data directory; true when anything has changed.
  @discardableResult
  func configure(
    _ target: String, for action: DatabaseAction, role: ServerSettings.Role, owner: Owner?
  ) throws -> Bool {
    let isLive = target == directory.data
    var settings = settings(action, role: role, in: target)
    if isLive, case .standby = role { settings.primaryLimits = primaryLimits }
    let written = try WrittenSettings(
      settings, accessRules(action), archives: action.specification.backup != nil)
    if isLive {
      reportEdits(before: written.files)
      settingsRecord.set(nil)
    }
    defer { if isLive { settingsRecord.set(written) } }
    writeArchiver(action.specification, owner: owner)
    var hasChanged = try copyCertificates(owner: owner)
    if FileState(target + "/" + FenceFile.name) == nil { try FenceFile.reset(in: target, owner: owner) }
    for name in WrittenSettings.fileNames {
      guard let text = written.files[name] else { continue }
      if try DurableFile.update(text, at: target + "/" + name, mode: 0o600, owner: owner) {
        hasChanged = true
      }
      // Without the copy, the guard kills a server whose rules were edited.
      if isLive, name == AccessRules.hostFile {
        _ = try? DurableFile.update(text, at: directory.writtenRules, mode: 0o600, owner: nil)
      }
    }
    if try dropOverrides(in: target, forbiddenBy: written, owner: owner) { hasChanged = true }
    return hasChanged
  }

  func accessRules(_ action: DatabaseAction) throws -> AccessRules {
    var rules = AccessRules(
      database: database, usesTLS: configuration.tls != nil, localUsers: try localUsers(),
      members: action.members.map(\.node),
      clientNetworks: action.ownNetworks.map(\.description) + action.specification.clientNetworks)
    rules.fileStores = action.specification.fileStores ?? []
    return rules
  }

  /// Makes the server reload its configuration. The postmaster signals its children before it accepts the
  /// next connection, so a value seen on a new connection proves that all of them were signalled.
  func reload(_ server: ServerProcess) { server.signal(SIGHUP) }

  private func dropOverrides(in target: String, forbiddenBy written: WrittenSettings, owner: Owner?) throws
    -> Bool
  {
    let path = target + "/" + WrittenSettings.overridesFile
    let lines = (DurableFile.text(path) ?? "").split(separator: "\n", omittingEmptySubsequences: false)
    let names = Set(lines.compactMap(written.forbiddenName)).sorted()
    guard !names.isEmpty else { return false }
    let kept = lines.filter { written.forbiddenName(in: $0) == nil }
    try DurableFile.write(kept.joined(separator: "\n"), to: path, mode: 0o600, owner: owner)
    report(
      correction:
        "removed the ALTER SYSTEM setting of \(printable(names.joined(separator: ", "))), because its "
        + "guarantees depend on it; do not set it again")
    return true
  }

  @discardableResult
  func copyCertificates(owner: Owner?) throws -> Bool {
    guard let tls = configuration.tls else { return false }
    // The checksums of the last copies tell a renewal from an edit.
    let record = directory.path + "/certificates"
    let copied = DurableFile.text(record)?.split(separator: "\n").map(String.init)
    var hasChanged = false
    var checksums = ""
    for (source, name) in [
      (tls.authority, "authority.pem"), (tls.certificate, "certificate.pem"), (tls.key, "key.pem"),
    ] {
      let bytes = try DurableFile.read(source)
      let path = directory.tls + "/" + name
      let present = try? DurableFile.read(path)
      checksums += checksum(of: bytes) + "\n"
      guard present != bytes else { continue }
      if let present, copied?.contains(checksum(of: present)) == false {
        report(correction: "undid changes to \(path)\(saving(present, of: name)); it is a copy of \(source)")
      }
      try DurableFile.write(bytes, to: path, mode: 0o600, owner: owner)
      hasChanged = true
    }
    // A record that is out of date would take the next renewal for an edit.
    if (try? DurableFile.update(checksums, at: record, mode: 0o600, owner: nil)) == nil { unlink(record) }
    return hasChanged
  }

  /// System users who administer the server through its socket: this process's, and the server's.
  private func localUsers() throws -> [String] {
    let own = try withUnsafeTemporaryAllocation(of: CChar.self, capacity: 16_384) { texts in
      var entry = passwd()
      var found: UnsafeMutablePointer<passwd>?
      guard getpwuid_r(geteuid(), &entry, texts.baseAddress!, texts.count, &found) == 0, found != nil else {
        throw PostgresError.userMissing("\(geteuid())")
      }
      return String(cString: entry.pw_name)
    }
    guard let user = configuration.user, user != own else { return [own] }
    return [own, user]
  }
}
