internal import Cluster
internal import Glibc
internal import Logging

extension Steps {
  /// The settings of this node's server for an action.
  func settings(_ action: DatabaseAction, role: ServerSettings.Role) -> ServerSettings {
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
    return ServerSettings(
      role: role, address: configuration.address, port: action.specification.port, directory: directory,
      usesTLS: configuration.tls != nil, parameters: withArchiving(parameters, action.specification))
  }

  /// Writes all of a server's configuration into a data directory; true when anything has changed.
  @discardableResult
  func configure(
    _ target: String, for action: DatabaseAction, role: ServerSettings.Role, owner: Owner?
  ) throws -> Bool {
    let rules = AccessRules(
      database: database, usesTLS: configuration.tls != nil, localUsers: try localUsers(),
      members: action.members.map(\.node), clientNetworks: action.specification.clientNetworks)
    let isLive = target == directory.data
    var settings = settings(action, role: role)
    if isLive, case .standby = role { settings.primaryLimits = primaryLimits }
    let written = try WrittenSettings(settings, archives: action.specification.backup != nil)
    let files =
      written.files.sorted { $0.key > $1.key }.map { ($0.key, $0.value) }
      + [("pg_hba.conf", try rules.hostRules()), ("pg_ident.conf", try rules.identities())]
    let earlier = isLive && ServerProcess.running(in: target) != nil ? settingsRecord.current.written : nil
    let edited = earlier?.editedFiles(in: target) ?? []
    if isLive { settingsRecord.set(nil) }
    defer { if isLive { settingsRecord.set(written) } }
    writeArchiver(action.specification, owner: owner)
    var hasChanged = try copyCertificates(owner: owner)
    if FileState(target + "/" + FenceFile.name) == nil { try FenceFile.reset(in: target, owner: owner) }
    for (name, text) in files {
      let path = target + "/" + name
      if try DurableFile.update(text, at: path, mode: 0o600, owner: owner) { hasChanged = true }
    }
    if !edited.isEmpty {
      report(
        correction:
          "undid changes to \(edited.joined(separator: " and ")); set parameters in the stack file instead")
    }
    if try dropOverrides(in: target, forbiddenBy: written, owner: owner) { hasChanged = true }
    return hasChanged
  }

  /// Logs that an operator's change was undone, and shows it in the status for a while.
  func report(correction: String) {
    logger.warning("database \(database): \(correction)")
    settingsRecord.add(correction: "Tercet " + correction)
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
    var hasChanged = false
    for (source, name) in [
      (tls.authority, "authority.pem"), (tls.certificate, "certificate.pem"), (tls.key, "key.pem"),
    ] {
      let text = String(decoding: try DurableFile.read(source), as: UTF8.self)
      if try DurableFile.update(text, at: directory.tls + "/" + name, mode: 0o600, owner: owner) {
        hasChanged = true
      }
    }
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
