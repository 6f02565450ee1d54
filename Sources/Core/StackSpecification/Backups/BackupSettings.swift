public import Cron

/// A database's `backup:` section in a stack file, and the keys that a volume's `x-backup` shares with it.
public struct BackupSettings: Hashable, Codable, Sendable {
  /// An absolute directory, or `s3://BUCKET/PREFIX`. The database's backups lie beneath it, under its name.
  public var repository: String
  /// `HOST` or `HOST:PORT` of the S3 server, which speaks HTTPS.
  public var endpoint = ""
  public var region = ""
  /// The bucket goes in the request path instead of the host name.
  public var usesPathStyle = false
  /// A file on the nodes with the S3 server's certificate authority; empty for the system's.
  public var authorityFile = ""
  public var accessKey = ""
  public var secretKey = ""
  /// Empty for a repository without encryption.
  public var passphrase = ""
  /// The full names of the secrets that the three values above come from.
  public var accessKeySecret: String?
  public var secretKeySecret: String?
  public var passphraseSecret: String?
  public var schedule: Schedule
  /// When the newest backup is test-restored; nil for never.
  public var drill: Schedule?
  /// A backup is full if the last full one is this old, and differential otherwise.
  public var fullEveryDays = 7
  public var retention = 14
  /// Whether `retention` counts days or full backups.
  public var isRetentionInDays = true
  /// WAL that cannot be archived is dropped beyond this size.
  public var queueLimitBytes: Int64 = 4 << 30
  public var processes = 2
  /// The history that is written to. Only an `effectiveSpecification` has it; it is never encoded.
  public var stanza: String?

  public static let minimumQueueLimitBytes: Int64 = 64 << 20
  /// The Postgres parameters that Tercet sets for a database with backups.
  public static let managedParameters = ["archive_mode", "archive_command", "archive_library"]

  private enum CodingKeys: String, CodingKey {
    case repository, endpoint, region, usesPathStyle, authorityFile, accessKey, secretKey, passphrase
    case accessKeySecret, secretKeySecret, passphraseSecret
    case schedule, drill, fullEveryDays, retention, isRetentionInDays, queueLimitBytes, processes
  }

  public init(repository: String, schedule: Schedule, drill: Schedule? = nil) {
    self.repository = repository
    self.schedule = schedule
    self.drill = drill
  }

  /// The bucket and the path in it; nil for a directory.
  public var bucket: (name: String, path: String)? {
    guard repository.hasPrefix("s3://") else { return nil }
    let rest = repository.dropFirst(5)
    let name = rest.prefix { $0 != "/" }
    return (String(name), String(rest.dropFirst(name.count)))
  }

  /// Identifies the repository, without secrets.
  public var location: String { bucket == nil ? repository : "\(repository) at \(endpoint)" }
}

// MARK: Rules

extension BackupSettings {
  /// Why a text is not a valid repository; nil if it is.
  public static func diagnostic(aboutRepository text: String) -> String? {
    let path = text.hasPrefix("s3://") ? text.dropFirst(4) : text[...]
    let parts = path.split(separator: "/", omittingEmptySubsequences: false).dropFirst()
    guard path.hasPrefix("/"), isPlain(text), parts.allSatisfy({ !["", ".", ".."].contains($0) }) else {
      return "the repository must be an absolute directory or s3://BUCKET/PREFIX, without a trailing slash"
    }
    return nil
  }

  /// Why backups cannot be made with these settings; nil if they can. It never quotes a secret.
  package var diagnostic: String? {
    if let reason = Self.diagnostic(aboutRepository: repository) { return reason }
    let texts = [
      ("endpoint", endpoint), ("region", region), ("ca_file", authorityFile), ("access_key", accessKey),
      ("secret_key", secretKey), ("passphrase", passphrase),
    ]
    if let (key, _) = texts.first(where: { !Self.isPlain($0.1) }) {
      return
        "the backup's \(key) must be one line of at most 1024 bytes, without spaces at its beginning or end"
    }
    let hasKeys =
      (!accessKey.isEmpty || accessKeySecret != nil) && (!secretKey.isEmpty || secretKeySecret != nil)
    if bucket != nil, endpoint.isEmpty || region.isEmpty || !hasKeys {
      return "an S3 repository needs an endpoint, a region, an access key and a secret key"
    }
    guard (0...366).contains(fullEveryDays), (1...9_999).contains(retention), (1...64).contains(processes),
      (Self.minimumQueueLimitBytes...1 << 50).contains(queueLimitBytes)
    else { return "the backup's full_every, retention, processes or queue_limit is out of range" }
    return nil
  }

  /// Whether pgBackRest reads the text back from a line of its configuration file.
  private static func isPlain(_ text: String) -> Bool {
    text.utf8.count <= 1_024 && text.utf8.allSatisfy { $0 >= 32 && $0 != 127 }
      && text.utf8.first != 32 && text.utf8.last != 32
  }

  public var secretSettings: [SecretSetting<BackupSettings>] {
    let paths: [(WritableKeyPath<Self, String>, WritableKeyPath<Self, String?>)] = [
      (\.accessKey, \.accessKeySecret), (\.secretKey, \.secretKeySecret), (\.passphrase, \.passphraseSecret),
    ]
    return paths.compactMap { value, name in
      self[keyPath: name].map { SecretSetting(id: SecretID(.secret, $0), value: value, name: name) }
    }
  }
}

extension DatabaseSpecification {
  var backupSecretSettings: [SecretSetting<DatabaseSpecification>] {
    // The key paths are only used on this specification, whose `backup` is not nil if there are any.
    let base: WritableKeyPath<Self, BackupSettings> = \.backup!
    return (backup?.secretSettings ?? []).map {
      SecretSetting(id: $0.id, value: base.appending(path: $0.value), name: base.appending(path: $0.name))
    }
  }

  package var backupDiagnostic: String? {
    guard let backup else { return nil }
    if let name = BackupSettings.managedParameters.first(where: { parameters[$0] != nil }) {
      return "the parameter \(name) cannot be combined with `backup`, which archives the WAL itself"
    }
    return backup.diagnostic
  }
}

extension Stack {
  /// The stack without those keys of its databases' backups that came from secrets.
  package var withoutBackupSecrets: Stack {
    var stack = self
    for place in databases.indices {
      stack.databases[place].backup = databases[place].withoutSecretValues.backup
    }
    return stack
  }
}

extension Service {
  /// On a job, or a service with update commands: the database or `stack/volume` that is backed up before each run.
  public static let backupFirstLabel = ServiceLabel.backupFirst.rawValue
}
