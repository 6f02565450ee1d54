internal import Cluster

/// The `backup:` of a database, and the keys that a volume's `x-backup` shares with it.
enum BackupReader {
  private static let s3Keys = [
    "endpoint", "region", "path_style", "ca_file", "access_key", "access_key_secret", "secret_key",
    "secret_key_secret", "unencrypted",
  ]
  static let sharedKeys =
    ["repository", "schedule", "drill", "retention", "passphrase", "passphrase_secret"] + s3Keys
  private static let keys = Keys(known: sharedKeys + ["full_every", "queue_limit", "processes"])

  static func read(_ element: Element, parameters: [Setting], secrets: SecretDefinitions) -> BackupSettings? {
    guard let record = Record(element, keys) else { return nil }
    if let name = BackupSettings.managedParameters.first(where: { parameters[$0] != nil }) {
      element.error("`backup` archives the WAL itself", remedy: "remove the parameter `\(name)`, or `backup`")
    }
    return read(record, in: element, secrets: secrets, isForDatabase: true)
  }

  /// Reads the keys that the record may have.
  static func read(_ record: Record, in element: Element, secrets: SecretDefinitions, isForDatabase: Bool)
    -> BackupSettings?
  {
    let location = readLocation(record, in: element)
    let schedule = record["schedule"].map { $0.schedule() } ?? element.schedule(from: "0 2 * * *")
    let drill =
      record["drill"].map { $0.quietText == "never" ? nil : $0.schedule() }
      ?? element.schedule(from: "0 4 * * 0")
    guard let location, let schedule else { return nil }
    var settings: BackupSettings
    do {
      settings = try BackupSettings(location, schedule: schedule, isForDatabase: isForDatabase)
    } catch {
      (record[error.key] ?? element).error(error.message, remedy: error.remedy)
      return nil
    }
    settings.drill = drill
    if let days = record["full_every"].flatMap({ readDays($0, 0...366) }) { settings.fullEveryDays = days }
    if let retention = record["retention"] {
      settings.isRetentionInDays = retention.quietText.flatMap { Int($0) } == nil
      let count = settings.isRetentionInDays ? readDays(retention, 1...9_999) : retention.integer(1...9_999)
      settings.retention = count ?? settings.retention
    }
    if let limit = record["queue_limit"], let bytes = limit.byteCount() {
      if bytes < BackupSettings.minimumQueueLimitBytes { limit.error("the limit is below 64mb") }
      settings.queueLimitBytes = bytes
    }
    settings.processes = record["processes"]?.integer(1...64) ?? settings.processes
    (settings.passphrase, settings.passphraseSecret) = readCredential("passphrase", record, secrets)
    if settings.bucket != nil {
      readKeys(record, in: element, secrets, into: &settings)
      checkEncryption(record, in: element)
    } else if let key = s3Keys.first(where: { record[$0] != nil }) {
      record.keyElement(key)?.error(
        "the key is only for an S3 repository", remedy: "write `repository: s3://BUCKET`")
    }
    return settings
  }

  /// A job must not run unprotected because its label has no effect. The database may be another stack's.
  static func checkLabel(of field: Field, in stack: Stack) {
    guard let service = stack.services.first(where: { $0.name == field.key }),
      let name = service.labels[Service.backupFirstLabel] ?? service.template.labels[Service.backupFirstLabel]
    else { return }
    let label = "the label `\(Service.backupFirstLabel)`"
    let hasCommand = UpdateCommands.Stage.allCases.contains { service.labels[$0.label] != nil }
    if service.job == nil && !hasCommand || service.labels[Service.backupFirstLabel] == nil {
      field.keyElement.error(
        "\(label) has no effect here",
        remedy: "put it in the `deploy.labels` of a job, or of a service with an update command")
    } else if let database = stack.databases.first(where: { $0.name == name }) {
      if database.backup == nil { field.keyElement.error("\(label) names a database without `backup`") }
    } else if name.hasPrefix(stack.name + "/"), field.value.reading.surroundings.isWholeStack {
      guard stack.volumes?.contains(where: { "\(stack.name)/\($0.name)" == name && $0.backup != nil }) != true
      else {
        return
      }
      field.keyElement.error("\(label) names no volume with `x-backup`")
    } else if field.value.reading.surroundings.isWholeStack {
      field.keyElement.warning(
        .taskMayWait,
        "\(label) names no database of this stack", remedy: "the job waits unless another stack has `\(name)`"
      )
    }
  }

  private static func readLocation(_ record: Record, in element: Element) -> BackupSettings.Location? {
    guard let value = record["repository"] else {
      element.error(
        "the backup has no repository", remedy: "write `repository: /a/directory` or `s3://BUCKET/PREFIX`")
      return nil
    }
    guard var location = value.nonEmptyText().map(BackupSettings.Location.init) else { return nil }
    location.endpoint = record["endpoint"]?.text()
    location.region = record["region"]?.nonEmptyText()
    location.usesPathStyle = record["path_style"]?.bool()
    location.authorityFile = record["ca_file"]?.nonEmptyText()
    return location
  }

  private static func readKeys(
    _ record: Record, in element: Element, _ secrets: SecretDefinitions, into settings: inout BackupSettings
  ) {
    for key in ["access_key", "secret_key"] where record[key] == nil && record[key + "_secret"] == nil {
      element.error("an S3 repository needs `\(key)`")
    }
    (settings.accessKey, settings.accessKeySecret) = readCredential("access_key", record, secrets)
    (settings.secretKey, settings.secretKeySecret) = readCredential("secret_key", record, secrets)
  }

  /// A bucket is on someone else's machines.
  private static func checkEncryption(_ record: Record, in element: Element) {
    let hasPassphrase = record["passphrase"] != nil || record["passphrase_secret"] != nil
    let isUnencrypted = record["unencrypted"]?.bool() ?? false
    if hasPassphrase, isUnencrypted {
      record.keyElement("unencrypted")?.error("the backup has a passphrase too", remedy: "remove one")
    } else if !hasPassphrase, !isUnencrypted {
      element.error(
        "the backups would go to S3 unencrypted",
        remedy:
          "add a `passphrase`; if the repository already has backups without one, write `unencrypted: true`")
    }
  }

  /// A value, or the name of the secret under `KEY_secret`. An empty value is an error: an unset variable must not turn
  /// encryption off.
  private static func readCredential(_ key: String, _ record: Record, _ secrets: SecretDefinitions) -> (
    String, String?
  ) {
    guard let secret = record[key + "_secret"] else {
      if record[key] == nil { record.keyElement(key)?.error("the value is empty") }
      return (record[key]?.nonEmptyText() ?? "", nil)
    }
    if record[key] != nil { secret.error("the backup has a `\(key)` too", remedy: "remove one") }
    return ("", secrets.resolve(secret, kind: .secret)?.id.name)
  }

  private static func readDays(_ element: Element, _ range: ClosedRange<Int>) -> Int? {
    guard let text = element.text() else { return nil }
    if text.hasSuffix("d"), let days = Int(text.dropLast()), range.contains(days) { return days }
    element.error(
      "`\(text)` is not a number of days from \(range.lowerBound) to \(range.upperBound)",
      remedy: "write one such as `7d`")
    return nil
  }
}
