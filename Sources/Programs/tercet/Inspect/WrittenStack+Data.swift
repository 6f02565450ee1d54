import Cluster
import YAMLReader

/// Databases, and Tercet's own keys of volumes.
extension WrittenStack {
  func databases() -> YAMLValue? {
    var databases = Fields()
    for database in stack.databases {
      databases[database.name] = fields(of: database.withoutSecretValues).mapping
    }
    return databases.optionalMapping
  }

  private func fields(of database: DatabaseSpecification) -> Fields {
    let values = hidden.scope(of: database.name, database.attributes)
    var fields = Fields()
    fields["zones"] = .texts(database.zones)
    fields["service"] = .text(database.service?.name)
    fields["port"] = .number(database.port, unless: 0)
    fields["owner"] = .text(database.owner)
    fields["password"] = values.text(database.password.isEmpty ? nil : database.password, at: "password")
    fields["password_secret"] = declarations.reference(to: .secret, database.passwordSecret)
    fields["clients"] = clients(of: database)
    fields["relax_after"] = database.relaxAfter == nil ? .text("never") : .duration(database.relaxAfter)
    fields["locale"] = .text(database.locale)
    fields["extensions"] = .list((database.extensions ?? []).compactMap(entry(for:)))
    fields["roles"] = roles(database.roles ?? [], values)
    fields["parameters"] = values.settings(database.parameters, at: "parameters")
    fields["profile"] = .text(database.profile?.rawValue)
    fields["vacuum_schedule"] = .text(
      database.vacuumSchedule?.description ?? database.profile.map { _ in "never" })
    if let backup = database.backup {
      var keys = self.fields(of: backup, at: "backup", values)
      keys["full_every"] = .literal("\(backup.fullEveryDays)d")
      keys["queue_limit"] = .size(backup.queueLimitBytes)
      keys["processes"] = .number(backup.processes)
      fields["backup"] = keys.mapping
    }
    return fields
  }

  /// The reverse of `DatabaseSpecification.settlingClients`.
  private func clients(of database: DatabaseSpecification) -> YAMLValue? {
    switch database.clientScope {
    case .unstated: nil
    case .ownNetworks: .texts(database.clientNetworks)
    case nil: .texts(database.clientNetworks) ?? .sequence([])
    }
  }

  private func entry(for addition: DatabaseExtension) -> YAMLValue? {
    guard let schema = addition.schema else { return .text(addition.name) }
    var fields = Fields()
    fields["name"] = .text(addition.name)
    fields["schema"] = .text(schema)
    return fields.mapping
  }

  private func roles(_ roles: [DatabaseRole], _ values: HiddenValues.Scope) -> YAMLValue? {
    var all = Fields()
    for role in roles {
      var fields = Fields()
      fields["access"] = .text(role.access.rawValue)
      fields["password"] = values.text(
        role.password.isEmpty ? nil : role.password, at: "roles.\(role.name).password")
      fields["password_secret"] = declarations.reference(to: .secret, role.passwordSecret)
      all[role.name] = fields.mapping
    }
    return all.optionalMapping
  }

  /// The keys that the backups of databases and volumes share.
  private func fields(of backup: BackupSettings, at prefix: String, _ values: HiddenValues.Scope) -> Fields {
    var fields = Fields()
    fields["repository"] = .text(backup.repository)
    fields["endpoint"] = .nonEmpty(backup.endpoint)
    fields["region"] = .nonEmpty(backup.region)
    fields["path_style"] = .flag(backup.usesPathStyle)
    fields["ca_file"] = .nonEmpty(backup.authorityFile)
    for (key, value, secret) in [
      ("access_key", backup.accessKey, backup.accessKeySecret),
      ("secret_key", backup.secretKey, backup.secretKeySecret),
      ("passphrase", backup.passphrase, backup.passphraseSecret),
    ] {
      fields[key] = values.text(value.isEmpty || secret != nil ? nil : value, at: "\(prefix).\(key)")
      fields[key + "_secret"] = declarations.reference(to: .secret, secret)
    }
    fields["unencrypted"] = .flag(
      backup.bucket != nil && backup.passphrase.isEmpty && backup.passphraseSecret == nil)
    fields["schedule"] = .text(backup.schedule.description)
    fields["drill"] = .text(backup.drill?.description ?? "never")
    fields["retention"] = .literal("\(backup.retention)" + (backup.isRetentionInDays ? "d" : ""))
    return fields
  }

  func addExtensions(ofVolume key: String, to fields: inout Fields) {
    if let shared = stack.sharedVolumes?.first(where: { $0.name == key }) {
      var keys = Fields()
      keys["database"] = .text(shared.database)
      fields["x-shared"] = keys.mapping
    }
    guard let volume = stack.volumes?.first(where: { $0.name == key }) else { return }
    fields["x-disposable"] = .flag(volume.backup == nil)
    guard let backup = volume.backup else { return }
    let values = hidden.scope(of: key, volume.attributes)
    let procedure = volume.procedure
    var keys = self.fields(of: backup, at: "x-backup", values)
    keys["profile"] = .text(procedure.profile?.rawValue)
    keys["service"] = .text(procedure.service)
    keys["before"] = values.command(procedure.before, at: "x-backup.before")
    keys["after"] = values.command(procedure.after, at: "x-backup.after")
    keys["check"] = values.command(procedure.check, at: "x-backup.check")
    keys["stop"] = .flag(procedure.stops)
    keys["time_limit"] = .duration(procedure.timeLimit, unless: BackupProcedure().timeLimit)
    keys["not_during"] = .texts(procedure.excludedJobs)
    keys["database"] = .text(procedure.database)
    fields["x-backup"] = keys.mapping
  }
}
